package language

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Inspection shows package lint the values of a loaded script, and the tables of its interpreter.
// It only reads them.
type Inspection struct {
	*lua.VM
	s          *interpreter
	signatures map[lua.Value]*Signature
}

// Inspect returns the inspection of a script, or nil if it is of version 5 of the language.
func Inspect(s *script.Script) *Inspection {
	if in, ok := s.Interpreter.(*interpreter); ok {
		return &Inspection{in.vm, in, map[lua.Value]*Signature{}}
	}
	return nil
}

// Function returns a function of the table that the script has returned, or nil.
func (n *Inspection) Function(kind script.Kind, name string) lua.Value {
	return n.s.functionOf(kind, name)
}

// MigrationFunction is a function of a migration.
type MigrationFunction struct {
	Value     lua.Value
	Map       int  // for convert and revert; else -1
	IsReverse bool // it is rollback or revert
	IsLast    bool // it belongs to the last migration
}

// MigrationFunctions returns the functions of all migrations, in the order of those. The fields of
// earlier versions of the language count as one migration. n may be nil.
func (n *Inspection) MigrationFunctions() (all []MigrationFunction) {
	if n == nil {
		return nil
	}
	s, list := n.s, n.s.migrations
	if list == nil {
		list = []migration{{
			migrate: s.others[script.Migrate], rollback: s.others[script.Rollback],
			convert: maps.Collect(slices.All(s.converters)),
		}}
	}
	for i, m := range list {
		add := func(f lua.Value, number int, isReverse bool) {
			if !f.IsNil() {
				all = append(all, MigrationFunction{f, number, isReverse, i == len(list)-1})
			}
		}
		for number := range s.Collections {
			add(m.convert[number], number, false)
			add(m.revert[number], number, true)
		}
		add(m.migrate, -1, false)
		add(m.rollback, -1, true)
	}
	return all
}

// Signature returns the signature of a built-in function or a library's, and nil for other values.
func (n *Inspection) Signature(f lua.Value) *Signature {
	g, ok := n.signatures[f]
	if !ok && f.Kind() == lua.KindNative {
		if g = signatureOf(f.DeclaredName(), &n.s.Rules); g == nil {
			g = n.librarySignature(f)
		}
		n.signatures[f] = g
	}
	return g
}

func (n *Inspection) librarySignature(f lua.Value) *Signature {
	for i, id := range n.s.Libraries {
		for k, v := range n.s.linker.tables[i].Table().All {
			if v != f {
				continue
			}
			// The name is none of a built-in function, even if a plugin calls its library json.
			g := &Signature{Name: k.Text() + " of " + id.Name, Most: math.MaxInt, IsOfLibrary: true}
			if l, ok := libraries.Builtin(id.Name, id.Version); ok && isBuiltIn(id.Version, n.s.Rules) {
				g.Name, g.Library = id.Name+"."+k.Text(), libraries.UsageOf(l, k.Text())
			}
			return g
		}
	}
	return nil
}

// SignatureIn returns the signature that a built-in function has in another version, or nil.
func SignatureIn(g *Signature, r lua.Rules) *Signature { return signatureOf(g.Name, &r) }

// OptionValues returns the names that an option may have as its value, or nil if it takes others.
func OptionValues(option string) []string { return optionValues[option] }

// NullDepth returns the option depth of a function of json.with_nulls, and 0 for other values.
func (n *Inspection) NullDepth(f lua.Value) int {
	if depth, ok := n.s.nulls[f]; ok {
		return max(depth, 1)
	}
	return 0
}

// Collection returns the number of a state.map or a state.value.
func (n *Inspection) Collection(v lua.Value) (number int, ok bool) {
	number = slices.Index(n.s.declared, v.Object())
	return number, number >= 0
}

// Orders returns the values that the option by may have for a map.
func (n *Inspection) Orders(number int) []string {
	c := &n.s.Collections[number]
	names := append(orderNames(c), c.Order)
	if n.s.Rules.Room && c.Scan {
		names = append(names, byScan)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// Methods returns the tables with the methods of all strings and objects that the script can have.
func (n *Inspection) Methods() []*lua.Table {
	all := []*lua.Table{n.Strings(), n.s.maps.Methods}
	for o := range n.Objects() {
		if !slices.Contains(all, o.Methods) {
			all = append(all, o.Methods)
		}
	}
	return all
}

// Library returns the name and the version of a table that the function library has returned, or
// an empty string.
func (n *Inspection) Library(v lua.Value) string {
	if i := slices.Index(n.s.linker.tables, v); i >= 0 {
		return fmt.Sprintf("%s v%d", n.s.Libraries[i].Name, n.s.Libraries[i].Version)
	}
	return ""
}

// Absent returns what to use instead of a name of Lua that is not available, or an empty string.
func (n *Inspection) Absent(name string) string { return absentIn(n.s.Rules)[name] }
