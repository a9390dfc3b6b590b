package advice

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ruleSources is what the source of package diagnose says about its causes.
type ruleSources struct {
	causes map[string]string   // the name of each, by its variable
	uses   map[string][]string // by function, see add; methods of one name are merged
}

func readRuleSources(t *testing.T) ruleSources {
	s := ruleSources{map[string]string{}, map[string][]string{}}
	declaration := regexp.MustCompile(`(cause\w+) += declareCause\(cause\{\s*name: +"(\w+)"`)
	paths, err := filepath.Glob("../../../../transport/api/diagnose/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range declaration.FindAllStringSubmatch(string(text), -1) {
			s.causes[found[1]] = found[2]
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				s.add(f)
			}
		}
	}
	return s
}

// add notes what a function calls, the causes that it passes, and the types of its literals.
func (s ruleSources) add(f *ast.FuncDecl) {
	for n := range ast.Preorder(f.Body) {
		var used []ast.Expr
		switch n := n.(type) {
		case *ast.CompositeLit:
			used = []ast.Expr{n.Type}
		case *ast.CallExpr:
			used = append([]ast.Expr{n.Fun}, n.Args...)
			if method, ok := n.Fun.(*ast.SelectorExpr); ok {
				used[0] = method.Sel
			}
		}
		for i, e := range used {
			if id, ok := e.(*ast.Ident); ok && (i == 0 || isCause(id.Name)) {
				s.uses[f.Name.Name] = append(s.uses[f.Name.Name], id.Name)
			}
		}
	}
}

func isCause(name string) bool { return strings.HasPrefix(name, "cause") }

// makesLoss reports whether a function makes a Loss, or calls one that does. It does not follow a
// call of a function that makes a finding of its own.
func (s ruleSources) makesLoss(function string, seen map[string]bool) bool {
	seen[function] = true
	return slices.ContainsFunc(s.uses[function], func(name string) bool {
		return name == "Loss" || name == "adviseLoss" ||
			!seen[name] && !slices.ContainsFunc(s.uses[name], isCause) && s.makesLoss(name, seen)
	})
}

// losingCauses returns the causes whose advice may give up data.
func (s ruleSources) losingCauses() []string {
	found := map[string]bool{"damaged": true} // its rule is in cli/internal/cmd/cluster/why
	for function, names := range s.uses {
		for _, name := range names {
			if cause := s.causes[name]; cause != "" && s.makesLoss(function, map[string]bool{}) {
				found[cause] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func TestAdviceThatGivesUpDataIsNeverExcused(t *testing.T) {
	causes := readRuleSources(t).losingCauses()
	t.Logf("the advice of these may give up data: %s", strings.Join(causes, " "))
	for _, known := range []string{"no_room", "set_back", "down", "forming", "files_damaged"} {
		if !slices.Contains(causes, known) {
			t.Errorf("got the causes %q, want %s among them", causes, known)
		}
	}
	for _, cause := range causes {
		if hasReason(cause) {
			t.Errorf("the advice of %s may give up data, so a test must follow it", cause)
		}
	}
}
