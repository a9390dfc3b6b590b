package behaviour_test

import (
	"fmt"
	"slices"
	"strings"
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

func (f *followed) add(collection string) { f.addKey(collection, "k") }

func (f *followed) addKey(collection, key string) {
	f.index++
	results, err := f.Apply(nil, []core.Entry{{
		Position: core.Position{Term: 1, Index: f.index}, Kind: core.EntryCommand,
		Data: f.call("add", collection, key),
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
			f.add("b")
			if tag == "" || f.follow(tag) != "" {
				t.Error("it ran after a write to another collection")
			}
			if newFollowed(t, expression).follow(tag) != "" {
				t.Error("it ran on a replica with the same contents")
			}
			if newFollowed(t, "1").follow(tag) == "" {
				t.Error("it did not run under another script")
			}
			f.add("a")
			if f.follow(tag) == "" {
				t.Error("it did not run after a write to what it read")
			}
		})
	}
}

// outdated reports whether the query @outdated says so of a tag.
func (f *followed) outdated(tag string) bool {
	f.t.Helper()
	got := f.Query(f.call("@outdated", string(value.AppendString(nil, tag))))
	if got.Failure != nil {
		f.t.Fatal(got.Failure)
	}
	return got.Value[len(got.Value)-1] != 0
}

func TestFollowedQueryIgnoresRowsThatItHasNotRead(t *testing.T) {
	many := `(function() for i = 1, 20 do a:get(i) end return a:get(k) end)()`
	for expression, isWhole := range map[string]bool{
		`a:get(k)`: false, `{ a:get(k), maps.b:len() }`: false, many: false,
		`a:len()`: true, `{ a:get(k), a:range() }`: true, strings.Replace(many, "20", "5000", 1): true,
	} {
		t.Run(expression, func(t *testing.T) {
			f := newFollowed(t, expression)
			for range 2 { // without the row, and with it
				tag := f.follow("")
				f.addKey("a", "other")
				if f.outdated(tag) != isWhole || (f.follow(tag) != "") != isWhole {
					t.Errorf("after a write to another row, it is outdated: %t", !isWhole)
				}
				f.add("a")
				if !f.outdated(tag) || f.follow(tag) == "" {
					t.Error("it is not outdated after a write to its row")
				}
			}
		})
	}
}

func TestTagNeitherShowsNorTestsRows(t *testing.T) {
	f := newFollowed(t, `a:get("secret")`)
	tag := f.follow("")
	f.add("a")
	if strings.Contains(tag, "secret") || f.outdated(tag) {
		t.Fatalf("got the tag %q", tag)
	}
	for i := 16; i < len(tag); i++ {
		if forged := []byte(tag); !f.outdated(string(append(forged[:i], ^tag[i])) + tag[i+1:]) {
			t.Errorf("the tag holds with another byte %d", i)
		}
	}
}

func TestViewKeepsTheTagsOfItsState(t *testing.T) {
	f := newFollowed(t, `a:get(k)`)
	f.add("a")
	tag := f.follow("")
	f.addKey("a", "other")
	v, _ := f.View()
	defer v.Release()
	f.add("a")
	if got := v.Query(f.call("@follow", string(f.call("q", "k")), tag)); len(got.Value) != 1 {
		t.Errorf("got %v after a later write", got)
	}
}

func TestCostsOfUsersAreReported(t *testing.T) {
	f := newFollowed(t, `(function() for _ = 1, k do end end)()`)
	var got []string
	f.ReportCosts(func(user string, steps int64, commandBytes int) {
		got = append(got, fmt.Sprint(user, " ", steps >= 100_000, commandBytes == 0))
	})
	slow := f.call("q", 100_000)
	v, _ := f.View()
	defer v.Release()
	v.(core.BatchView).QueryAll([]core.Request{
		{Data: slow, User: "ann"}, {Data: f.call("q", 1), User: "bob"}, {Data: slow},
		{Data: f.call("@follow", string(slow), ""), User: "cy"}, {Data: f.call("@describe"), User: "di"},
	}, func(int, core.Result) {})
	add := core.Entry{Kind: core.EntryCommand, Data: f.call("add", "a", "k")}
	large := core.Entry{Kind: core.EntryCommand, Data: f.call("add", "a", strings.Repeat("k", 4096))}
	_, err := f.ApplyAs(nil, []core.Entry{add, add, large}, []string{"eve", "flo", "gus"})
	want := []string{"ann true true", "cy true true", "eve false false", "gus false false"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}
