package main

import (
	"fmt"
	"go/types"
	"reflect"
	"slices"
)

// comparison walks the types of the release and the present ones side by side.
type comparison struct {
	present     *module
	compared    map[[2]*types.Named]bool
	differences []string
}

// compare returns the changes that could break a program which relies on the promise, sorted.
func compare(p promise, present *module) []string {
	c := &comparison{present: present, compared: map[[2]*types.Named]bool{}}
	for _, path := range p.paths {
		if present.packages[path] == nil {
			c.report(path, "package removed")
		}
	}
	for _, old := range p.objects {
		if path := pathOf(old.Pkg()); present.packages[path] != nil {
			c.compareObjects(nameOf(old), old, present.lookUp(path, old.Name()))
		}
	}
	slices.Sort(c.differences)
	return slices.Compact(c.differences)
}

func (c *comparison) report(name, format string, args ...any) {
	c.differences = append(c.differences, name+": "+fmt.Sprintf(format, args...))
}

func (c *comparison) compareObjects(name string, old, now types.Object) {
	switch {
	case now == nil:
		c.report(name, "removed")
	case reflect.TypeOf(old) != reflect.TypeOf(now):
		c.report(name, "is another kind of name")
	case !c.match(old.Type(), now.Type()):
		c.report(name, "changed from %s to %s", spell(old.Type()), spell(now.Type()))
	case valueOf(old) != valueOf(now):
		c.report(name, "value changed from %s to %s", valueOf(old), valueOf(now))
	}
}

// match reports whether now can take the place of old. It also compares the definitions of the
// named types in them, whose differences are reported under their own names.
func (c *comparison) match(old, now types.Type) bool {
	oldForm, oldParts := split(old)
	form, parts := split(now)
	if form != oldForm || !slices.EqualFunc(oldParts, parts, c.match) {
		return false
	}
	oldNamed, ok := types.Unalias(old).(*types.Named)
	if !ok || !isOwn(oldNamed.Obj()) {
		return true
	}
	named := types.Unalias(now).(*types.Named) // the forms are equal
	if !c.isSuccessor(oldNamed.Origin(), named.Origin()) {
		return false
	}
	c.compareDefinitions(oldNamed.Origin(), named.Origin())
	return true
}

// isSuccessor reports whether now is the type that old has become: the one that the old name
// denotes, or one of that name in another package. No program knows an unexported name.
func (c *comparison) isSuccessor(old, now *types.Named) bool {
	o := old.Obj()
	if !o.Exported() {
		return true
	}
	if kept := c.present.lookUp(pathOf(o.Pkg()), o.Name()); kept != nil {
		named, ok := types.Unalias(kept.Type()).(*types.Named)
		return ok && named.Origin() == now
	}
	return now.Obj().Name() == o.Name()
}

func (c *comparison) compareDefinitions(old, now *types.Named) {
	pair, name := [2]*types.Named{old, now}, nameOf(old.Obj())
	if c.compared[pair] {
		return
	}
	c.compared[pair] = true
	oldForm, oldParts := splitDefinition(old)
	form, parts := splitDefinition(now)
	if form != oldForm || !slices.EqualFunc(oldParts, parts, c.match) {
		c.report(name, "is defined as another type")
		return
	}
	if types.Comparable(old) && !types.Comparable(now) {
		c.report(name, "is no longer comparable")
	}
	oldMembers, members := membersOf(old), membersOf(now)
	for key, m := range oldMembers {
		c.compareObjects(name+"."+key, m.Object, members[key].Object)
		if kept, ok := members[key]; ok && m.isDirect && !kept.isDirect {
			c.report(name+"."+key, "is now a promoted field, or a method of the pointer")
		}
	}
	if canImplement(old, oldMembers) {
		for method := range now.Underlying().(*types.Interface).Methods() {
			if _, had := oldMembers[method.Name()]; !had {
				c.report(name+"."+method.Name(), "added to an interface")
			}
		}
	}
}

// canImplement reports whether t is an interface without unexported methods.
func canImplement(t *types.Named, members map[string]member) bool {
	i, ok := t.Underlying().(*types.Interface)
	return ok && i.NumMethods() == len(members)
}

// valueOf returns the value of a constant, and "" for any other object.
func valueOf(o types.Object) string {
	if constant, ok := o.(*types.Const); ok {
		return constant.Val().ExactString()
	}
	return ""
}

func spell(t types.Type) string { return types.TypeString(types.Unalias(t), pathOf) }
