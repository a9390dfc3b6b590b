package lua

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fewer are low limits, so that each program of a fuzz test ends soon.
var fewer = Limits{Steps: 100_000, Bytes: 4 << 20}

// outcome runs a program and returns everything that is observable from outside. It fails the test
// if the interpreter itself fails.
func outcome(t *testing.T, p *Program) string {
	t.Helper()
	return outcomeIn(t, newest, p)
}

func outcomeIn(t *testing.T, version uint32, p *Program) string {
	t.Helper()
	vm := RulesOf(version).New(fewer)
	vm.Seed(1, true)
	result, err := vm.Load(p)
	var raised *Error
	if errors.As(err, &raised) && raised.Internal != nil {
		t.Fatal(raised.Internal)
	}
	text, _ := toText(result)
	return fmt.Sprint(result.TypeName(), text, err, vm.Used())
}

// FuzzCompile checks that any text is either refused with a file and a line, or is a program that
// ends, twice with the same outcome.
func FuzzCompile(f *testing.F) {
	files, err := filepath.Glob("testdata/*.lua")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		for _, part := range strings.Split(string(text), "\n----\n") {
			f.Add([]byte(part))
		}
	}
	f.Add([]byte(compose(1)))
	f.Fuzz(func(t *testing.T, text []byte) {
		p, err := Compile(File{Name: "fuzz.lua", Text: text})
		if refused := (*SyntaxError)(nil); err != nil {
			if !errors.As(err, &refused) {
				t.Fatalf("%T: %v", err, err)
			}
			return
		}
		if first, second := outcome(t, p), outcome(t, p); first != second {
			t.Fatalf("%s, then %s", first, second)
		}
	})
}

// FuzzLibraries calls every function with a string parameter with arbitrary strings and numbers.
func FuzzLibraries(f *testing.F) {
	for _, s := range [][3]string{
		{"key = value", "(%w+) = (%w+)", "%2 = %1"}, {"f(a(b)c)", "%b()", "%0"},
		{"%5.2f|%-8s|%q", "%f[%w]%w+", "a"}, {"a,b,,c", "[^,]*", "1e3"}, {"0x1F", "^%s*(.-)%s*$", "-"},
	} {
		f.Add(s[0], s[1], s[2], 2.0)
	}
	p, err := Compile(File{Name: "fuzz.lua", Text: []byte(`
		local s, p, r, n = ...
		for _, library in ipairs{string, table, math, bit} do
			for name, f in pairs(library) do
				if type(f) == 'function' then
					pcall(f, s, p, r, n) pcall(f, s, n, n) pcall(f, n, s) pcall(f, n, n, n)
					pcall(f, {s, p, r}, n, p) pcall(f, {n, n, s}, s, n) pcall(f, s, p, {[s] = r}, n)
					pcall(f, s, p, function(x) return x end)
				end
			end
		end
		for _, f in ipairs{tonumber, tostring, select, unpack} do pcall(f, s, n) pcall(f, n, s, p) end
		for a in s:gmatch(p) do s = s .. a end
		return s`)})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, s, pattern, replacement string, n float64) {
		ends := [2]string{}
		for i := range ends {
			vm := RulesOf(newest).New(fewer)
			vm.Seed(1, true)
			vm.program, vm.loading = p, true
			vm.globals = make([]Value, len(p.globals))
			for i, name := range p.globals {
				vm.globals[i] = vm.libraries[name]
			}
			result, err := vm.Call(fromClosure(&closure{proto: p.main}), String(s), String(pattern),
				String(replacement), Number(n))
			if raised := (*Error)(nil); errors.As(err, &raised) && raised.Internal != nil {
				t.Fatal(raised.Internal)
			}
			text, _ := toText(result)
			ends[i] = fmt.Sprint(text, err, vm.Used())
		}
		if ends[0] != ends[1] {
			t.Fatalf("%q", ends)
		}
	})
}
