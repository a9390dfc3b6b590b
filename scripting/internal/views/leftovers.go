package views

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// This file describes what a rollback has left in the data, and a push would take up again.

// repeatedMigration returns a note if a rollback has left a migration in the data, unless running
// the migrate of next twice is the same as running it once. Clients refuse the push by the words
// of the note up to the semicolon, so these must never change. next is of no use afterwards.
func (v *View) repeatedMigration(next *script.Script) []string {
	at, left := slices.Index(v.v.Names(), stored.MigratedName), 0
	if at < 0 || !takeover.Migrates(next, v.s) {
		return nil
	}
	script.Walk(v.v, at, func(p state.Pair) { left = max(left, script.VersionIn(p.Val)) })
	if left <= v.s.Version {
		return nil
	}
	outcome := v.migrateTwice(next)
	if outcome == "" {
		return nil
	}
	return []string{fmt.Sprintf("version %d was rolled back, and the data has stayed migrated; "+
		"migrate of version %d would run on it with from = %d, and %s", left, next.Version,
		v.s.Version, outcome)}
}

// migrateTwice runs migrate twice on a copy of the state. It describes what the second run changes,
// or why that is not known. The result is empty if it changes nothing.
func (v *View) migrateTwice(next *script.Script) (outcome string) {
	const untried = "cannot be tried twice: "
	old, err := v.installed.NewUnrecorded()
	if err != nil {
		return untried + err.Error()
	}
	c := v.newCheck(takeover.NewTrial(nil, nil, old, next))
	next.Watch(c.isAbandoned)
	hasRoom := c.onCopy(func(space *state.Space, fx *effects.Store) {
		if _, f := c.trial.ChangeCopy(&c.entry, space, fx); f != nil {
			outcome = untried + f.Message
			return
		}
		space.Commit()
		fx.Commit()
		if changed, f := c.trial.MigrateAgain(&c.entry, space, fx); f != nil {
			outcome = "fails if it runs twice: " + f.Message
		} else if changed != "" {
			outcome = "each run changes " + changed + " again"
		}
	})
	if !hasRoom {
		return untried + noRoomForCopy
	}
	return outcome
}
