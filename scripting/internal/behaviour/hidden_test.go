package behaviour

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// schema has the kind of each declared collection: "map", "value", or the name of its owner.
type schema map[string]string

func drawSchema(r *rand.Rand) schema {
	s := schema{}
	for _, name := range []string{"a", "b"} {
		s[name] = []string{"", "", "map", "map", "map", "value"}[r.IntN(6)]
	}
	if kind := []string{"map", "a", "a", "b"}[r.IntN(4)]; kind == "map" || s[kind] == "map" {
		s["c"] = []string{"", kind, kind}[r.IntN(3)]
	}
	maps.DeleteFunc(s, func(_, kind string) bool { return kind == "" })
	return s
}

// source returns a script with the command put_NAME(key, value) and the query get_NAME(key) for
// each collection. The key of an inner map is that of its owner.
func (s schema) source(version int) Source {
	var declared, commands, queries string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		declare, put, get := `state.map("NAME")`, `NAME:set(k, v)`, `NAME:get(k)`
		switch kind := s[name]; kind {
		case "map":
		case "value":
			declare, put, get = `state.value("NAME")`, `NAME:set(v)`, `NAME:get()`
		default:
			declare = `state.map("NAME", {of = ` + kind + `})`
			put, get = `NAME:of(k):set(1, v)`, kind+`:get(k) and NAME:of(k):get(1)`
		}
		fill := strings.NewReplacer("NAME", name).Replace
		declared += fill("local NAME = " + declare + "\n")
		commands += fill("put_NAME = function(k, v) " + put + " end,\n")
		queries += fill("get_NAME = function(k) return " + get + " or 0 end,\n")
	}
	return Source{Name: "m.lua", Text: fmt.Appendf(nil, `%s return {name = "m", version = %d,
		commands = {nothing = function() end, %s}, queries = {%s}}`,
		declared, version, commands, queries)}
}

// cell is the place of one written number.
type cell struct{ name, kind, key string }

func (s schema) cell(name, key string) cell {
	if s[name] == "value" {
		key = ""
	}
	return cell{name, s[name], key}
}

// schemaWorld pushes and rolls back random schemas between writes. Its rule: a declared collection
// has exactly what was written to a collection of that name and kind.
type schemaWorld struct {
	*living
	r       *rand.Rand
	schemas []schema // by version
	cells   map[cell]int
}

func (w *schemaWorld) running() schema { return w.schemas[scriptOf(w).Version] }

// write sets or deletes a cell. The rows of an inner map go with their owner.
func (w *schemaWorld) write(n int) {
	s, name, key := w.running(), string(rune('a'+w.r.IntN(3))), string(rune('x'+w.r.IntN(2)))
	owner, isInner := s[name], len(s[name]) == 1
	switch {
	case s[name] == "", isInner && w.cells[s.cell(owner, key)] == 0:
	case w.r.IntN(3) > 0:
		w.call("put_"+name, key, n)
		w.cells[s.cell(name, key)] = n
	default:
		w.call("put_"+name, key)
		delete(w.cells, s.cell(name, key))
		delete(w.cells, cell{"c", name, key})
	}
}

// violation reads all cells, and describes the first that is wrong.
func (w *schemaWorld) violation() string {
	s := w.running()
	for _, name := range slices.Sorted(maps.Keys(s)) {
		for _, key := range []string{"", "x", "y"} {
			c := s.cell(name, key)
			if got := w.ask("get_"+name, key); got != fmt.Sprint(w.cells[c]) {
				return fmt.Sprintf("%v is %s, want %d", c, got, w.cells[c])
			}
		}
	}
	return ""
}

// runSchemas returns the first violation under a seed, and the number of changes of the script.
func runSchemas(t *testing.T, language uint32, seed uint64) (violation string, changes int) {
	r := rand.New(rand.NewPCG(seed, 0))
	w := &schemaWorld{r: r, schemas: []schema{nil, drawSchema(r)}, cells: map[cell]int{}}
	w.living = &living{Machine: machineIn(t, w.schemas[1].source(1), language), t: t}
	for n := 1; n <= 100 && violation == ""; n++ {
		before := scriptOf(w)
		switch r.IntN(6) {
		case 0, 1:
			s := drawSchema(r)
			w.do(pushOver(t, w.Machine, s.source(len(w.schemas))))
			w.schemas = append(w.schemas, s)
		case 2:
			w.do(rollbackOf(t, w.Machine))
		default:
			w.write(n)
		}
		if scriptOf(w) != before {
			changes++
		}
		violation = w.violation()
	}
	return violation, changes
}

func TestChecksHiddenFromVersion8On(t *testing.T) {
	const seeds = 100
	changes, old := 0, ""
	for seed := range uint64(seeds) {
		violation, n := runSchemas(t, 8, seed)
		changes += n
		if violation != "" {
			t.Errorf("seed %d: %s", seed, violation)
		}
		if old == "" {
			old, _ = runSchemas(t, 7, seed)
		}
	}
	if changes < 10*seeds || old == "" {
		t.Errorf("got %d changes of the script, and in version 7 the violation %q", changes, old)
	}
}

func TestHiddenCollectionsKeepTheirKindAndOwner(t *testing.T) {
	const (
		otherKind  = "refused: 'a' is a map in one version and a value in the other; give it another name"
		stillOwned = "refused: rows of 'a' have rows in 'c'; declare that as before, " +
			"or delete those rows first"
	)
	for _, c := range []struct {
		first, third schema
		want         string
	}{
		{schema{"a": "value"}, schema{"a": "map"}, otherKind},
		{schema{"a": "map"}, schema{"a": "value"}, otherKind},
		{schema{"a": "map", "c": "a"}, schema{"a": "map"}, stillOwned},
		{schema{"a": "map", "c": "a"}, schema{"a": "map", "c": "a"}, "{"},
		{schema{"a": "value"}, schema{"a": "value"}, "{"},
	} {
		l := &living{Machine: machineIn(t, c.first.source(1), 8), t: t}
		l.call("put_a", "x", 1)
		l.call("put_c", "x", 2)
		l.want(pushOver(t, l.Machine, schema{}.source(2)), "{")
		l.want(pushOver(t, l.Machine, c.third.source(3)), c.want)
	}
}
