package scripting

// This file is only for the replay of old entries.

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
)

// readMigratedOfGuard reads the version that may end a guard of release 0.9, or returns zero. Such
// an undo has taken back what the function rollback of that version had written, so the guard
// records that the data is migrated.
func (m *Machine) readMigratedOfGuard(a *requests.Arguments) int {
	if m.level < core.LevelLeftMigrations || m.level >= core.LevelLanguage13 || a.Left() == 0 {
		return 0
	}
	return int(a.Whole())
}
