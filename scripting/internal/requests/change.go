package requests

import (
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/core"
)

// Change is a push or a rollback.
type Change struct {
	// Source is the next script. It is zero for a rollback to the previous one that discards nothing.
	// That is the only rollback below core.LevelLanguage13, and it has no plan.
	Source
	Language uint32            // the version in which the next script is to run
	Replaces [sha256.Size]byte // the hash of the running script; plans and queries ignore it

	// Assume states for a push that the data has had the new list of migrations up to this name.
	Assume string

	IsRollback bool
	Libraries  []core.LibraryStatus // for a rollback: those of the script that are not built in
	Discard    []string             // what a rollback may lose, as in discards, or DiscardAll
}

// DiscardAll in Change.Discard lets a rollback lose anything. It is for throwaway machines.
const DiscardAll = "*"
