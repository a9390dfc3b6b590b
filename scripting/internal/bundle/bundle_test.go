package bundle

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

const golden = "-- tidelock bundle 1\n" +
	"-- main 33\nlocal b = require 'b' return {b}\n\n" +
	"-- module a/x 8\nreturn 1\n" +
	"-- module b 21\nreturn require\"a/x\"+1\n"

func goldenFiles() []File {
	return []File{
		{"", []byte("local b = require 'b' return {b}\n")},
		{"b", []byte("return require\"a/x\"+1")}, {"a/x", []byte("return 1")},
	}
}

func TestBundleHasOneForm(t *testing.T) {
	if got := string(Bundle(goldenFiles())); got != golden {
		t.Errorf("got  %q\nwant %q", got, golden)
	}
	files, err := Unbundle([]byte(golden))
	want := goldenFiles()
	want[1], want[2] = want[2], want[1]
	if err != nil || !reflect.DeepEqual(files, want) {
		t.Errorf("got %q, %v\nwant %q", files, err, want)
	}
	alone := []byte("return 1")
	if files, err := Unbundle(alone); err != nil || len(files) != 1 ||
		!bytes.Equal(Bundle(files), alone) {
		t.Errorf("a script without modules: got %q, %v", files, err)
	}
}

func TestDamagedBundlesAreRefused(t *testing.T) {
	for what, change := range map[string][2]string{
		"only a head":     {golden[len(Magic):], ""},
		"no main":         {"-- main 33\nlocal b = require 'b' return {b}\n\n", ""},
		"two mains":       {"-- module a/x 8", "-- main 8"},
		"wrong order":     {"-- module a/x 8", "-- module c/x 8"},
		"same name":       {"-- module a/x 8", "-- module b 8"},
		"leads out":       {"-- module a/x 8", "-- module ../x 8"},
		"cut":             {"+1\n", "+"},
		"bytes behind":    {"+1\n", "+1\nx"},
		"no number":       {"a/x 8", "a/x eight"},
		"less than none":  {"a/x 8", "a/x -8"},
		"a leading zero":  {"a/x 8", "a/x 08"},
		"a plus":          {"a/x 8", "a/x +8"},
		"a short length":  {"a/x 8", "a/x 7"},
		"a long length":   {"a/x 8", "a/x 800000000"},
		"no line feed":    {"return 1\n", "return 1;"},
		"another keyword": {"-- module b", "-- modula b"},
	} {
		damaged := strings.Replace(golden, change[0], change[1], 1)
		if damaged == golden {
			t.Fatalf("%s: nothing is damaged", what)
		}
		if _, err := Unbundle([]byte(damaged)); err == nil ||
			!strings.HasPrefix(err.Error(), "the bundle ") {
			t.Errorf("%s: got error %v", what, err)
		}
	}
}

// FuzzUnbundle: whatever can be read is what Bundle writes.
func FuzzUnbundle(f *testing.F) {
	f.Add([]byte(golden))
	f.Add([]byte("return 1"))
	f.Add([]byte(Magic))
	f.Add([]byte(strings.Replace(golden, "a/x 8", "a/x 9", 1)))
	f.Fuzz(func(t *testing.T, text []byte) {
		files, err := Unbundle(text)
		if err == nil && !bytes.Equal(Bundle(files), text) {
			t.Errorf("%q is not canonical", text)
		}
	})
}

func TestModuleNamesStayBelowTheScript(t *testing.T) {
	for name, want := range map[string]bool{
		"a": true, "a_1/b2": true, strings.Repeat("a", MaxModuleName): true, "": false, "a.b": false,
		"..": false, "a/../b": false, "/a": false, "a/": false, "a//b": false, "A": false, "a b": false,
		"ä": false, "a\\b": false, strings.Repeat("a", MaxModuleName+1): false,
	} {
		if IsModule(name) != want {
			t.Errorf("%q: got %t, want %t", name, !want, want)
		}
	}
}
