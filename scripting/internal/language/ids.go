package language

import (
	"encoding/hex"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The hash of a migration is part of the language: scripts have it in their text, and machines
// compare it across versions. TestIDsArePinned has examples.

// identify sets Hash, Uses and Collections of the migrations that are not retired.
func (d *definition) identify() {
	s := d.s
	hasher := s.vm.NewHasher(s.libraryNames(), s.objectName)
	for i := range s.Migrations {
		m := &s.Migrations[i]
		if m.IsRetired {
			continue
		}
		sum, err := hasher.Sum(s.hashed(m, &s.migrations[i])...)
		if err != nil {
			d.refuse("the migrations up to '%s' use %v; replace old ones by their ids", m.Name, err)
			return
		}
		m.Hash, m.Uses = hex.EncodeToString(sum.Hash[:hashBytes]), map[string]string{}
		for name, hash := range sum.Uses {
			m.Uses[name] = hex.EncodeToString(hash[:hashBytes])
		}
		for number, c := range s.Collections {
			if m.HasConvert(number) || sum.Objects[s.declared[number]] {
				m.Collections = append(m.Collections, c.Name)
			}
		}
		slices.Sort(m.Collections)
	}
}

// hashed returns the values that make up a migration.
func (s *interpreter) hashed(m *script.Migration, code *migration) []lua.Value {
	all := []lua.Value{lua.Bool(m.IsOneWay)}
	add := func(name string, f lua.Value) {
		if !f.IsNil() {
			all = append(all, lua.String(name), f, lua.Bool(s.seesNulls(f)))
		}
	}
	add("migrate", code.migrate)
	add("rollback", code.rollback)
	for _, number := range slices.SortedFunc(slices.Values(m.Converts), func(a, b int) int {
		return strings.Compare(s.Collections[a].Name, s.Collections[b].Name)
	}) {
		add("convert."+s.Collections[number].Name, code.convert[number])
		add("revert."+s.Collections[number].Name, code.revert[number])
	}
	return all
}

// objectName returns the name by which an object counts in a hash.
func (s *interpreter) objectName(o *lua.Object) string {
	switch v := o.Value.(type) {
	case handle:
		return "collection " + s.Collections[v.number].Name
	case serviceName:
		return "service " + string(v)
	case secretSource:
		return "random"
	}
	return "null"
}

// libraryNames returns the names by which libraries and their functions count in a hash.
func (s *interpreter) libraryNames() map[lua.Value]string {
	names := map[lua.Value]string{}
	for i, id := range s.Libraries {
		names[s.linker.tables[i]] = "library " + id.Name
		for k, f := range s.linker.tables[i].Table().All {
			if k.IsString() && f.Kind() == lua.KindNative && f.DeclaredName() == "" {
				names[f] = id.Name + "." + k.Text()
			}
		}
	}
	return names
}
