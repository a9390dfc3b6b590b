package access

import (
	"bytes"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func Example() {
	ann := User{Name: "ann", Grants: []Grant{{Role: Read}, {Role: Write, On: "command:order_*"}}}
	for _, name := range []string{"order_add", "refund"} {
		if a := (core.Action{Kind: Command, Name: name}); !ann.May(a) {
			fmt.Println(Forbidden(ann.Name, a))
		}
	}
	// Output: forbidden: user ann may not call the command refund
}

func TestPatterns(t *testing.T) {
	for _, c := range []struct {
		grant           Grant
		allowed, denied string
	}{
		{Grant{Role: Write, On: "command:put"}, "command:put cluster:session cluster:describe",
			"command:put_all command: query:put cluster:status"},
		{Grant{Role: Write, On: "query:*"}, "query:get query:", "command:get cluster:session"},
		{Grant{Role: Read, On: "topic:paid*"}, "topic:paid topic:paid/7", "topic: topic:pai keys:paid"},
		{Grant{Role: Read, On: "keys:a:*"}, "keys:a: keys:a:b", "keys:a keys:"},
		{Grant{Role: Operate, On: "cluster:*"}, "cluster:backup",
			"cluster:access cluster:session query:get"},
		{Grant{Role: Admin, On: "cluster:script"}, "cluster:script cluster:session", "cluster:access"},
		{Grant{Role: Admin}, "cluster:access command:x",
			"cluster:forward cluster:unknown unknown:x"},
		{Grant{Role: Gateway}, "cluster:forward", "cluster:status query:get cluster:session"},
	} {
		u := User{Grants: []Grant{c.grant}}
		for want, actions := range map[bool]string{true: c.allowed, false: c.denied} {
			for action := range strings.FieldsSeq(actions) {
				kind, name, _ := strings.Cut(action, ":")
				if got := u.May(core.Action{Kind: kind, Name: name}); got != want {
					t.Errorf("%v on %s: got %v, want %v", c.grant, action, got, want)
				}
			}
		}
	}
}

func TestMalformedRequests(t *testing.T) {
	grant := func(role Role, on string) string {
		c := Change{Op: GrantRole, User: "ann", Grants: []Grant{{Role: role, On: on}}}
		return string(Encode(Request{Change: &c}))
	}
	for _, c := range [][2]string{
		{`{}`, "exactly one"}, {`{"users":true,"audit":true}`, "exactly one"},
		{`{"users":true}}`, "after the end"}, {`{"user":true}`, "unknown field"},
		{`{"change":{"op":"x"}}`, "unknown operation"},
		{`{"change":{"op":"user add","user":"@node"}}`, "not begin with @"},
		{`{"change":{"op":"user add","user":"a:b"}}`, "1 to 64 letters"},
		{`{"change":{"op":"user add","user":"a","password":{}}}`, "iterations"},
		{`{"change":{"op":"token create","user":"a"}}`, "needs a hash"},
		{`{"change":{"op":"token revoke","token_id":"tl.ann.SECRET"}}`, "13 characters, want 12"},
		{`{"change":{"op":"user quota","user":"a","quota":{"bytes":-1}}}`, "negative"},
		{grant("root", ""), "unknown role"}, {grant(Read, "get"), "KIND:NAME"},
		{grant(Read, "query:*x"), "only at its end"}, {grant(Read, "keys:a"), "must end with *"},
		{grant(Read, "command:put"), "allows nothing"}, {grant(Admin, "cluster:x"), "allows nothing"},
		{grant(Read, "query:"+strings.Repeat("x", MaxPattern)), "at most 255"},
	} {
		if _, err := DecodeRequest([]byte(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestChanges(t *testing.T) {
	_, token := NewToken("ann", 0)
	admin, write := []Grant{{Role: Admin}}, []Grant{{Role: Write}}
	p := new(Policy)
	for i, step := range []struct {
		Change
		code     string
		outdates bool // what ann was allowed before
	}{
		{Change{Op: AddUser, User: "ann", Grants: []Grant{{Role: Admin, On: "query:*"}}}, "", false},
		{Change{Op: Enable}, CodeNoAdmin, false},
		{Change{Op: AddUser, User: "root", Grants: admin}, "", false},
		{Change{Op: Enable}, "", false},
		{Change{Op: AddUser, User: "ann"}, CodeExists, false},
		{Change{Op: RemoveUser, User: "root"}, CodeNoAdmin, false},
		{Change{Op: RevokeRole, User: "root", Grants: admin}, CodeNoAdmin, false},
		{Change{Op: GrantRole, User: "bob", Grants: write}, CodeNotFound, false},
		{Change{Op: GrantRole, User: "ann", Grants: write}, "", false},
		{Change{Op: RevokeRole, User: "ann", Grants: write}, "", true},
		{Change{Op: RevokeRole, User: "ann", Grants: write}, CodeNotFound, false},
		{Change{Op: CreateToken, User: "ann", Token: &token}, "", false},
		{Change{Op: CreateToken, User: "root", Token: &token}, CodeExists, false},
		{Change{Op: RevokeToken, TokenID: token.ID()}, "", true},
		{Change{Op: RevokeToken, TokenID: token.ID()}, CodeNotFound, false},
		{Change{Op: SetPassword, User: "ann"}, "", true},
		{Change{Op: RemoveUser, User: "ann"}, "", true},
		{Change{Op: AddUser, User: "ann"}, "", true},
		{Change{Op: Disable}, "", false},
		{Change{Op: RemoveUser, User: "root"}, "", false},
	} {
		before := Encode(p.Users())
		next, f := p.With(&step.Change, &core.Entry{Position: core.Position{Index: core.Index(i + 1)}})
		if (f == nil) != (step.code == "") || f != nil && f.Code != step.code {
			t.Fatalf("%v: got %v, want %q", &step.Change, f, step.code)
		}
		if !bytes.Equal(before, Encode(p.Users())) {
			t.Fatalf("%v has modified the policy before it", &step.Change)
		}
		if f == nil {
			if got := !next.Upholds("ann", p.Index); got != step.outdates {
				t.Errorf("%v outdates: got %v, want %v", &step.Change, got, step.outdates)
			}
			p = next
		}
	}
}

func TestSecrets(t *testing.T) {
	p, err := NewPassword("right", 2)
	if err != nil || !p.Matches("right") || p.Matches("Right") || p.Matches("") {
		t.Errorf("got %v, %v", p, err)
	}
	secret, token := NewToken("a.b", 5)
	u := User{Tokens: []Token{token}}
	if TokenUser(secret) != "a.b" || !u.HasToken(secret, 5e6-1) || u.HasToken(secret, 5e6) ||
		u.HasToken(secret+"x", 0) {
		t.Errorf("%s is not valid for a.b until 5 ms", secret)
	}
}

func read(parts iter.Seq[[]byte]) (*State, error) {
	next, stop := iter.Pull(parts)
	defer stop()
	return ReadState(func() []byte { part, _ := next(); return part })
}

func TestTrailDropsTheOldest(t *testing.T) {
	s := NewState()
	for i := range core.Index(MaxRecords + 1) {
		s = s.With(s.Policy, Record{Index: i + 1})
	}
	s = s.With(s.Policy, Record{Action: "\xff" + strings.Repeat("é", MaxNote)})
	twin, err := read(s.Parts())
	if err != nil || twin.Digest() != s.Digest() || !slices.Equal(twin.Trail, s.Trail) ||
		s.Trail[0].Index != 3 {
		t.Errorf("the trail begins at %d, or differs when it is read: %v", s.Trail[0].Index, err)
	}
}

const (
	goldenHash  = `"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="`
	goldenState = `{"enabled":true,"index":9,"users":1,"records":1}
{"name":"ann","password":{"iterations":2,"salt":"AQEBAQEBAQEBAQEBAQEBAQ==","hash":` + goldenHash +
		`},"tokens":[{"hash":` + goldenHash + `,"expires_ms":3}],"grants":[{"role":"read",` +
		`"on":"query:*"}],"quota":{"requests":4,"bytes":5,"connections":6},"since":7}
{"index":9,"time_ns":8,"user":"ann","action":"access enable","failure":"no_admin"}`
	goldenStamp = "\x05TLOCKUS\x02\xac\x02\x03ann\x04note"
)

var newline = []byte("\n")

func TestGoldenBytes(t *testing.T) {
	s, err := read(bytes.SplitSeq([]byte(goldenState), newline))
	if err != nil {
		t.Fatal(err)
	}
	got := bytes.Join(slices.Collect(s.Parts()), newline)
	if string(got) != goldenState || s.Digest() != 0x5c47540faecd9473 {
		t.Errorf("got digest %#x of %s", s.Digest(), got)
	}
	if got := (Stamp{OfSession, 300, "ann", "note", "", 0}).Append(nil); string(got) != goldenStamp {
		t.Errorf("got %q, want %q", got, goldenStamp)
	}
}

func FuzzDecoders(f *testing.F) {
	f.Add([]byte(goldenState))
	f.Add([]byte(`{"change":{"op":"user add","user":"a","grants":[{"role":"read"}]}}`))
	for n := range len(goldenEndUser) + 1 {
		f.Add([]byte(goldenEndUser[:n]))
	}
	for n := range len(goldenStamp) + 1 {
		f.Add([]byte(goldenStamp[:n]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p := new(Policy)
		if s, _, ok := p.DecodeStamp(data); ok {
			if again, _, _ := p.DecodeStamp(s.Append(nil)); again != s {
				t.Errorf("got %v, want %v", again, s)
			}
		}
		if r, err := DecodeRequest(data); err == nil && r.Change != nil {
			_, _ = p.With(r.Change, new(core.Entry))
		}
		if s, err := read(bytes.SplitSeq(data, newline)); err == nil {
			again, err := read(s.Parts())
			if err != nil || again.Digest() != s.Digest() || !reflect.DeepEqual(again.Trail, s.Trail) {
				t.Errorf("the state differs when it is read again: %v", err)
			}
		}
	})
}
