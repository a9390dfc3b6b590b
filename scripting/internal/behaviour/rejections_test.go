package behaviour

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
)

// TestRejectionsAreCountedByTheCalledName covers the calls that never reach the script.
func TestRejectionsAreCountedByTheCalledName(t *testing.T) {
	source := func(version int, functions string) Source {
		return Source{Name: "s.lua", Text: fmt.Appendf(nil, "%s\n---@param n integer\n"+
			"local function f(n) return n end\n"+
			`return { name = "s", version = %d, commands = { %s }, queries = { get = f } }`,
			TypesDirective, version, functions)}
	}
	first := source(1, "put = f, old = f")
	m, err := New(first, Config{Readers: 1, Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	recorder, index := m.Recorder(), core.Index(0)
	encoded := func(data []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	send := func(data []byte) {
		index++
		if m.Admit(data) == nil {
			e := core.Entry{Position: core.Position{Index: index}, Kind: core.EntryCommand, Data: data}
			if _, err := m.Apply(nil, []core.Entry{e}); err != nil {
				t.Fatal(err)
			}
		}
	}
	named := func(function string) []byte {
		one := []byname.Argument{{Name: "lost", Value: value.AppendNumber(nil, 1)}}
		return byname.Call{Function: function, Arguments: one}.Append(nil)
	}
	send(encoded(EncodeCall("put", 1)))
	send(encoded(EncodeCall("old", 1)))
	m.Query(encoded(EncodeCall("get", 1)))
	send(encoded(EncodePushIn(source(2, "put = f"), sha256.Sum256(first.Text), NewestLanguage)))
	for _, function := range []string{"put", "old", "never"} {
		send(encoded(EncodeCall(function, "text")))
		send(named(function))
	}
	m.Query(encoded(EncodeCall("get", "text")))
	m.Query(named("get"))

	got := ""
	for _, c := range recorder.Calls().Functions {
		got += fmt.Sprint(c.Name, c.Earlier, c.Now, "; ")
	}
	if want := "get{1 0 0} {2 0 2}; old{1 0 0} {2 0 2}; put{1 0 0} {2 0 2}; "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if crashing := recorder.Crashing(); crashing != nil {
		t.Errorf("got the crashing functions %v, want none", crashing)
	}
}
