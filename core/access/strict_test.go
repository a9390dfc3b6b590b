package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// changed returns a policy after a change of the user app, as a node of a level submits it.
func changed(t *testing.T, p *Policy, level core.FeatureLevel, op Op, grants ...Grant) *Policy {
	t.Helper()
	c := Change{Op: op, User: "app", Grants: grants, Level: level}
	if err := c.Check(); err != nil {
		t.Fatal(err)
	}
	entry := Encode(p.Stored(c))
	if strings.Contains(string(entry), "every_end_user") {
		t.Errorf("0.9 cannot read %s", entry)
	}
	next, f := p.Apply(entry, &core.Entry{Position: core.Position{Index: p.Index + 1}})
	if f != nil {
		t.Fatal(f)
	}
	return next
}

func appAt(t *testing.T, level core.FeatureLevel, grants ...Grant) *Policy {
	t.Helper()
	return changed(t, NewState().AtLevel(level).Policy, level, AddUser, grants...)
}

// reachOf lists what an end user of the tenant 1 may do on each machine: c for a command, q for a
// query, n for the topic news and a for all topics.
func reachOf(t *testing.T, p *Policy) string {
	var reach []string
	for _, machine := range []string{core.DefaultMachine, "t-1", "t-2"} {
		may := func(kind, name string) bool {
			a := core.Action{Kind: kind, Name: name, Machine: machine}
			return p.AllowsEndUser(p.User("app"), a, Claims{"org": {"1"}})
		}
		letters := ""
		for i, ok := range []bool{
			may(Command, "put"), may(Query, "get"), may(Topic, "news"), may(Topic, ""),
		} {
			if ok {
				letters += "cqna"[i : i+1]
			}
		}
		if may(Topic, "@timer") || may(Keys, "") || may(Cluster, "state") ||
			may(Cluster, Session) != may(Command, "put") ||
			machine != core.DefaultMachine && may(Cluster, Describe) != (letters != "") {
			t.Errorf("%v: the other actions on %s do not fit %q", p.User("app").Grants, machine, letters)
		}
		reach = append(reach, letters)
	}
	return strings.Join(reach, "/")
}

func TestEndUsersGetOnlyWhatAGrantNames(t *testing.T) {
	all := func(g Grant) Grant { g.EveryEndUser = true; return g }
	wide, topics := Grant{Role: Write, Machine: "t-*"}, Grant{Role: Read, On: "topic:*"}
	for _, c := range []struct {
		grants        []Grant
		loose, strict string
	}{
		{[]Grant{{Role: Write}}, "cqna//", "cq//"},
		{[]Grant{{Role: Write}, topics}, "cqna//", "cqna//"},
		{[]Grant{{Role: Read, On: "topic:news"}}, "n//", "n//"},
		{[]Grant{{Role: Write, Machine: "t-2"}, topics}, "na//cqna", "na//cq"},
		{[]Grant{{Role: Write, Machine: "t-{org}"}}, "/cqna/", "/cq/"},
		{[]Grant{{Role: Read, On: "query:*", Machine: "t-{org}"}}, "/q/", "/q/"},
		{[]Grant{wide}, "/cqna/cqna", "//"},
		{[]Grant{all(wide)}, "/cqna/cqna", "/cq/cq"},
		{[]Grant{{Role: Read, Machine: "*"}}, "qna/qna/qna", "//"},
		{[]Grant{wide, all(Grant{Role: Read, On: "query:*", Machine: "t-*"})}, "/cqna/cqna", "/q/q"},
		{[]Grant{all(wide), all(Grant{Role: Read, On: "topic:*", Machine: "t-*"})},
			"/cqna/cqna", "/cqna/cqna"},
		{[]Grant{all(wide), {Role: Read, On: "topic:*", Machine: "t-*"}}, "/cqna/cqna", "/cq/cq"},
		{[]Grant{{Role: Admin}}, "cqna/cqna/cqna", "cq//"},
		{[]Grant{{Role: Operate, On: "query:*"}}, "q/q/q", "q//"},
		{[]Grant{all(Grant{Role: Admin})}, "cqna/cqna/cqna", "cq/cq/cq"},
		{[]Grant{{Role: Provision, Machine: "t-*", Like: "model"}}, "//", "//"},
	} {
		loose := appAt(t, core.ServedLevel, c.grants...)
		strict := (&State{Policy: loose}).AtLevel(core.LevelStrictGrants).Policy
		if got, want := reachOf(t, loose)+" "+reachOf(t, strict), c.loose+" "+c.strict; got != want {
			t.Errorf("%v: got %s, want %s", c.grants, got, want)
		}
		if got := loose.LooseGrants("app"); len(got) > 0 != (c.loose != c.strict) ||
			strict.LooseGrants("app") != nil {
			t.Errorf("%v: got the loose grants %v", c.grants, got)
		}
		if got := loose.Summaries()[0].Grants; !slices.Equal(got, c.grants) {
			t.Errorf("%v: got the listing %v", c.grants, got)
		}
	}
}

