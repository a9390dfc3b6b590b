package requests

import (
	"crypto/sha256"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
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

	IsUpgrade bool // the next script has the running text; Source is zero

	IsRollback bool
	Libraries  []core.LibraryStatus // for a rollback: those of the script that are not built in
	Discard    []string             // what a rollback may lose, as in discards, or DiscardAll
}

// DiscardAll in Change.Discard lets a rollback lose anything. It is for throwaway machines.
const DiscardAll = script.Everything

// The limits of Change.Discard.
const maxDiscards, maxDiscardBytes = 256, 512

// ReadChange reads the arguments of these commands, with or without PlanMark:
//
//	@push(file, text, language, hash [, seed [, assume]])
//	@push(file, text, earlierMark + language, hash, seed, [discard, ...])
//	@upgrade(language, hash [, seed])
//	@rollback(hash)
func ReadChange(name string, a *Arguments) (c Change, seed []byte, isPlan bool) {
	var argument uint32
	switch name {
	case names.Rollback:
		return Change{IsRollback: true, Replaces: a.Hash()}, nil, false
	case names.Upgrade:
		c.IsUpgrade, argument = true, a.Whole()
		c.Language, isPlan = Planned(name, argument)
	default:
		c.Source, argument = a.Source()
		if c.Language, c.IsRollback = EarlierLanguage(argument &^ PlanMark); c.IsRollback {
			isPlan = argument&PlanMark != 0
		} else {
			c.Language, isPlan = Planned(name, argument)
		}
	}
	c.Replaces = a.Hash()
	if a.Left() > 0 {
		hash := a.Hash() // which has the same length
		seed = hash[:]
	}
	if c.IsRollback && (len(c.Text) == 0 || a.Left() == 0) {
		a.Reject("a rollback needs a text and a list of what it discards")
	}
	if !c.IsUpgrade {
		c.ReadOptions(a)
	}
	return c, seed, isPlan
}

// ReadQueried reads the arguments file, text and language of a query about a change. No text stands
// for a rollback to the previous script.
func ReadQueried(a *Arguments) (c Change) {
	c.Source, c.Language = a.Source()
	if language, ok := EarlierLanguage(c.Language); ok {
		c.Language, c.IsRollback = language, true
	}
	c.IsRollback = c.IsRollback || len(c.Text) == 0
	return c
}

// ReadOptions reads the argument that may end a call about a change: Assume, or Discard.
func (c *Change) ReadOptions(a *Arguments) {
	switch {
	case a.Left() <= 0:
	case c.IsRollback:
		n := a.Next(value.Array).Len
		if n > maxDiscards {
			a.Reject("too many names are discarded")
		}
		for a.left += n; n > 0 && a.IsValid(); n-- {
			c.Discard = append(c.Discard, a.Text(maxDiscardBytes))
		}
	default:
		c.Assume = a.Text(state.MaxName)
	}
}

// NeedsLedger reports whether a command has a form that only core.LevelLanguage13 knows.
func NeedsLedger(name string, a Arguments) bool {
	if name == names.Prepare {
		_, _ = a.File(), a.Hash()
		_, isEarlier := EarlierLanguage(ReadPreparedLanguage(&a))
		return isEarlier
	} else if name != names.Push {
		return false
	}
	c, _, _ := ReadChange(name, &a)
	return a.End() == nil && (c.IsRollback || c.Assume != "")
}
