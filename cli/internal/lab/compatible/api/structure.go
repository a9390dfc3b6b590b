package main

import (
	"fmt"
	"go/types"
	"slices"
)

// split returns the outermost form of a type, and the types in it. Two types are the same if their
// forms and their parts are. All named types of the module have one form, since they may move.
func split(t types.Type) (form string, parts []types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name(), nil
	case *types.Pointer:
		return "*", []types.Type{t.Elem()}
	case *types.Slice:
		return "[]", []types.Type{t.Elem()}
	case *types.Array:
		return fmt.Sprint("array ", t.Len()), []types.Type{t.Elem()}
	case *types.Chan:
		return fmt.Sprint("chan ", t.Dir()), []types.Type{t.Elem()}
	case *types.Map:
		return "map", []types.Type{t.Key(), t.Elem()}
	case *types.TypeParam:
		return fmt.Sprint("parameter ", t.Index()), nil
	case *types.Signature:
		parts = constraintsOf(t.TypeParams())
		for _, tuple := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range tuple.Variables() {
				parts = append(parts, v.Type())
			}
		}
		return fmt.Sprint("func ", t.Params().Len(), t.Variadic(), t.Results().Len()), parts
	case *types.Struct:
		for field := range t.Fields() {
			form, parts = form+" "+field.Name(), append(parts, field.Type())
		}
		return "struct" + form, parts
	case *types.Interface:
		for method := range t.Methods() {
			form, parts = form+" "+method.Name(), append(parts, method.Type())
		}
		return "interface" + form, append(parts, termsOf(t)...)
	case *types.Union:
		for term := range t.Terms() {
			form, parts = fmt.Sprint(form, " ", term.Tilde()), append(parts, term.Type())
		}
		return "union" + form, parts
	case *types.Named:
		if !isOwn(t.Obj()) {
			form = t.Origin().String()
		}
		return "named " + form, slices.Collect(t.TypeArgs().Types())
	default:
		panic(fmt.Sprintf("unknown kind of type: %T", t))
	}
}

// splitDefinition is split for what a named type is defined as, but for its members.
func splitDefinition(t *types.Named) (form string, parts []types.Type) {
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		form = "struct"
	case *types.Interface:
		form, parts = "interface", termsOf(underlying)
	default:
		form, parts = split(underlying)
	}
	return form, append(parts, constraintsOf(t.TypeParams())...)
}

func constraintsOf(parameters *types.TypeParamList) (constraints []types.Type) {
	for p := range parameters.TypeParams() {
		constraints = append(constraints, p.Constraint())
	}
	return constraints
}

// termsOf returns what restricts the types of a constraint, beside its methods.
func termsOf(t *types.Interface) []types.Type {
	if t.IsMethodSet() {
		return nil
	}
	return slices.Collect(t.EmbeddedTypes())
}

// member is an exported field or method.
type member struct {
	types.Object
	// isDirect is set for a field that a composite literal can name, and for a method that needs no
	// pointer as its receiver.
	isDirect bool
}

// membersOf returns the members of a type by name, with those of the types that it embeds.
func membersOf(t *types.Named) map[string]member {
	members := map[string]member{}
	for _, receiver := range []types.Type{types.NewPointer(t), t} {
		for method := range types.NewMethodSet(receiver).Methods() {
			if o := method.Obj(); o.Exported() {
				members[o.Name()] = member{o, receiver == t}
			}
		}
	}
	for _, field := range fieldsIn(t, nil) {
		selected, index, _ := types.LookupFieldOrMethod(t, true, nil, field.Name())
		if selected == field && field.Exported() { // no other hides it
			members[field.Name()] = member{field, len(index) == 1}
		}
	}
	return members
}

// fieldsIn appends the fields of t, if it is a struct, and of the structs that it embeds.
func fieldsIn(t types.Type, fields []*types.Var) []*types.Var {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return fields
	}
	for field := range s.Fields() {
		if slices.Contains(fields, field) {
			continue
		}
		fields = append(fields, field)
		if field.Embedded() {
			fields = fieldsIn(field.Type(), fields)
		}
	}
	return fields
}
