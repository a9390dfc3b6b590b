package behaviour

import (
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func withInternal(more string) Source {
	return Source{Name: "inner.lua", Text: []byte(`local kv = state.map("kv")
return { name = "inner", version = 1,
  commands = { later = function(k) timer.at(0, "store", k, 1) end },
  queries = { get = function(k) return kv:get(k) end },
  internal = { store = function(k, v) kv:set(k, v) end }, ` + more + ` }`)}
}

func TestOnlyTimersCallInternalCommands(t *testing.T) {
	for _, allow := range []string{"", `allow = function(_, name) return name ~= "store" end`} {
		l := installedIn(t, withInternal(allow), NewestLanguage)
		l.call("later", "a")
		l.finish()
		l.wantAnswer("1", "get", "a")
		store := encode(t, "store", "b", 1)
		l.wantNoTrace(store, UnknownCommand)
		l.wantNoTrace(byName("store", "k", "b", "v", "1"), UnknownCommand)
		l.wantAnswer(UnknownQuery, "store", "b", 1)
		for _, isTransaction := range []bool{false, true} {
			b := batch.Batch{IsTransaction: isTransaction}
			b.Items = []batch.Item{{Kind: batch.Command, Data: store}}
			l.do(b.Append(nil))
		}
		l.wantAnswer("null", "get", "b")
		if strings.Contains(l.ask(names.Describe), "store") {
			t.Error("the description has the internal command")
		}
	}
}

func TestInternalCommandHasANameOfItsOwn(t *testing.T) {
	src := withInternal("")
	src.Text = []byte(strings.Replace(string(src.Text), "later =", "store =", 1))
	_, err := New(src, Config{Language: NewestLanguage})
	if err == nil || !strings.Contains(err.Error(), "'store' is in commands and in internal") {
		t.Errorf("got %v", err)
	}
}
