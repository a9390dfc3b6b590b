package takeover

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// LedgerLanguage is the first version of the language whose scripts list their migrations.
const LedgerLanguage = 13

// KeepsLedger reports whether Change replaces a running script by one in a version of the language.
// Otherwise TakeState does, as in release 0.9.
func KeepsLedger(level core.FeatureLevel, running *installed.Script, language uint32) bool {
	return level >= core.LevelLanguage13 || max(language, running.Language) >= LedgerLanguage
}

// Change is a push or a rollback. The data of a machine has had exactly the migrations of its
// running script, so Run reverses and applies the difference between two lists, or refuses.
// A Change runs once.
type Change struct {
	requests.Change
	Running, Target *installed.Script
	Old, Next       *script.Script // their interpreters
	State           *current.State // whose bounds apply; nil: none

	// HasNoLedger makes a query predict TakeState for scripts without the old fields.
	HasNoLedger bool

	// MaySkip lets a script without a list skip versions. It is for the copy of an earlier state, on
	// which today's script explains an entry.
	MaySkip bool

	isUnused func() bool // the machine has never stored a row; nil: it has

	keeps, has int // Run reverses Old.Migrations[keeps:], and applies Next.Migrations[has:]

	e     *core.Entry
	space *state.Space
	fx    *effects.Store

	hasWritten bool          // a migration has changed the data
	converted  []string      // the maps all of whose rows the entry has converted or reverted
	background []string      // the maps that it leaves to the steps
	used       script.Usage  // the most of one migrate or rollback
	writes     *names.Writes // nil: they are not counted
}

// LoadChange loads the next script. old is an interpreter of the running one.
func LoadChange(
	r requests.Change, running *installed.Script, old *script.Script, k *installed.Links,
	isUnused func() bool,
) (_ *Change, f *core.Failure) {
	c := &Change{Change: r, Running: running, Old: old, isUnused: isUnused}
	switch isSame := running.Exists() && sha256.Sum256(r.Text) == running.Hash; {
	case r.IsRollback && len(r.Text) > 0:
		c.Target, c.Next, f = running.LoadEarlier(r.Text, r.Language, k, running.Version)
	case r.IsRollback:
		c.Target, c.Next, f = running.LoadTarget("", nil, 0, k, isUnused)
	case r.IsUpgrade && running.Exists(), isSame && r.Language > running.Language:
		c.Target, c.Next, f = running.LoadUpgraded(r.Language)
	default:
		c.Target, c.Next, f = running.LoadNext(r.Name, r.Text, r.Language, k, isUnused)
	}
	if f != nil {
		return nil, f
	}
	c.keeps, c.has = len(old.Migrations), len(c.Next.Migrations)
	return c, nil
}

// NewPush returns the push of a loaded script, for Run and TryPage alone.
func NewPush(running *installed.Script, old, next *script.Script, level core.FeatureLevel) *Change {
	return &Change{
		Running: running, Old: old, Next: next, keeps: len(old.Migrations), has: len(next.Migrations),
		HasNoLedger: !KeepsLedger(level, running, 0) && !next.Rules.Migrations,
	}
}

// Run changes a state that is arranged for Old into one for Next. After a failure the caller rolls
// back. Otherwise it either commits, or calls undo and rolls back.
func (c *Change) Run(
	e *core.Entry, space *state.Space, fx *effects.Store, seed []byte,
) (undo func(), f *core.Failure) {
	c.e, c.space, c.fx = e, space, fx
	if f := c.Resolve(space.Live()); f != nil {
		return nil, f
	}
	if f := c.refuseToWait(space.Live()); f != nil {
		return nil, f
	}
	if f := c.tryOnEmptyMachine(); f != nil {
		return nil, f
	}
	mark := space.Mark()
	wasSound := c.keeps < len(c.Old.Migrations) && InvariantOf(c.Old, space.Live()) == nil
	if f := c.reverseAll(); f != nil {
		return nil, f
	}
	if f := c.dropCollections(); f != nil {
		return nil, f
	}
	bound, restore := c.bound(c.Next)
	restore()
	had, undo, f := arrange(c.Next, c.Old, space, bound)
	if f != nil {
		return nil, f
	}
	if f = c.finish(had, mark, seed); f == nil && c.hasWritten && (wasSound || !c.IsRollback) {
		f = c.checkInvariant()
	}
	if f != nil {
		undo()
		return nil, f
	}
	return undo, nil
}

