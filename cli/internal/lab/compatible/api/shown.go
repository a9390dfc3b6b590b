package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	listPage     = "docs/plugins/embedding.md" // lists the packages for users
	standardFile = "plugins/standard/standard.go"
)

var (
	lastCell  = regexp.MustCompile(`(?m)[^|\n]*\|$`)
	quoted    = regexp.MustCompile("`([^`]+)`")
	qualified = regexp.MustCompile(`\b([a-z]\w*)\.([A-Z]\w*)`) // core.Store
	bare      = regexp.MustCompile("`[*&]?([A-Z]\\w*)")        // `ErrClosed`
)

// shown is what a release shows to its users. It comes from text and syntax alone: the manual has
// fragments of programs, and each field or method that they use is reached from some name.
type shown struct {
	listed  []string            // the packages for users
	plugins []string            // the packages that a program may import for their side effects
	names   map[string][]string // by package; some are only words that look like its names

	files fs.FS
	err   error
}

func shownBy(release fs.FS) (*shown, error) {
	s := &shown{names: map[string][]string{}, files: release}
	s.readList()
	for _, imported := range importsOf(s.parse(standardFile)) {
		s.plugins = append(s.plugins, imported...)
	}
	err := fs.WalkDir(release, ".", func(file string, _ fs.DirEntry, err error) error {
		switch dir := path.Dir(file); {
		case isPageForUsers(file):
			s.addPage(s.read(file))
		case strings.HasPrefix(dir, "examples/") && path.Ext(file) == ".go":
			syntax := s.parse(file)
			s.addCode(syntax, importsOf(syntax))
		case slices.Contains(s.listed, dir) && strings.HasSuffix(file, "_test.go"):
			s.addExamples(dir, s.parse(file))
		}
		return err
	})
	return s, errors.Join(s.err, err)
}

func isPageForUsers(file string) bool {
	if file == "docs/CHANGELOG.md" || strings.HasPrefix(file, "docs/contribute/") {
		return false
	}
	top, _, _ := strings.Cut(file, "/")
	return path.Ext(file) == ".md" && (top == "README.md" || top == "docs" || top == "examples")
}

// readList reads the last column of the tables in the section Packages.
func (s *shown) readList() {
	_, section, _ := strings.Cut(s.read(listPage), "\n## Packages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	cells := strings.Join(lastCell.FindAllString(section, -1), "")
	for _, found := range quoted.FindAllStringSubmatch(cells, -1) {
		s.listed = append(s.listed, found[1])
	}
	if s.listed == nil {
		s.err = errors.Join(s.err, fmt.Errorf("%s lists no packages", listPage))
	}
}

// addPage adds the names of listed packages. A name in backquotes needs no package before it, if
// the page has another name of that package.
func (s *shown) addPage(page string) {
	names := map[string][]string{} // by the name of the package
	for _, found := range qualified.FindAllStringSubmatch(page, -1) {
		names[found[1]] = append(names[found[1]], found[2])
	}
	for _, found := range bare.FindAllStringSubmatch(page, -1) {
		for name := range names {
			names[name] = append(names[name], found[1])
		}
	}
	for _, listed := range s.listed {
		s.names[listed] = append(s.names[listed], names[path.Base(listed)]...)
	}
}

// addExamples adds what the Examples of a file use, with the declarations that they need.
func (s *shown) addExamples(dir string, file *ast.File) {
	imports := importsOf(file)
	if !strings.HasSuffix(file.Name.Name, "_test") {
		imports[""] = []string{dir}
	}
	for _, example := range doc.Examples(file) {
		s.addCode(example.Code, imports)
		if example.Play != nil {
			s.addCode(example.Play, imports)
		}
	}
}

// addCode adds the names that code takes from its imports.
func (s *shown) addCode(code ast.Node, imports map[string][]string) {
	add := func(qualifier, name string) {
		for _, imported := range imports[qualifier] {
			s.names[imported] = append(s.names[imported], name)
		}
	}
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			add("", n.Name)
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				add(x.Name, n.Sel.Name)
				return false
			}
		}
		return true
	})
}

// importsOf returns the public packages of the module that a file imports, by their name in it.
func importsOf(file *ast.File) map[string][]string {
	imports := map[string][]string{}
	for _, spec := range file.Imports {
		imported, isOwn := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), prefix)
		if !isOwn || slices.Contains(strings.Split(imported, "/"), "internal") {
			continue
		}
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = append(imports[name], imported)
	}
	return imports
}

func (s *shown) read(file string) string {
	text, err := fs.ReadFile(s.files, file)
	s.err = errors.Join(s.err, err)
	return string(text)
}

func (s *shown) parse(file string) *ast.File {
	syntax, err := parser.ParseFile(token.NewFileSet(), file, s.read(file), parser.ParseComments)
	s.err = errors.Join(s.err, err)
	return syntax
}
