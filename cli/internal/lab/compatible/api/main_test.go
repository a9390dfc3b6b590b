package main

import (
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// files has the text of a module by path. In it, "M/" stands for the prefix of the module, and ´
// for a backquote.
type files map[string]string

// release has each way to promise a name, and names that are not promised.
var release = files{
	"go.mod":    "module " + strings.TrimSuffix(prefix, "/") + "\ngo 1.26",
	allowedFile: "",
	"README.md": "´´´go\nnode := core.Start(core.Config{})\n´´´\nIt may return ´ErrBare´.",
	listPage: "\n## Packages\n| not ´hidden´ | ´core´, ´quiet´ |\n| x | ´transport/tidelock´ |\n" +
		"\n## More\n| x | ´hidden´ |\n",
	"docs/clients/go.md":         "Up to ´core.Max´.",
	"docs/README.md":             "´Unshown´ is a word of a page without Go.",
	"docs/contribute/testing.md": "´core.Unshown´",
	"docs/CHANGELOG.md":          "## 0.9\n´core.Unshown´",
	"examples/e/main.go":         `package main; import c "M/core"; func main() { c.InProgram() }`,
	"examples/all_test.go":       `package examples; import "M/core"; var _ = core.Unshown`,
	"core/a_test.go": `package core_test; import "M/core"
		func Example() { help() }
		func help() { core.InExample() }
		func TestA() { core.Unshown() }`,
	"core/b_test.go": "package core; func ExampleInside() { Inside() }",
	"hidden/a_test.go": `package hidden_test; import "M/core"
		func Example() { core.Unshown() }`,
	standardFile:     `package standard; import _ "M/wal"`,
	"wal/wal.go":     "package wal; func Open() {}",
	"quiet/quiet.go": "package quiet",
	"other/other.go": "package other; type Config struct{}; type Pair struct{ A int }",
	"transport/tidelock/t.go": `package tidelock
		func Call[T any](T) {}
		type Event[T any] struct{ V T }`,
	"hidden/hidden.go": `package hidden
		type Stats struct{ Calls []Count }
		type Count uint32
		func (Count) String() string
		func Helper() {}`,
	"core/core.go": `package core
		import ("io"; "M/hidden")
		const Max = 1
		var ErrBare error
		func Start(c Config) *Node
		func InProgram(); func InExample(); func Inside(); func Unshown()
		type Config struct{ Store Store; Sealed Sealed; Log io.Writer; ID ID }
		type ID struct{ N int }
		func (ID) Less(ID) bool
		type Store interface{ Put(Entry) error }
		type Sealed interface{ sealed() }
		type Entry = entry
		type entry struct{ Data []byte }
		type Node struct{ *inner; secret Secret }
		func (*Node) Stats() map[string]hidden.Stats
		type inner struct{ Name string }
		func (inner) Close() error
		type Secret struct{}`,
}

func (f files) write(t *testing.T) string {
	t.Helper()
	dir, tree := t.TempDir(), fstest.MapFS{}
	for path, text := range f {
		text = strings.NewReplacer(`"M/`, `"`+prefix, "´", "`").Replace(text)
		tree[path] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return dir
}

// edited applies "old -> new" to the paths and texts of all files, for each edit in turn.
func (f files) edited(t *testing.T, edits ...string) files {
	t.Helper()
	for _, edit := range edits {
		old, now, _ := strings.Cut(edit, " -> ")
		next := files{}
		for path, text := range f {
			next[strings.ReplaceAll(path, old, now)] = strings.ReplaceAll(text, old, now)
		}
		if maps.Equal(f, next) {
			t.Fatalf("%q changes nothing", edit)
		}
		f = next
	}
	return f
}

type list = []string

// changes are edits of the release, and how their differences begin.
var changes = map[string]struct{ edits, want list }{
	"nothing":              {},
	"name in a code block": {list{"Start -> Begin"}, list{"core.Start: removed"}},
	"name in prose":        {list{"Max -> Most"}, list{"core.Max: removed"}},
	"name without package": {list{"ErrBare -> ErrX"}, list{"core.ErrBare: removed"}},
	"name in a program":    {list{"InProgram -> X"}, list{"core.InProgram: removed"}},
	"name in an Example":   {list{"InExample -> X"}, list{"core.InExample: removed"}},
	"name in own Example":  {list{"Inside -> X"}, list{"core.Inside: removed"}},
	"name of the client":   {list{"Call[ -> X["}, list{"transport/tidelock.Call: removed"}},
	"other names":          {list{"Unshown -> A", "Helper -> B", "Open -> C", "Secret -> D"}, nil},

	"parameter":     {list{"(c Config) -> (c *Config)"}, list{"core.Start: changed from"}},
	"its name":      {list{"(c Config) -> (config Config)"}, nil},
	"variadic":      {list{"(c Config) -> (c Config, _ ...int)"}, list{"core.Start: changed"}},
	"value":         {list{"Max = 1 -> Max = 2"}, list{"core.Max: value changed from 1 to 2"}},
	"kind":          {list{"const Max -> var Max"}, list{"core.Max: is another kind"}},
	"constraint":    {list{"Call[T any] -> Call[T ~int]"}, list{"transport/tidelock.Call: changed"}},
	"generic field": {list{"V T -> V *T"}, list{"transport/tidelock.Event.V: changed"}},
	"foreign type":  {list{"io.Writer -> io.Reader"}, list{"core.Config.Log: changed"}},
	"type of a name": {
		list{`"io"; -> "io"; "M/other";`, "c Config -> c other.Config"}, list{"core.Start: changed"},
	},

	"method":          {list{") Stats( -> ) X("}, list{"core.Node.Stats: removed"}},
	"promoted method": {list{"Close -> X"}, list{"core.Node.Close: removed"}},
	"promoted field":  {list{"Name string -> Name int"}, list{"core.Node.Name: changed"}},
	"new members":     {list{"N int } -> N, M int }; func (ID) X()"}, nil},
	"receiver":        {list{"(ID) Less -> (*ID) Less"}, list{"core.ID.Less: is now"}},
	"field moves":     {list{"N int } -> n }; type n struct{ N int }"}, list{"core.ID.N: is now"}},
	"comparable":      {list{"N int -> N int; f []ID"}, list{"core.Config: is", "core.ID: is no"}},
	"unexported type": {list{"entry -> record", "inner -> base"}, nil},
	"its field":       {list{"Data -> X"}, list{"core.entry.Data: removed"}},
	"reached alias":   {list{"Entry -> Record"}, list{"core.Entry: removed"}},
	"renamed, alias":  {list{"ID struct -> ID = Key; type Key struct"}, nil},

	"interface grows":  {list{"{ Put -> { Sync(); Put"}, list{"core.Store.Sync: added to"}},
	"interface sealed": {list{"{ Put -> { x(); Put"}, list{"core.Store.x: added to an interface"}},
	"sealed one grows": {list{"sealed() -> sealed(); X()"}, nil},

	"reached method":     {list{") String( -> ) X("}, list{"hidden.Count.String: removed"}},
	"reached definition": {list{"uint32 -> uint64"}, list{"hidden.Count: is defined as another"}},
	"reached name":       {list{"Count -> Total"}, list{"hidden.Stats.Calls: changed"}},
	"moves":              {list{"M/hidden -> M/internal/x", "hidden/ -> internal/x/"}, nil},
	"moves and changes": {
		list{"M/hidden -> M/internal/x", "hidden/ -> internal/x/", "Calls -> X"},
		list{"hidden.Stats.Calls: removed"},
	},

	"listed package":   {list{"quiet/ -> internal/quiet/"}, list{"quiet: package removed"}},
	"becomes a main":   {list{"package quiet -> package main"}, list{"quiet: package removed"}},
	"plugin":           {list{"wal -> log"}, list{"wal: package removed"}},
	"unlisted package": {list{"other/ -> internal/other/"}, nil},
}

func TestOnlyChangesOfThePromiseDiffer(t *testing.T) {
	p, err := promiseOf(release.write(t))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range changes {
		t.Run(name, func(t *testing.T) {
			present, err := load(release.edited(t, c.edits...).write(t), p.paths)
			if err != nil {
				t.Fatal(err)
			}
			if got := compare(p, present); !slices.EqualFunc(got, c.want, strings.HasPrefix) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestDifferencePassesOnlyIfAllowed(t *testing.T) {
	const line = "Call core.Begin in place of core.Start."
	old, changed := release.write(t), release.edited(t, "Start -> Begin", "## 0.9 -> ## 0.10\n"+line)
	if err := run(io.Discard, old, changed.write(t), false); err == nil {
		t.Error("a difference passes without an entry")
	}
	changed[allowedFile] = "> " + line + "\ncore.Start: removed"
	if err := run(io.Discard, old, changed.write(t), false); err != nil {
		t.Error(err)
	}
}

func TestReleaseWithoutAListFails(t *testing.T) {
	if _, err := promiseOf(release.edited(t, "## Packages -> ## Paths").write(t)); err == nil {
		t.Error("got no error")
	}
}