// finish applies the new migrations to the arranged state, and checks the rows. had names the
// collections before the entry, whose writes begin at mark.
func (c *Change) finish(had []string, mark int, seed []byte) *core.Failure {
	s, space := c.Next, c.space
	BeginOutbox(s, space, c.e.Index)
	if f := beginRandom(s, space, seed); f != nil {
		return f
	}
	c.resumeConversions()
	if f := c.applyAll(had); f != nil {
		return f
	}
	for i, x := range s.Collections {
		if x.Single && space.Live().Len(i) == 0 && !slices.Contains(had, x.Name) {
			space.Set(i, s.Single, x.Initial)
		}
	}
	if f := indexFault(s, space); f != nil {
		return f
	}
	return c.checkTypes(mark)
}

// FailsAfterMigrations begins the message of a refusal.
const FailsAfterMigrations = "the invariant fails after the migrations: "

// checkInvariant refuses a change after whose migrations the invariant fails. One that exceeds the
// limits of a call refuses nothing, since no script could then migrate a large state. For that
// case, the client sends the query @invariant first.
func (c *Change) checkInvariant() *core.Failure {
	f := InvariantOf(c.Next, c.space.Live())
	if f != nil && f.Code != script.Limit {
		return refuse(FailsAfterMigrations+f.Message, c.mend())
	} else if f != nil {
		c.Next.Doubt = OutcomeOf(f)
	}
	return nil
}

// mend returns the next step after a migration has left wrong data.
func (c *Change) mend() string {
	if c.IsRollback {
		return "push a mended version with the same migrations"
	}
	return "correct the rows in a migration"
}

// History returns the versions that a rollback of the next script can return to.
func (c *Change) History() []installed.Past {
	switch past := c.Running.Previous; {
	case c.Next.IsFirst || c.Assume != "":
		return nil
	case !c.IsRollback:
		return c.Running.History()
	case c.placeInHistory() >= 0:
		return past[c.placeInHistory()+1:]
	default:
		isLater := func(p installed.Past) bool { return p.Version >= c.Target.Version }
		return slices.DeleteFunc(slices.Clone(past), isLater)
	}
}

// Highest returns installed.Script.Highest for the next script.
func (c *Change) Highest() int {
	highest := max(c.Running.Version, c.Running.Highest)
	if highest <= c.Next.Version || c.Next.IsFirst || !c.Next.Rules.Migrations {
		return 0
	}
	return highest
}

// placeInHistory returns the position of the next script in the history, or -1.
func (c *Change) placeInHistory() int {
	return slices.IndexFunc(c.Running.Previous, func(p installed.Past) bool {
		return p.Language == c.Target.Language && sha256.Sum256(p.Text) == c.Target.Hash
	})
}

// Migrations names those that Run reverses and applies, in that order.
func (c *Change) Migrations() (all []string) {
	for _, m := range slices.Backward(c.reversed()) {
		all = append(all, m.Name)
	}
	for _, m := range c.applied() {
		all = append(all, m.Name)
	}
	return all
}

func (c *Change) reversed() []script.Migration { return c.Old.Migrations[c.keeps:] }
func (c *Change) applied() []script.Migration  { return c.Next.Migrations[c.has:] }

// HasWork reports whether Run calls a function of a migration.
func (c *Change) HasWork() bool {
	hasFunctions := func(m script.Migration) bool { return m.Migrates || len(m.Converts) > 0 }
	return slices.ContainsFunc(slices.Concat(c.reversed(), c.applied()), hasFunctions)
}

// bound applies the bound of the entry to the calls of s, until restore is called.
func (c *Change) bound(s *script.Script) (_ current.MigrationBound, restore func()) {
	if c.State == nil {
		return current.MigrationBound{}, func() {}
	}
	return c.State.BoundMigration(s)
}

// refuse returns a refusal of two lines.
func refuse(what, next string) *core.Failure {
	return script.Failed(installed.Refused, fmt.Sprintf("%s\n  %s", what, next)).Failure
}
