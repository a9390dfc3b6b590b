package scripting_test

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// followed is a machine with one query.
type followed struct {
	*scripting.Machine
	t     *testing.T
	index core.Index
}

func newFollowed(t *testing.T, expression string) *followed {
	text := fmt.Sprintf(`local maps = { a = state.map("a", { order = "value" }), b = state.map("b") }
		local a = maps.a
		return { name = "f", version = 1, commands = { add = function(m, k) maps[m]:add(k, 1) end },
		queries = { q = function(k) return %s end } }`, expression)
	m, err := scripting.New(scripting.Source{Name: "f.lua", Text: []byte(text)},
		scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return &followed{Machine: m, t: t}
}

func (f *followed) call(name string, args ...any) []byte {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		f.t.Fatal(err)
	}
	return data
}

func (f *followed) add(collection string) {
	f.index++
	results, err := f.Apply(nil, []core.Entry{{
		Position: core.Position{Term: 1, Index: f.index}, Kind: core.EntryCommand,
		Data: f.call("add", collection, "k"),
	}})
	if err != nil || results[0].Failure != nil {
		f.t.Fatal(results, err)
	}
}

// follow returns the new tag, or an empty one if the query did not run.
func (f *followed) follow(tag string) string {
	f.t.Helper()
	v, err := f.View()
	if err != nil {
		f.t.Fatal(err)
	}
	defer v.Release()
	request := f.call("@follow", string(f.call("q", "k")), tag)
	got := v.Query(request)
	if live := f.Query(request); got.Failure != nil || string(live.Value) != string(got.Value) {
		f.t.Fatalf("got %v from a view, %v from the machine", got, live)
	}
	r := value.NewReader(got.Value)
	if head, _ := r.Next(); head.Kind != value.Array {
		return ""
	}
	next, _ := r.Next()
	if want := f.Query(f.call("q", "k")).Value; string(got.Value[r.Pos():]) != string(want) {
		f.t.Errorf("got %q, want %q", got.Value[r.Pos():], want)
	}
	return string(next.Bytes)
}

func TestFollowedQueryRunsOnlyIfWhatItReadHasChanged(t *testing.T) {
	for _, expression := range []string{
		`a:get(k)`, `a:get(k) or 0`, `a:len()`, `a:range()`, `a:range { by = "value" }`,
		`a:count {}`, `a:rank(k)`, `(a:at(1))`,
	} {
		t.Run(expression, func(t *testing.T) {
			f := newFollowed(t, expression)
			tag := f.follow("")
			if f.add("b"); tag == "" || f.follow(tag) != "" {
				t.Error("it ran after a write to another collection")
			}
			if newFollowed(t, expression).follow(tag) != "" {
				t.Error("it ran on a replica with the same contents")
			}
			if newFollowed(t, "1").follow(tag) == "" {
				t.Error("it did not run under another script")
			}
			if f.add("a"); f.follow(tag) == "" {
				t.Error("it did not run after a write to what it read")
			}
		})
	}
}
