package scripting

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// The limits of the history that rollbacks can return to.
const (
	MaxPast      = installed.MaxPast      // 8 scripts
	MaxPastBytes = installed.MaxPastBytes // 1 MiB of their texts
)

// Identity identifies an installed script by its fields Name, Version, Hash (the SHA-256 of the
// source), Index (of the entry that installed it; zero: loaded by New) and Language (the version
// that it runs in). Its method String returns the name, the version and a part of the hash.
type Identity = installed.Identity

// loadLocal loads a script that does not come from a log, with the libraries of this program.
func loadLocal(
	src Source, language uint32, readers int,
) (*installed.Script, *script.Script, error) {
	return installed.Load(src.Name, src.Text, language, readers, installed.LocalLinks(openRegistered))
}
