package scripting

import "github.com/tidelock-raft/tidelock/scripting/internal/installed"

// The versions of the language that this program runs. A group runs the version that its newest
// script was installed in, whatever programs its nodes have, so that all replicas agree.
const (
	OldestLanguage = installed.OldestLanguage // 5: gopher-lua, as in release 0.1
	NewestLanguage = installed.NewestLanguage // 12: package lua; what new clusters run

	// Language is version 6, for ever: programs pass it to New, whose logs do not name a version, so
	// another value would make their replicas differ. New programs name a version by its number.
	Language = 6
)
