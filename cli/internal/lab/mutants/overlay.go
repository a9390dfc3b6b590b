package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// overlay holds the text that the compiler reads in place of files, by absolute path.
type overlay map[string]string

const (
	// switchVariable is the environment variable with the name of the selected mutant.
	switchVariable = "SELECTED_MUTANT"
	// switchFile is added to each package with a mutant. Its name sorts first, so its variable is
	// initialized before all others of the package.
	switchFile = "0mutant.go"
	switchText = "package %s\n\nimport \"os\"\n\nvar selectedMutant = os.Getenv(%q)\n"
)

// sources returns the changed text of the mutant's files.
func (m *Mutant) sources() (overlay, error) {
	changed := overlay{}
	for piece := m; piece != nil; piece = piece.With {
		source, err := os.ReadFile(piece.File)
		if err != nil {
			return nil, err
		}
		path, err := filepath.Abs(piece.File)
		if err != nil {
			return nil, err
		}
		if strings.Count(string(source), piece.Old) != 1 || changed[path] != "" {
			return nil, errStale
		}
		changed[path] = strings.Replace(string(source), piece.Old, piece.New, 1)
	}
	return changed, nil
}

// write writes the files and their list for the compiler, and returns the path of the list.
func (o overlay) write(dir string) (string, error) {
	written := map[string]string{}
	for path, text := range o {
		written[path] = filepath.Join(dir, fmt.Sprintf("overlay%d.go", len(written)))
		if err := os.WriteFile(written[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": written})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}

// switchOverlay returns one overlay with all mutants that change only the bodies of functions, and
// their names. Each such function gets a mutated copy, which it calls if the mutant is selected:
//
//	func f(a int) int { if selectedMutant == "NAME" { return f_1a2b3c4d(a) };
//
// The lines of the original code keep their numbers.
func switchOverlay(mutants []Mutant) (o overlay, switched map[string]bool) {
	o, switched = overlay{}, map[string]bool{}
	var all []variant
	for _, m := range mutants {
		if variants, ok := m.variants(); ok {
			all, switched[m.Name] = append(all, variants...), true
		}
	}
	// An insertion moves the text after it, so the last one comes first.
	slices.SortStableFunc(all, func(a, b variant) int { return b.offset - a.offset })
	for _, v := range all {
		path := v.original.path
		text := cmp.Or(o[path], v.original.text)
		o[path] = text[:v.offset] + v.dispatch + text[v.offset:] + v.function
		o[filepath.Join(filepath.Dir(path), switchFile)] =
			fmt.Sprintf(switchText, v.original.syntax.Name.Name, switchVariable)
	}
	return o, switched
}

// variant is the mutated copy of a function.
type variant struct {
	original *sourceFile
	offset   int    // of the start of the body, in the original
	dispatch string // the statement to insert there
	function string // the copy
}

// variants returns a copy of each function that the mutant changes. It returns false if the mutant
// changes anything else, or does not apply; the mutant's own build then reports any error.
func (m *Mutant) variants() (all []variant, ok bool) {
	changed, err := m.sources()
	if err != nil {
		return nil, false
	}
	for path, text := range changed {
		source, err := os.ReadFile(path)
		before, after := parse(path, string(source)), parse(path, text)
		if err != nil || before == nil || after == nil ||
			len(before.syntax.Decls) != len(after.syntax.Decls) {
			return nil, false
		}
		for i, a := range before.syntax.Decls {
			b := after.syntax.Decls[i]
			if before.quote(a.Pos(), a.End()) == after.quote(b.Pos(), b.End()) {
				continue
			}
			f, g := switchable(a), switchable(b)
			if f == nil || g == nil ||
				before.quote(f.Pos(), f.Body.Pos()) != after.quote(g.Pos(), g.Body.Pos()) {
				return nil, false
			}
			all = append(all, before.variant(m.Name, f, after.quote(g.Body.Pos(), g.End())))
		}
	}
	return all, len(all) > 0
}

// switchable returns the declaration if it is a function that behaves the same when another
// function calls it on its behalf. One that calls recover does not.
func switchable(d ast.Decl) *ast.FuncDecl {
	f, ok := d.(*ast.FuncDecl)
	if !ok || f.Body == nil {
		return nil
	}
	recovers := false
	ast.Inspect(f.Body, func(n ast.Node) bool {
		if name, ok := n.(*ast.Ident); ok && name.Name == "recover" {
			recovers = true
		}
		_, isLiteral := n.(*ast.FuncLit)
		return !isLiteral
	})
	if recovers {
		return nil
	}
	return f
}

// sourceFile is a parsed file.
type sourceFile struct {
	path, text string
	syntax     *ast.File
}

// parse returns nil if the text is not valid Go.
func parse(path, text string) *sourceFile {
	syntax, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	return &sourceFile{path, text, syntax}
}

func (s *sourceFile) offset(p token.Pos) int { return int(p - s.syntax.FileStart) }

func (s *sourceFile) quote(lo, hi token.Pos) string { return s.text[s.offset(lo):s.offset(hi)] }

// variant returns a copy of f with another body. A line directive names the mutant in compile
// errors and stack traces.
func (s *sourceFile) variant(mutant string, f *ast.FuncDecl, body string) variant {
	name := fmt.Sprintf("%s_%08x", f.Name.Name, crc32.ChecksumIEEE([]byte(mutant)))
	call := name
	if f.Recv != nil {
		call = s.arguments(f.Recv) + "." + call
	}
	if f.Type.TypeParams != nil {
		call += "[" + s.arguments(f.Type.TypeParams) + "]"
	}
	call += "(" + s.arguments(f.Type.Params) + ")"
	statement := "return " + call
	if f.Type.Results == nil {
		statement = call + "; return"
	}
	line := 1 + strings.Count(s.text[:s.offset(f.Pos())], "\n")
	return variant{
		original: s, offset: s.offset(f.Body.Lbrace) + 1,
		dispatch: fmt.Sprintf(" if selectedMutant == %q { %s };", mutant, statement),
		function: fmt.Sprintf("\n//line %s (%s):%d\n", filepath.Base(s.path), mutant, line) +
			s.quote(f.Pos(), f.Name.Pos()) + name + s.quote(f.Name.End(), f.Body.Pos()) + body + "\n",
	}
}

// arguments returns the expressions that pass parameters on. One without a name gets a zero value.
func (s *sourceFile) arguments(parameters *ast.FieldList) string {
	var list []string
	for _, p := range parameters.List {
		zero, dots := "(*new("+s.quote(p.Type.Pos(), p.Type.End())+"))", ""
		if _, isVariadic := p.Type.(*ast.Ellipsis); isVariadic {
			zero, dots = "nil", "..."
		}
		for i := range max(len(p.Names), 1) {
			if p.Names == nil || p.Names[i].Name == "_" {
				list = append(list, zero+dots)
			} else {
				list = append(list, p.Names[i].Name+dots)
			}
		}
	}
	return strings.Join(list, ", ")
}
