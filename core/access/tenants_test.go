package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestClaimOpensOnlyItsMachine(t *testing.T) {
	machines := []string{
		"default", "tenant-", "tenant-7", "tenant-70", "tenant-8", "tenant-acme", "tenant--7", "acme",
		"tenant-true", "tenant-7-log", "tenant-9007199254740993", "tenant-{tenant}",
	}
	for _, c := range []struct{ pattern, value, want string }{
		{"tenant-{tenant}", `"7"`, "tenant-7"},
		{"tenant-{tenant}", `7`, "tenant-7"},
		{"tenant-{tenant}", `9007199254740993`, "tenant-9007199254740993"},
		{"tenant-{tenant}", `["acme", 8, "*", ["7"], null]`, "tenant-8 tenant-acme"},
		{"tenant-{tenant}-log", `"7"`, "tenant-7-log"},
		{"{tenant}", `["acme", "default"]`, "acme"},
		{"tenant-{other}", `"7"`, ""},
		{"tenant-{tenant}", `["*", "7*", "", "{tenant}", "ACME", " 7"]`, ""},
		{"tenant-{tenant}", `[-7, 7.0, 7e0, true, {"7": "7"}]`, ""},
		{"tenant-{tenant}", `null`, ""},
	} {
		var payload map[string]any
		decoder := json.NewDecoder(strings.NewReader(`{"tenant":` + c.value + `}`))
		decoder.UseNumber()
		if decoder.Decode(&payload) != nil {
			t.Fatal(c.value)
		}
		u := User{Grants: []Grant{{Role: Write, Machine: c.pattern}}}
		for _, a := range []core.Action{
			{Kind: Command, Name: "a"}, {Kind: Query, Name: "a"}, {Kind: Topic, Name: "a"},
			Operation(Session), Operation(Describe),
		} {
			for _, a.Machine = range machines {
				isForAll := IsOperation(a, Describe) && a.Machine == core.DefaultMachine
				want := isForAll || slices.Contains(strings.Fields(c.want), a.Machine)
				if got := u.MayWith(a, ClaimsOf(payload)); got != want {
					t.Errorf("%s with %s, %v: got %v, want %v", c.pattern, c.value, a, got, want)
				}
				if u.May(a) != isForAll {
					t.Errorf("%s allows %v to the user itself", c.pattern, a)
				}
			}
		}
	}
}

func TestProvisionAllowsOnlyItsNamesAndTemplates(t *testing.T) {
	u := User{Grants: []Grant{
		{Role: Provision, Machine: "t-*", Like: "t-basic"},
		{Role: Provision, Machine: "d*", Like: "t-plus"},
	}}
	for a, want := range map[core.Action]bool{
		Provisioning("t-1", "t-basic"): true, Provisioning("t-1", ""): true,
		Provisioning("d1", "t-plus"): true, Provisioning("t-1", "t-plus"): false,
		Provisioning("shop", "t-basic"): false, Provisioning("shop", ""): false,
		Provisioning("t-basic", ""): false, Provisioning("t-plus", "t-basic"): false,
		Provisioning("default", ""): false, Provisioning("", ""): false,
	} {
		if got := u.May(a); got != want {
			t.Errorf("%v: got %v, want %v", a, got, want)
		}
	}
	others := []core.Action{{Kind: Command}, {Kind: Query}, Operation(Describe), Operation(Session)}
	for name := range operations {
		others = append(others, Operation(name))
	}
	for _, a := range others {
		a.Machine = "t-1"
		if u.May(a) {
			t.Errorf("the role allows %v", a)
		}
	}
	for g, want := range map[Grant]bool{
		{Role: Admin}: true, {Role: Admin, On: "cluster:machines"}: true,
		{Role: Admin, Machine: "*"}: false, {Role: Operate}: false, {Role: Write, Machine: "*"}: false,
	} {
		if got := (&User{Grants: []Grant{g}}).May(Provisioning("t-1", "t-basic")); got != want {
			t.Errorf("%v: got %v, want %v", g, got, want)
		}
	}
}

func TestGrantsForTenantsAreChecked(t *testing.T) {
	for g, want := range map[Grant]string{
		{Role: Read, On: "topic:a", Machine: "t-{https://example.com/org}"}: "<nil>",

		{Role: Provision, Machine: "t-*", Like: "default"}:          "<nil>",
		{Role: Provision, Machine: "t-*"}:                           "--like",
		{Role: Provision, Like: "a"}:                                "--on-machine",
		{Role: Provision, Machine: "t-*", Like: "a*"}:               "one machine",
		{Role: Provision, Machine: "a", Like: "a"}:                  "cannot create",
		{Role: Provision, Machine: "t-*", Like: "a", On: "query:a"}: "no --on",
		{Role: Provision, Machine: "t-{a}", Like: "a"}:              "end users",
		{Role: Admin, Like: "a"}:                                    "only the role provision",
		{Role: Admin, Machine: "t-{a}"}:                             "end users",
		{Role: Read, Machine: "t-{a}", On: "cluster:state"}:         "allows nothing",
		{Role: Read, Machine: "t-{a}", On: "keys:a*"}:               "allows nothing",
		{Role: Read, Machine: "t-{a}*"}:                             "one claim",
		{Role: Read, Machine: "t-{a}-{b}"}:                          "one claim",
		{Role: Read, Machine: "t-{}"}:                               "one claim",
		{Role: Read, Machine: "t-{a"}:                               "one claim",
		{Role: Read, Machine: "t-{{a}"}:                             "one claim",
		{Role: Read, Machine: "T-{a}"}:                              "one claim",
	} {
		c := Change{Op: GrantRole, User: "app", Grants: []Grant{g}}
		if err := c.Check(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %q", g, err, want)
		}
	}
}

func TestSignUpsKeepToTheirPartOfTheTrail(t *testing.T) {
	s := NewState()
	add := func(user, action string) {
		r := Record{User: user, Action: action}
		s = s.MakeRoom(r).With(s.Policy, r)
	}
	add("root", "role grant signup provision(like:t)@t-*")
	add("root", "machine drop t-0 (created with --like t)")
	for i := range maxProvisionings + 100 {
		add("signup", fmt.Sprintf("machine create t-%d --like t", i))
	}
	if n := len(s.Trail); n != 1+maxProvisionings || s.Trail[1].User != "root" ||
		s.Trail[2].Action != "machine create t-101 --like t" {
		t.Errorf("got %d records, which begin with %v", n, s.Trail[:3])
	}
}
