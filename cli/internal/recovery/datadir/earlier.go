package datadir

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Up to 0.10, recover --survivors has left no plan in the directories. It took each of these steps
// in all directories of its host, and may have ended after any:
//
//  1. rename the store, or remove core.DefaultGroup from it, unless it has the newest log;
//  2. append an audit with a new history to the newest log, and members with one voter;
//  3. write that history into the identity of that voter, and Lost into those of the others;
//  4. write the file of the audit, which has no Confirm.
//
// The functions of this file describe such directories, so that Recover can continue from them.

// wasRenamed reports whether a recovery or a rejoin has renamed the store of a locked directory
// that has no log. That is so if the renamed store has all that the node has acknowledged.
// Otherwise the log is lost.
func wasRenamed(dir string, stores Stores) bool {
	owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
	runs, runsErr := nodedir.ReadRuns(vfs.OS(), dir)
	if err != nil || runsErr != nil {
		return false
	}
	if owner.Lost {
		return true
	}
	names, _ := fs.Glob(os.DirFS(dir), owner.Store+asideSuffix+"????????") // the pattern is valid
	return slices.ContainsFunc(names, func(name string) bool {
		suffix := strings.TrimPrefix(name, owner.Store)
		aside, err := openOn(context.Background(), vfs.OS(), isLocked, dir, suffix, stores)
		if err != nil {
			return false
		}
		defer aside.Close() // it is a copy
		state, err := aside.Store.State(core.DefaultGroup)
		if err != nil {
			return false
		}
		lacks, err := runs.Compare(aside.Store, state)
		return err == nil && lacks == ""
	})
}

// readEarlierRecovery corrects the history of a description whose log has begun a new one, and
// sets Awaits to the survivors that have yet to join it. Their hosts may not have taken step 3.
func (d *Data) readEarlierRecovery(found *Description) error {
	state, err := d.Store.State(core.DefaultGroup)
	if err != nil {
		return err
	}
	file, _ := nodedir.ReadAudit(vfs.OS(), d.dir) // a damaged one is replaced
	last, _ := nodedir.DecodeAudit(file)
	for e, err := range nodedir.Entries(d.Store, state.Snapshot.Index+1, state.Last.Index+1) {
		if err != nil {
			return err
		}
		if e.Kind != core.EntryNoop {
			continue
		}
		if a, ok := nodedir.DecodeAudit(e.Data); ok {
			last = a
		}
	}
	if last.Confirm != "" || last.History.ID == 0 {
		return nil
	}
	if last.History.After == found.History {
		found.History, found.After = last.History.ID, last.History.After
	}
	members, _, _ := core.DecodeMembership(found.Logs[0].Members) // readEnd has encoded them
	for _, id := range members.With(core.Joining) {
		if last.History.ID == found.History && slices.Contains(last.Survivors, id) {
			found.Awaits = append(found.Awaits, id)
		}
	}
	return nil
}
