package behaviour

import (
	"crypto/sha256"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Clients of release 0.9 have made these commands, which machines still replay.

// encodeHistory makes the command that adds a version to the end of the history.
func encodeHistory(e Earlier, from [sha256.Size]byte) ([]byte, error) {
	var seed Seed
	command, err := EncodeCall(names.Push, e.Name, e.Text, e.Mark(), from[:], seed[:])
	if err != nil {
		return nil, err
	}
	return names.WithLibraries(command, e.Libraries), nil
}

// encodeRollbackPlan makes the plan of rollbacks to one or more versions, newest first.
func encodeRollbackPlan(way []Earlier, skips bool) ([]byte, error) {
	if len(way) == 0 {
		return nil, &core.Failure{Code: NoHistory, Message: "a rollback needs an earlier version"}
	}
	var libraries []core.LibraryStatus
	between, last := []any{}, way[len(way)-1]
	for _, e := range way {
		between = append(between, e.Text, e.Language)
		for _, l := range e.Libraries {
			if !slices.Contains(libraries, l) {
				libraries = append(libraries, l)
			}
		}
	}
	command, err := EncodeCall(names.Push, last.Name, last.Text, requests.PlanMark+last.Mark(),
		make([]byte, sha256.Size), skips, between[:len(between)-2])
	if err != nil {
		return nil, err
	}
	return names.WithLibraries(command, libraries), nil
}

// encodeRollbackSkipping is EncodeRollback without a call of the function rollback.
func encodeRollbackSkipping(from [sha256.Size]byte) ([]byte, error) {
	return EncodeCall(names.Rollback, from[:], true)
}
