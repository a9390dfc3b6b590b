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

// newTypeChecker compiles the packages that the mutants change, and their imports.
func newTypeChecker(mutants []Mutant) (*typeChecker, error) {
	args := []string{"list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles"}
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

// check type-checks the packages that a mutant changes.
func (c *typeChecker) check(m *Mutant) (string, error) {
	changed, err := m.sources()
	if err != nil {
		return "", err
	}
	for path := range changed {
		if err := c.checkPackage(c.packages[filepath.Dir(path)], changed); err != nil {
			return "", fmt.Errorf("DOES NOT COMPILE: %w", err)
		}
	}
	return "compiles", nil
}

func (c *typeChecker) checkPackage(p listedPackage, changed map[string]string) error {
	var files []*ast.File
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		var source any // nil: the parser reads the file
		if text, ok := changed[path]; ok {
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
