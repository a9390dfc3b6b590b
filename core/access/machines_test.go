package access

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestGrantsAreForMachines(t *testing.T) {
	const cluster = "cluster:change cluster:transfer cluster:admit cluster:audit cluster:debug " +
		"cluster:access cluster:machines "
	for _, c := range []struct {
		grant           Grant
		allowed, denied string
	}{
		{Grant{Role: Write}, "command:a command:a@default cluster:session",
			"command:a@shop query:a@shop cluster:session@shop cluster:describe@shop cluster:status@shop"},
		{Grant{Role: Write, Machine: "shop"},
			"command:a@shop cluster:session@shop cluster:describe@shop cluster:status@shop cluster:describe",
			"command:a query:a cluster:status cluster:session command:a@shop2 cluster:describe@shop2"},
		{Grant{Role: Write, On: "command:a", Machine: "s*"},
			"command:a@s command:a@shop cluster:session@shop cluster:describe@shop",
			"command:b@shop command:a command:a@bank cluster:status@shop"},
		{Grant{Role: Read, Machine: "*"}, "query:a query:a@shop cluster:status", "command:a@shop"},
		{Grant{Role: Operate}, "query:a@shop cluster:backup@shop cluster:change cluster:debug@shop",
			"command:a@shop cluster:machines"},
		{Grant{Role: Admin}, cluster + "command:a@shop cluster:script@shop", "cluster:forward"},
		{Grant{Role: Admin, Machine: "shop"}, "cluster:script@shop cluster:backup@shop command:a@shop",
			cluster + "cluster:access@shop cluster:debug@shop cluster:script cluster:backup"},
		{Grant{Role: Admin, Machine: "default"}, "cluster:script", cluster + "cluster:script@shop"},
		{Grant{Role: Admin, Machine: "*"}, "cluster:script cluster:script@shop", cluster},
		{Grant{Role: Gateway}, "cluster:forward", "cluster:describe@shop"},
	} {
		u := User{Grants: []Grant{c.grant}}
		for want, actions := range map[bool]string{true: c.allowed, false: c.denied} {
			for action := range strings.FieldsSeq(actions) {
				rest, machine, _ := strings.Cut(action, "@")
				kind, name, _ := strings.Cut(rest, ":")
				if got := u.May(core.Action{Kind: kind, Name: name, Machine: machine}); got != want {
					t.Errorf("%v on %s: got %v, want %v", c.grant, action, got, want)
				}
			}
		}
	}
}

func TestMalformedGrantsForMachines(t *testing.T) {
	for g, want := range map[Grant]string{
		{Role: Read, Machine: "Shop"}:                          "lower-case",
		{Role: Read, Machine: "a*b"}:                           "lower-case",
		{Role: Read, Machine: "**"}:                            "lower-case",
		{Role: Read, On: "query:a", Machine: "a b"}:            "lower-case",
		{Role: Read, Machine: strings.Repeat("a", 64)}:         "1 to 63",
		{Role: Gateway, Machine: "shop"}:                       "whole cluster",
		{Role: Operate, On: "cluster:change", Machine: "shop"}: "allows nothing on a machine",
	} {
		c := Change{Op: GrantRole, User: "ann", Grants: []Grant{g}}
		if err := c.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", g, err, want)
		}
	}
	useful := Grant{Role: Operate, On: "cluster:backup", Machine: "s*"}
	if err := (&Change{Op: GrantRole, User: "ann", Grants: []Grant{useful}}).Check(); err != nil {
		t.Error(err)
	}
}

func TestAdminOfMachinesIsNotTheLastAdmin(t *testing.T) {
	add := Change{Op: AddUser, User: "ann", Grants: []Grant{{Role: Admin, Machine: "*"}}}
	p, _ := new(Policy).With(&add, &core.Entry{Position: core.Position{Index: 1}})
	if _, f := p.With(&Change{Op: Enable}, new(core.Entry)); f == nil || f.Code != CodeNoAdmin {
		t.Errorf("got %v, want %s", f, CodeNoAdmin)
	}
}

func TestStampWithBorn(t *testing.T) {
	const golden = "\x05TLOCKUS\xc2\xac\x02\x81\x01\x07app:ann\x01n\x02{}"
	want := Stamp{OfSession, 300, "app:ann", "n", "{}", 129}
	if got := want.Append(nil); string(got) != golden {
		t.Errorf("got %q, want %q", got, golden)
	}
	p := new(Policy)
	if got, rest, _ := p.DecodeStamp([]byte(golden + "x")); got != want || string(rest) != "x" {
		t.Errorf("got %+v and %q, want %+v and x", got, rest, want)
	}
	for n := range len(golden) {
		if _, _, ok := p.DecodeStamp([]byte(golden[:n])); ok {
			t.Errorf("%d of %d bytes are a stamp", n, len(golden))
		}
	}
	if _, _, ok := p.DecodeStamp(Stamp{Content: OfChange, Born: 1}.Append(nil)); ok {
		t.Error("a change has Born")
	}
}

func TestPolicyCountsGrantsForSomeMachines(t *testing.T) {
	p := &Policy{Enabled: true}
	for machine, want := range map[string]bool{"": false, "*": false, "shop": true, "a*": true} {
		p.set("u", &User{Name: "u", Grants: []Grant{{Role: Admin, Machine: machine}}})
		if got := p.HasMachineGrants(); got != want {
			t.Errorf("a grant for %q: got %v, want %v", machine, got, want)
		}
	}
}
