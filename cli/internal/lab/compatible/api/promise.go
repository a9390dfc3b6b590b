package main

import (
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
)

// wholePackage is promised with all its names, because the manual refers to go doc for them.
const wholePackage = "transport/tidelock"

// promise is what programs that follow the manual of a release rely on.
type promise struct {
	paths   []string       // the packages that must stay importable
	objects []types.Object // what those must declare, sorted by name
}

func promiseOf(release string) (promise, error) {
	s, err := shownBy(os.DirFS(release))
	if err != nil {
		return promise{}, err
	}
	paths := slices.Concat(s.listed, s.plugins, slices.Collect(maps.Keys(s.names)))
	slices.Sort(paths)
	paths = slices.Compact(paths)
	m, err := load(release, paths)
	if err != nil {
		return promise{}, err
	}
	if whole := m.packages[wholePackage]; whole != nil {
		s.names[wholePackage] = whole.Scope().Names()
	}
	c := closure{listed: s.listed, objects: map[types.Object]bool{}, seen: map[types.Type]bool{}}
	for path, names := range s.names {
		for _, name := range names {
			if object := m.lookUp(path, name); object != nil && object.Exported() {
				c.objects[object] = true
				c.reach(object.Type())
			}
		}
	}
	byName := func(a, b types.Object) int { return strings.Compare(nameOf(a), nameOf(b)) }
	return promise{paths, slices.SortedFunc(maps.Keys(c.objects), byName)}, nil
}

// closure collects the promised objects.
type closure struct {
	listed  []string
	objects map[types.Object]bool
	seen    map[types.Type]bool
}

// reach adds the types of listed packages that t leads to. Programs have to name them, for example
// to implement an interface.
func (c closure) reach(t types.Type) {
	if c.seen[t] {
		return
	}
	c.seen[t] = true
	if declared, ok := t.(interface{ Obj() *types.TypeName }); ok {
		o := declared.Obj()
		if isOwn(o) && o.Exported() && o.Parent() == o.Pkg().Scope() &&
			slices.Contains(c.listed, pathOf(o.Pkg())) {
			c.objects[o] = true
		}
	}
	_, parts := split(t)
	if alias, ok := t.(*types.Alias); ok {
		parts = append(parts, alias.Rhs())
	}
	if named, ok := t.(*types.Named); ok && isOwn(named.Obj()) {
		_, inner := splitDefinition(named.Origin())
		parts = append(parts, inner...)
		for _, m := range membersOf(named.Origin()) {
			parts = append(parts, m.Type())
		}
	}
	for _, part := range parts {
		c.reach(part)
	}
}
