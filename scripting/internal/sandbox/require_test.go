package sandbox

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
)

func file(module, text string) bundle.File {
	return bundle.File{Module: module, Text: []byte(text)}
}

func TestCompileRefusesADamagedBundle(t *testing.T) {
	_, err := Compile("x.lua", []byte(bundle.Magic))
	if want := "x.lua: the bundle is not in its canonical form"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestRefusals names everything that is wrong with a bundle at once, each where it is.
func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		what  string
		files []bundle.File
		want  string
	}{
		{"missing", []bundle.File{file("", "\nrequire 'b'"), file("b", "\n\nrequire 'c'")},
			"b.lua:3: there is no module 'c'; it would be the file c.lua beside the script"},
		{"circle", []bundle.File{file("", "require 'a'"), file("a", "require 'b'"),
			file("b", "\nrequire 'c'"), file("c", "require 'b' require 'd'"), file("d", "")},
			"c.lua:1: modules require each other in a circle: b -> c -> b"},
		{"itself", []bundle.File{file("", "require 'a'"), file("a", "require 'a'")},
			"a.lua:1: modules require each other in a circle: a -> a"},
		{"unused", []bundle.File{file("", ""), file("a", "")},
			"x.lua: nothing requires the module 'a' of the bundle"},
		{"all files", []bundle.File{file("", "require 'a' local function f() g = 1 end\nreturn os"),
			file("a", "return valeu, io")},
			"x.lua:2: os is not available: " + adviceOS + "\n" +
				"x.lua:1: assignment to the global variable 'g' in a function; use 'local', or " +
				"state.map for what must last\n" +
				"a.lua:1: undefined variable 'valeu'; define it with 'local' before its use\n" +
				"a.lua:1: io is not available: " + adviceFiles},
		{"a file that does not parse hides only what it may define",
			[]bundle.File{file("", "require 'a' return defined_in_a, os"), file("a", "=")},
			"a.lua:1: syntax error near '='\nx.lua:1: os is not available: " + adviceOS},
	} {
		_, err := Compile("x.lua", bundle.Bundle(c.files))
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: got  %v\nwant %s", c.what, err, c.want)
		}
		var first *bundle.ScriptError
		if problems := bundle.Problems(err); !errors.As(err, &first) || first != problems[0] {
			t.Errorf("%s: errors.As finds %v", c.what, first)
		}
	}
}

func TestRequireRunsAModuleOnce(t *testing.T) {
	program, err := Compile("x.lua", bundle.Bundle([]bundle.File{
		file("", "times = 0 local a, b = require 'a', require('a') require 'none'\n"+
			"return function() return times, a == b, a.n, require 'none' end"),
		file("a", "times = times + 1 return {n = 7}"), file("none", "times = times + 1"),
	}))
	if err != nil {
		t.Fatal(err)
	}
	v := New()
	f, err := v.Load(program)
	if err != nil {
		t.Fatal(err)
	}
	v.L.Push(f)
	_, problem := v.Run(0)
	if problem == nil || !strings.Contains(problem.Text(), "require may be used only while the "+
		"script loads") || !strings.HasPrefix(problem.Text(), "x.lua:2:") {
		t.Errorf("require after the load: got %v", problem)
	}
	if got := v.globals.RawGetString("times").String(); got != "2" {
		t.Errorf("modules ran %s times", got)
	}
}
