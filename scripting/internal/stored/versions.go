package stored

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// IsRollback reports whether s replaces a later version of itself.
func IsRollback(s, other *script.Script) bool { return s.Version < other.Version }

// MigratedName is the collection of the versions whose migration a rollback has left in the data,
// as integer keys. No script declares it.
const MigratedName = "@migrated"

// AcceptedKey returns the key of the row in MigratedName that has the version of AcceptedBy. No
// script has the version zero.
func AcceptedKey() []byte { return state.IntegerKey(nil, 0) }

// AcceptedBy returns the version whose push has gone on despite the rows of MigratedName, or zero.
func AcceptedBy(v *state.View) int {
	if at := slices.Index(v.Names(), MigratedName); at >= 0 {
		if val, ok := v.Get(at, AcceptedKey()); ok {
			return script.VersionIn(val)
		}
	}
	return 0
}
