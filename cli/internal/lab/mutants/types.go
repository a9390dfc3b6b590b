package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// typeChecker finds the compile errors of mutants with go/types, which takes a fraction of the
// compiler's time. The imports of a package are the compiler's output for the unchanged source.
type typeChecker struct {
	files    *token.FileSet
	imports  types.Importer
	packages map[string]listedPackage // by absolute directory
}

// listedPackage is a part of the output of go list.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// compile checks that the mutants apply, and type-checks the overlays that a run would build.
func compile(mutants []Mutant) error {
	c, err := newTypeChecker(mutants)
	if err != nil {
		return err
	}
	shared, switched := switchOverlay(mutants)
	errs := []error{c.check(shared)}
	for _, m := range mutants {
		if switched[m.Name] {
			continue
		}
		own, err := m.sources()
		if err == nil {
			err = c.check(own)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", m.Name, m.File, err))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Printf("%d mutants compile; %d need a build of their own\n", len(mutants),
		len(mutants)-len(switched))
	return nil
}

// newTypeChecker compiles the packages that the mutants change, and their imports.
func newTypeChecker(mutants []Mutant) (*typeChecker, error) {
	args := []string{"list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", "os"}
	for _, m := range mutants {
		for piece := &m; piece != nil; piece = piece.With {
			args = append(args, "./"+filepath.Dir(piece.File))
		}
	}
	list := exec.Command("go", args...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	c := &typeChecker{files: token.NewFileSet(), packages: map[string]listedPackage{}}
	exports := map[string]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		c.packages[p.Dir], exports[p.ImportPath] = p, p.Export
	}
	c.imports = importer.ForCompiler(c.files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	return c, nil
}

// check type-checks the packages that an overlay changes.
func (c *typeChecker) check(o overlay) error {
	dirs := map[string]bool{}
	for path := range o {
		dirs[filepath.Dir(path)] = true
	}
	var errs []error
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		if err := c.checkPackage(c.packages[dir], o); err != nil {
			errs = append(errs, fmt.Errorf("%w: %w", errCompile, err))
		}
	}
	return errors.Join(errs...)
}

func (c *typeChecker) checkPackage(p listedPackage, o overlay) error {
	names := p.GoFiles
	if o[filepath.Join(p.Dir, switchFile)] != "" {
		names = append([]string{switchFile}, names...)
	}
	var files []*ast.File
	for _, name := range names {
		path := filepath.Join(p.Dir, name)
		var source any // nil: the parser reads the file
		if text, ok := o[path]; ok {
			source = text
		}
		file, err := parser.ParseFile(c.files, path, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	_, err := (&types.Config{Importer: c.imports}).Check(p.ImportPath, c.files, files, nil)
	return err
}
