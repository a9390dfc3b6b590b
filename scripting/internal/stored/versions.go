package stored

import "github.com/tidelock-raft/tidelock/scripting/internal/script"

// IsRollback reports whether s replaces a later version of itself.
func IsRollback(s, other *script.Script) bool { return s.Version < other.Version }

// MigratedName is the collection of the versions whose migration a rollback has left in the data,
// as integer keys. No script declares it.
const MigratedName = "@migrated"
