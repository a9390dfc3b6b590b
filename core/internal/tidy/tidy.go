// Package tidy checks the style of the whole module, as a test.
//
// A rule is an entry of Rules with a function that checks one parsed package. The test of this
// package runs all rules on all packages of the module. It also runs each rule on a snippet that
// violates it. The rules check only form, such as the presence of comments, not what the comments
// say.
//
// Read next: Rules for the list, Load for the files that are checked, and Surface for the rules on
// public packages.
package tidy

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// Module is the path that every import of this module begins with.
const Module = "github.com/tidelock-raft/tidelock"

// Package is one directory of Go files, parsed.
type Package struct {
	Path  string // relative to the module root, such as core/raft
	Fset  *token.FileSet
	Files []*File
	Info  *types.Info // for non-test files; set only where a rule needs types

	hasGenerated bool // it has generated files, which are not in Files
}

// File is one Go file of a package.
type File struct {
	Test   bool // the name ends in _test.go
	Syntax *ast.File
	Source []byte
}

// Rule is a rule of style.
type Rule struct {
	Number int
	Says   string
	Check  func(p *Package, report Report)
}

// Report reports a violation of a rule at a position.
type Report func(at token.Pos, format string, args ...any)

// Rules are all rules. Their numbers identify them in findings.
var Rules = []Rule{
	{4, "code names the feature that it needs, not the number of a level", checkLevels},
	{6, "the optional interfaces of plugins are found by core.As", checkAbilities},
	{8, "every package has a package comment, touching package", checkPackageComment},
	{9, "every exported name has a comment that begins with the name", checkExported},
	{15, "no to-do marks", checkMarks},
	{16, "no code decides by the wording of a message", checkWording},
	{17, "an error that may be nil is not wrapped", checkWrapped},
	{22, "a file has at most 600 lines, a function at most 70", checkLengths},
	{23, "a line has at most 100 columns", checkColumns},
	{24, "an if hides no effect before its condition", checkStatements},
	{25, "no condition lists three kinds of requests", checkKinds},
	{28, "no package-level variables but errors, registries and tables", checkVariables},
	{28, "init only registers", checkInit},
	{30, "the pure core starts no goroutine, imports nothing impure, ranges over no map", checkPure},
	{30, "the replicated parts of the Lua machine take nothing from the host", checkReplicated},
	{31, "imports follow the arrows of core/doc.go", checkArrows},
	{39, "tests neither sleep nor skip", checkTests},
	{40, "allocations are not counted under the race detector", checkAllocations},
}

// Findings runs one rule over one package. A finding names the rule and file:line.
func (r Rule) Findings(p *Package) []string {
	var found []string
	r.Check(p, func(at token.Pos, format string, args ...any) {
		position := p.Fset.Position(at)
		found = append(found, fmt.Sprintf("%s:%d: %s (rule %d: %s)",
			position.Filename, position.Line, fmt.Sprintf(format, args...), r.Number, r.Says))
	})
	return found
}

// within reports whether path is tree or lies below it.
func within(path, tree string) bool {
	return path == tree || strings.HasPrefix(path, tree+"/")
}

// withinAny reports whether path is within one of the trees.
func withinAny(path string, trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return within(path, tree) })
}

// code returns the files that are no tests.
func (p *Package) code() []*File {
	var files []*File
	for _, f := range p.Files {
		if !f.Test {
			files = append(files, f)
		}
	}
	return files
}
