package tidy

import (
	"go/ast"
	"go/token"
	"maps"
	"slices"
)

// maxMethods is the number of methods that a type may have unless it is in largeTypes.
const maxMethods = 40

// methodSet has the position of each method that a type declares, by name. Files for different
// systems may declare the same one.
type methodSet map[string]token.Pos

// checkMethods is rule 22 for types. A listed count must be exact, so that a type which has lost
// methods cannot regain them.
func checkMethods(p *Package, report Report) {
	const list = "core/internal/tidy/large.go"
	sets := p.methodSets()
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		got, listed := len(sets[name]), listedMethods(p.Path, name)
		at := slices.Min(slices.Collect(maps.Values(sets[name])))
		switch {
		case listed == 0 && got > maxMethods:
			report(at, "%s has %d methods, want at most %d: move a job to a type of its own",
				name, got, maxMethods)
		case listed == 0:
		case got > listed:
			report(at, "%s has %d methods, and %s allows %d: move a job to a type of its own",
				name, got, list, listed)
		case got <= maxMethods:
			report(at, "%s has only %d methods: delete its line in %s", name, got, list)
		case got < listed:
			report(at, "%s has only %d methods: lower its count in %s from %d", name, got, list, listed)
		}
	}
}

// listedMethods returns the count of a type in largeTypes, or zero.
func listedMethods(path, name string) int {
	for _, t := range largeTypes {
		if t.path == path && t.name == name {
			return t.methods
		}
	}
	return 0
}

// methodSets returns the methods outside of tests, by the name of their type. Those of embedded
// fields do not count.
func (p *Package) methodSets() map[string]methodSet {
	sets := map[string]methodSet{}
	for _, f := range p.code() {
		for _, d := range f.Syntax.Decls {
			method, ok := d.(*ast.FuncDecl)
			if !ok || method.Recv == nil {
				continue
			}
			receiver := method.Recv.List[0].Type
			if pointer, ok := receiver.(*ast.StarExpr); ok {
				receiver = pointer.X
			}
			if sets[name(receiver)] == nil {
				sets[name(receiver)] = methodSet{}
			}
			sets[name(receiver)][method.Name.Name] = method.Pos()
		}
	}
	return sets
}
