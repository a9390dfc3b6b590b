package rowtype_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

const classes = `
---@class Base
---@field id integer
---@field note? string
---@class Child: Base
---@field note string
---@field kids? Child[]
---@class Open: Base
---@field [string] boolean
---@class Wider: Open
---@field size number
---@alias Event { kind: "a", at: tidelock.Time }|{ kind: "b", tags: string[] }
`

func compiled(t testing.TB, declarations, text string) *rowtype.Type {
	names := comments.Declare([]bundle.File{{Text: []byte(declarations)}}).Names
	declared, rest, err := names.Parse(text)
	if err != nil || rest != "" {
		t.Fatalf("%s: %v, %q", text, err, rest)
	}
	typ, err := new(rowtype.Compiler).Compile(declared)
	if err != nil {
		t.Fatal(err)
	}
	return typ
}

func encoded(t testing.TB, text string) []byte {
	list, err := jsonvalue.Exact(0).Arguments(nil, []byte("["+text+"]"))
	if err != nil {
		t.Fatal(err)
	}
	return list[1:]
}

func verdict(typ *rowtype.Type, data []byte) (steps int, problem string) {
	r := value.NewReader(data)
	steps, misfit := typ.Check(&r, 1000)
	if misfit != nil {
		return steps, misfit.Of("v")
	} else if r.More() {
		return steps, "a part is left unread"
	}
	return steps, ""
}

// TestVerdictsAndPrices holds what version 11 of the language has fixed.
func TestVerdictsAndPrices(t *testing.T) {
	for _, c := range []struct {
		declared, value string
		steps           int
		problem         string
	}{
		{"any", `{"a":[1,2,3,4,5,6,7,8,9,10,11,12,13,14]}`, 2, ""},
		{"integer", "1.5", 29, "v must be integer, got 1.5"},
		{"number", "1", 1, ""},
		{"true|3|'a'", "3", 1, ""},
		{"true|3|'a'", "false", 32, `v must be true|3|"a", got false`},
		{"'a'", `"ä\n"`, 25, `v must be "a", got "\u00e4\n"`},
		{"Base", `{"id":1,"note":null}`, 3, ""},
		{"Base", `{"id":null}`, 51, "v.id must be integer, got null"},
		{"Base", `{"id":1,"x":null}`, 24, `v must not have the key "x"`},
		{"Base", `[1]`, 26, "v must be Base, got a list"},
		{"Base", `[]`, 24, `v must have the key "id"`},
		{"Child", `{"id":1}`, 27, `v must have the key "note"`},
		{"Child", `{"id":1,"kids":[{"id":"2"}],"note":""}`, 97, `v.kids[1].id must be integer, got "2"`},
		{"Open", `{"id":1,"x":true}`, 4, ""},
		{"Open", `{"id":1,"x y":1}`, 55, `v["x y"] must be boolean, got 1`},
		{"Wider", `{"size":1,"x":true}`, 31, `v must have the key "id"`},
		{"Event", `{"kind":"b","tags":["x"]}`, 6, ""},
		{"Event", `{"kind":"b","tags":[1]}`, 78, "v.tags[1] must be string, got 1"},
		{"{ a?: string }", "[]", 1, ""},
		{"string[]", "{}", 1, ""},
		{"string[]", `{"a":"x"}`, 30, "v must be string[], got a table"},
		{"string[]", `["x",null]`, 52, "v[2] must be string, got null"},
		{"table<integer, string>", `["x"]`, 3, ""},
		{"table<string, string>", `["x"]`, 24, "v must not have the key 1"},
		{"[integer, string?]", "[1]", 3, ""},
		{"[integer, string]", "[1]", 26, "v must have the key 2"},
		{"[integer]", "[1,2]", 24, "v must not have the key 2"},
		{"tidelock.Page<integer, Base>", `{"cursor":"c","rows":[[1,{"id":1}]]}`, 7, ""},
	} {
		steps, problem := verdict(compiled(t, classes, c.declared), encoded(t, c.value))
		if steps != c.steps || problem != c.problem {
			t.Errorf("%s, %s: got %d steps and %q, want %d and %q", c.declared, c.value, steps, problem,
				c.steps, c.problem)
		}
	}
}

func TestNaNIsNoNumber(t *testing.T) {
	for declared, fits := range map[string]bool{"number": false, "any": true} {
		_, problem := verdict(compiled(t, "", declared), value.AppendNumber(nil, math.NaN()))
		if fits != (problem == "") {
			t.Errorf("%s: got %q", declared, problem)
		}
	}
}

func TestEveryFieldOfALargeClassIsRequired(t *testing.T) {
	declarations, members := "---@class Large\n", []string{}
	for i := range 130 {
		declarations += fmt.Sprintf("---@field f%d integer\n", i)
		members = append(members, fmt.Sprintf(`"f%d":1`, i))
	}
	typ := compiled(t, declarations, "Large")
	for i := range len(members) + 1 {
		kept, want := members, ""
		if i < len(members) {
			kept, want = append(members[:i:i], members[i+1:]...), fmt.Sprintf(`v must have the key "f%d"`, i)
		}
		if _, got := verdict(typ, encoded(t, "{"+strings.Join(kept, ",")+"}")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTypesThatAreTooLargeAreRefused(t *testing.T) {
	declarations := "---@alias Many 0" + strings.Repeat("|1", 1000) + "\n---@class Row\n"
	for i := range 300 {
		declarations += fmt.Sprintf("---@field f%d Many?\n", i)
	}
	names := comments.Declare([]bundle.File{{Text: []byte(declarations)}}).Names
	if _, err := new(rowtype.Compiler).Compile(names.OrAny("Row")); err == nil {
		t.Error("got no error")
	}
}

// FuzzCheck compares Check with package valuetype, for types that both can look into.
func FuzzCheck(f *testing.F) {
	var types []*rowtype.Type
	for _, text := range []string{
		"{ a: integer, b?: string[] }", "table<string, { c: boolean }|string>", "(integer|'x')[][]",
	} {
		types = append(types, compiled(f, "", text))
	}
	for _, text := range []string{`{"a":1,"b":["x"]}`, `{"k":{"c":true},"l":"m"}`, `[[1,"x"],[]]`} {
		f.Add(encoded(f, text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, typ := range types {
			r := value.NewReader(data)
			_, misfit := typ.Check(&r, 1<<20)
			if value.Check(data) == nil && (misfit == nil) != typ.Declared.Accepts(data) {
				t.Errorf("%s: got %v", typ.Declared, misfit)
			}
		}
	})
}
