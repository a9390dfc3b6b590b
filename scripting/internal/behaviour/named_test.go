package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// payments is a script whose command pay and query quote have these parameters.
func payments(version int, parameters string) Source {
	return Source{Name: "bank.lua", Text: fmt.Appendf(nil, `%s
local a = state.map("a")
return { name = "bank", version = %d, commands = {
  ---@param amount? integer
  pay = function(%[3]s) a:set("last", from) return from .. " pays " .. to end,
}, queries = {
  ---@param amount? integer
  quote = function(%[3]s) return from .. ">" .. to .. ":" .. type(amount) end,
} }`, TypesDirective, version, parameters)}
}

func TestNamesAreBoundByTheScriptThatRunsTheCommand(t *testing.T) {
	l := installedIn(t, payments(1, "from, to, amount"), byname.CommandsFrom)
	pay := byName("pay", "from", "ann", "to", "bob")
	l.want(pay, `"ann pays bob"`)
	l.do(pushOver(t, l.Machine, payments(2, "amount, to, from")))
	l.want(pay, `"ann pays bob"`)
	l.wantNoTrace(byName("pay", "payer", "ann"),
		"bad_arguments: pay has no parameter payer; parameters: amount, to, from")
	l.wantNoTrace(byName("steal", "from", "ann"), "unknown_command: bank has no 'steal'")
	l.wantNoTrace(byName("@fire"), "unknown_command: bank has no '@fire'")
	l.wantNoTrace(append(pay[:len(pay):len(pay)], 0), "bad_arguments: @named takes")
	if f := l.Admit(pay); f != nil {
		t.Errorf("got %v", f)
	}
	if f := l.Admit(byName("pay", "amount", "3")); f == nil || f.Code != BadArguments {
		t.Errorf("a string for an integer: got %v", f)
	}
}

// TestNamedCommandIsUnknownToEarlierLanguages, as it is to nodes of earlier versions.
func TestNamedCommandIsUnknownToEarlierLanguages(t *testing.T) {
	for language := uint32(OldestLanguage); language < byname.CommandsFrom; language++ {
		l := installedIn(t, payments(1, "from, to, amount"), language)
		l.wantNoTrace(byName("pay", "from", "ann", "to", "bob"), "unknown_command: bank has no '@named'")
	}
}

func TestNamesOfQueriesAreBoundInEveryLanguage(t *testing.T) {
	quote := byName("quote", "from", "1", "to", "bob", "amount", "3")
	data, err := EncodeCall(names.Follow, quote, "")
	follow := must(t, data, err)
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		l := installedIn(t, payments(1, "to, amount, from"), language)
		for _, request := range [][]byte{quote, follow} {
			v, err := l.View()
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range []core.Result{l.Query(request), v.Query(request)} {
				if r.Failure != nil || !strings.HasSuffix(string(r.Value), "1>bob:number") {
					t.Errorf("language %d: got %q, %v", language, r.Value, r.Failure)
				}
			}
			v.Release()
			if a, _ := l.ActionOf(request, true); a != (core.Action{Kind: access.Query, Name: "quote"}) {
				t.Errorf("got action %v", a)
			}
		}
		a, _ := l.ActionOf(byName("pay"), false)
		if a != (core.Action{Kind: access.Command, Name: "pay"}) {
			t.Errorf("got action %v", a)
		}
	}
}

// TestNamesOfParametersDoNotDependOnLayout pins what commands in the log are bound by.
func TestNamesOfParametersDoNotDependOnLayout(t *testing.T) {
	for text, want := range map[string]string{
		"c.f = function(a, b) end":                                    "a b",
		"function c.f(\n a,\n b, ...) end":                            "a b",
		"c.g = function(b, a) end c.f = function(a, b) end":           "a b",
		"c.f = function(a, b) table.sort({}, function(b, a) end) end": "a b",
		"c.f = function(a, -- the payer\n b) end":                     "a b",
		"c.f =\nfunction(a, b) end":                                   "a b",
		"function c:f(a, b) end":                                      "self a b",
	} {
		m, err := New(Source{Name: "c.lua", Text: []byte("local c = {} " + text +
			` return { name = "c", version = 1, commands = c }`)}, Config{})
		if err != nil {
			t.Fatal(err)
		}
		f, _ := m.Describe().Find("f", false)
		if got := strings.Join(f.Parameters, " "); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
		_ = m.Close()
	}
}
