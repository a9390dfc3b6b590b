package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// prefix begins the import paths of the module. All other paths here are relative to it.
const prefix = "github.com/tidelock-raft/tidelock/"

// module has the types of one version of the module.
type module struct {
	packages map[string]*types.Package // by path
	foreign  types.Importer
}

// listing is what go list says about a package.
type listing struct {
	ImportPath, Name, Dir, Export string
	GoFiles                       []string
}

// load returns those of the packages that the module in dir has, and what they import.
//
// It checks the declarations of the module's source, which is far cheaper than compiling it. The
// types of other modules come from the build cache.
func load(dir string, paths []string) (*module, error) {
	arguments := []string{"-e", "-deps"}
	for _, path := range paths {
		arguments = append(arguments, "./"+path)
	}
	all, err := goList(dir, arguments...)
	if err != nil {
		return nil, err
	}
	var own []listing // each after those that it imports
	var foreign []string
	for _, l := range all {
		switch {
		case len(l.GoFiles) == 0 || l.Name == "main": // no program can import it
		case strings.HasPrefix(l.ImportPath, prefix):
			own = append(own, l)
		default:
			foreign = append(foreign, l.ImportPath)
		}
	}
	fset, m := token.NewFileSet(), &module{packages: map[string]*types.Package{}}
	if m.foreign, err = compiled(fset, dir, foreign); err != nil {
		return nil, err
	}
	for _, l := range own {
		if err := m.add(fset, l); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Import implements types.Importer.
func (m *module) Import(path string) (*types.Package, error) {
	path, isOwn := strings.CutPrefix(path, prefix)
	if !isOwn {
		return m.foreign.Import(path)
	}
	if m.packages[path] == nil {
		return nil, fmt.Errorf("there is no package %s", path)
	}
	return m.packages[path], nil
}

// lookUp returns what a package declares under a name, or nil.
func (m *module) lookUp(path, name string) types.Object {
	if p := m.packages[path]; p != nil {
		return p.Scope().Lookup(name)
	}
	return nil
}

func (m *module) add(fset *token.FileSet, l listing) error {
	var files []*ast.File
	for _, name := range l.GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(l.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: m, IgnoreFuncBodies: true}
	p, err := config.Check(l.ImportPath, fset, files, nil)
	m.packages[pathOf(p)] = p
	return err
}

// compiled returns an importer of the packages, which reads the compiler's export data.
func compiled(fset *token.FileSet, dir string, paths []string) (types.Importer, error) {
	all, err := goList(dir, append([]string{"-export"}, paths...)...)
	exports := map[string]string{}
	for _, l := range all {
		exports[l.ImportPath] = l.Export
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return importer.ForCompiler(fset, "gc", open), err
}

func goList(dir string, arguments ...string) (all []listing, err error) {
	var stderr strings.Builder
	command := exec.Command("go", "list", "-json=ImportPath,Name,Dir,Export,GoFiles")
	command.Args, command.Dir, command.Stderr = append(command.Args, arguments...), dir, &stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &stderr)
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var l listing
		if err := decoder.Decode(&l); err != nil {
			return nil, fmt.Errorf("read go list: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}

func pathOf(p *types.Package) string { return strings.TrimPrefix(p.Path(), prefix) }

func nameOf(o types.Object) string { return pathOf(o.Pkg()) + "." + o.Name() }

// isOwn reports whether the module declares the object.
func isOwn(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), prefix)
}