func TestPolicyIsStrictUnlessItsLevelIsKnownToBeLower(t *testing.T) {
	loose := &State{Policy: appAt(t, core.ServedLevel, Grant{Role: Write})}
	parts := slices.Collect(loose.Parts())
	read, err := ReadState(func() (part []byte) { part, parts = parts[0], parts[1:]; return part })
	if err != nil || read.Digest() != loose.Digest() {
		t.Fatalf("the level is in the digest, or: %v", err)
	}
	for name, p := range map[string]*Policy{
		"a snapshot":       read.Policy,
		"a restored group": loose.AtLevel(core.FeatureLevel1).Policy,
		"a later change":   changed(t, loose.Policy, core.LevelStrictGrants, SetQuota),
	} {
		if got := reachOf(t, p); got != "cq//" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestRevokingAGrantRevokesItsMark(t *testing.T) {
	const level = core.LevelStrictGrants
	for _, isRepeated := range []bool{false, true} {
		g := Grant{Role: Write, On: "command:*", Machine: "t-*", EveryEndUser: true}
		p := appAt(t, level, g)
		g.EveryEndUser = isRepeated
		if left := changed(t, p, level, RevokeRole, g).User("app").Grants; len(left) > 0 {
			t.Errorf("%v: got %v", g, left)
		}
	}
}

func TestPatternsOfAnIssuerNeedAClaimOrEveryEndUser(t *testing.T) {
	for g, want := range map[Grant]string{
		{Role: Write, Machine: "t-*"}:                       "use --on-machine 't-{CLAIM}'",
		{Role: Admin, On: "topic:a", Machine: "*"}:          "add --every-end-user",
		{Role: Write, Machine: "t-*", EveryEndUser: true}:   "<nil>",
		{Role: Write, Machine: "t-{org}"}:                   "<nil>",
		{Role: Write, Machine: "t-1"}:                       "<nil>",
		{Role: Read, On: "cluster:status", Machine: "t-*"}:  "<nil>",
		{Role: Provision, Machine: "t-*", Like: "model"}:    "<nil>",
		{Role: Write, EveryEndUser: true}:                   "--every-end-user needs",
		{Role: Write, Machine: "t-{a}", EveryEndUser: true}: "--every-end-user needs",
	} {
		c := Change{Op: GrantRole, User: "app", Grants: []Grant{g}}
		err := c.Check()
		if err == nil {
			err = c.CheckForEndUsers()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %s", g, err, want)
		}
	}
}

func TestMarkWithoutItsGrantOpensNoLaterOne(t *testing.T) {
	const level = core.FeatureLevel9
	g := Grant{Role: Admin}
	marked := appAt(t, level, Grant{Role: Admin, EveryEndUser: true})
	revoke := Change{Op: RevokeRole, User: "app", Grants: []Grant{g}, Level: level} // as 0.9 has it
	p, f := marked.With(&revoke, &core.Entry{Position: core.Position{Index: 99}})
	if f != nil {
		t.Fatal(f)
	}
	again := &Change{Op: GrantRole, User: "app", Grants: []Grant{g}}
	if p.CheckMarks(again) == nil {
		t.Error("the grant is accepted beside its old mark")
	}
	p = changed(t, p, level, RevokeRole, g)
	if left, err := p.User("app").Grants, p.CheckMarks(again); len(left) > 0 || err != nil {
		t.Errorf("after the advised revocation: got %v, %v", left, err)
	}
}
