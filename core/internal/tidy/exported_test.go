package tidy

import (
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "record the present exported names as released")

const (
	releasedFile = "testdata/released.txt"
	exportedFile = "testdata/exported.txt"
)

// TestSurfaceIsClosed checks that the packages that are not meant for users export only what has
// been released, and what exportedFile lists with a reason.
func TestSurfaceIsClosed(t *testing.T) {
	packages, err := module()
	if err != nil {
		t.Fatal(err)
	}
	names := ExportedBy(packages, unlistedPackages(t))
	if *rewrite {
		replaceList(t, releasedFile, names.String())
		replaceList(t, exportedFile, "")
	}
	released, listed := readNames(t, releasedFile), readNames(t, exportedFile)
	if added := names.Without(released, listed); len(added) > 0 {
		t.Errorf("new exported names in packages that are not meant for users; make them private or "+
			"internal, or list them with a reason in core/internal/tidy/%s:\n%s", exportedFile, added)
	}
	if stale := listed.Without(names.Without(released)); len(stale) > 0 {
		t.Errorf("%s lists names that are gone or released:\n%s", exportedFile, stale)
	}
}

func readList(t *testing.T, path string) string {
	t.Helper()
	list, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(list)
}

func readNames(t *testing.T, path string) Names {
	t.Helper()
	names, err := ParseNames(readList(t, path))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return names
}

// replaceList replaces what follows the first comment of a file.
func replaceList(t *testing.T, path, list string) {
	t.Helper()
	var head strings.Builder
	for line := range strings.Lines(readList(t, path)) {
		if !strings.HasPrefix(line, "#") {
			break
		}
		head.WriteString(line)
	}
	if err := os.WriteFile(path, []byte(head.String()+list), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestExportedByFindsEveryKindOfName(t *testing.T) {
	p := snippet(t, "core/x/x.go", `package x
		const A, a = 1, 2
		var B int
		func C() {}
		type D[T any] struct { E, e int; *io.Reader; hidden }
		func (*D[T]) F() {}
		func (D[T]) f() {}
		type G interface { H(); h() }
		type hidden struct { I int }
		func (hidden) J() {}`)
	if err := p.add("core/x/x_test.go", []byte("package x\nfunc K() {}")); err != nil {
		t.Fatal(err)
	}
	other := snippet(t, "core/y/y.go", "package y\nfunc L() {}")
	got := ExportedBy([]*Package{p, other}, []string{"core/x"})
	if want := "core/x: A B C D D.E D.F D.Reader G G.H\n"; got.String() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestParseNamesWantsAReason(t *testing.T) {
	got, err := ParseNames("# Why.\na/b: C C.D\na/e: F\n")
	want := []string{"a/b.C", "a/b.C.D", "a/e.F"}
	if err != nil || !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	for _, list := range []string{"a/b: C", "#\na/b: C", "# Why.\na/b: C\n\na/b: D", "# Why.\nC"} {
		if _, err := ParseNames(list); err == nil {
			t.Errorf("%q: got no error", list)
		}
	}
}
