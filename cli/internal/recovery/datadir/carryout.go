package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// asideSuffix and Recovery.Confirm are appended to the names of what is set aside.
const asideSuffix = ".before-"

// carryOut carries out the plan on the directories of this host. The audit is written last, as
// it says that the recovery is done. After an error, the same recovery can be repeated.
func (v *recovery) carryOut() error {
	now := time.Now()
	audit := v.best.audit
	if audit == nil {
		var err error
		if audit, err = v.newAudit(now); err != nil {
			return err
		}
	}
	for _, step := range []func(*Survivor) error{
		(*Survivor).renew,
		v.setAside,
		func(s *Survivor) error { return v.extendLog(s, audit, now) },
		func(s *Survivor) error { return v.beginHistory(s, audit) },
		func(s *Survivor) error {
			return replaceAudit(v.fs, s.Dir, audit, asideSuffix+v.Recovery.Confirm)
		},
	} {
		for i := range v.Recovery.Survivors {
			s := &v.Recovery.Survivors[i]
			if s.Dir == "" {
				continue
			}
			if err := step(s); err != nil {
				return fmt.Errorf("recover %s: %w", s.Dir, err)
			}
		}
	}
	v.Done = true
	return nil
}

// renew ends the votes of the other replicas of a survivor whose store has lost its end. Otherwise
// they stay: they belong to the disk ids in nodedir.Replicas, not to that of the directory.
func (s *Survivor) renew() error {
	if !s.Renewed {
		return nil
	}
	return renewReplicas(s.Dir)
}

// setAside renames the store and the snapshots of a survivor whose log does not continue. A
// repeated recovery finds them renamed. Of a store with other groups, it leaves these.
func (v *recovery) setAside(s *Survivor) error {
	if s == v.best {
		return nil
	}
	switch others, err := hasOthers(s.data.Store); {
	case err != nil:
		return err
	case others:
		suffix := asideSuffix + v.Recovery.Confirm
		return v.Stores.setGroupsAside(s.owner, s.Dir, s.data.Store, suffix, core.DefaultGroup)
	}
	for _, path := range []string{filepath.Join(s.Dir, s.owner.Store), nodedir.Snapshots(s.Dir)} {
		err := v.fs.Rename(path, path+asideSuffix+v.Recovery.Confirm)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return v.fs.SyncDir(s.Dir)
}

// extendLog appends the audit and the new members to the log that continues. The node is their only
// voter, and elects itself.
func (v *recovery) extendLog(s *Survivor, audit []byte, now time.Time) error {
	if s != v.best {
		return nil
	}
	path := filepath.Join(s.Dir, s.owner.Store)
	if s.audit != nil { // may not be durable yet: opening the store syncs it
		store, err := v.Stores.open(s.owner, s.owner.Store, path)
		if err != nil {
			return err
		}
		return store.Close()
	}
	members, err := v.after.AppendBinary(nil)
	if err != nil {
		return err
	}
	stamp := now.UnixNano()
	if s.Last.Index > s.state.Start.Index {
		page, err := s.data.Store.Entries(nil, core.DefaultGroup, s.Last.Index, s.Last.Index+1, 1)
		if err != nil {
			return err
		}
		stamp = max(stamp, page[0].Time)
	}
	hard := s.state.Hard
	hard.Term, hard.Vote = hard.Term.NextEra(), s.Node
	at := func(n core.Index) core.Position {
		return core.Position{Term: hard.Term, Index: s.Last.Index + n}
	}
	store, err := v.Stores.open(s.owner, s.owner.Store, path)
	if err != nil {
		return err
	}
	err = store.Write([]core.Update{{Group: core.DefaultGroup, Hard: hard, Entries: []core.Entry{
		{Position: at(1), Kind: core.EntryNoop, Time: stamp, Data: audit},
		{Position: at(2), Kind: core.EntryMembership, Time: stamp, Data: members},
	}}})
	return closeAll(err, store)
}

// beginHistory writes the new history into the directory of the log that continues. The other
// survivors have no log any more and may have forgotten votes, so they become new disks.
func (v *recovery) beginHistory(s *Survivor, audit []byte) error {
	owner := s.owner
	owner.Removed, owner.Forming, owner.RestoredIndex = false, false, 0
	if owner.History.ID != 0 { // zero: an earlier attempt has done it
		owner.History = owner.History.Next()
	}
	if s != v.best {
		owner.Disk, owner.Lost = nodedir.NewDisk(), true
	} else if begun := core.DecodeHistory(audit); begun.ID != 0 {
		owner.History = begun
	}
	if err := setOwner(v.fs, s.Dir, owner); err != nil {
		return err
	}
	return forgetCopies(v.fs, s.Dir)
}

// forgetCopies removes the evidence that peers are older copies. The operator has chosen the
// survivors, and one of them may be such a copy.
func forgetCopies(fsys vfs.FS, dir string) error {
	runs, err := nodedir.ReadRuns(fsys, dir)
	if err != nil || len(runs.Heard) == 0 {
		return err
	}
	for id, heard := range runs.Heard {
		runs.Heard[id] = nodedir.PeerRun{Disk: heard.Disk, Run: heard.Run}
	}
	return runs.Write(fsys, dir)
}

// newAudit returns the audit of this recovery. It begins a new history, by which clients and the
// lost nodes notice the recovery. Its id is drawn on the machine of the log that continues.
func (v *recovery) newAudit(now time.Time) ([]byte, error) {
	a := nodedir.Audit{
		Recovered: true, Time: now.UTC().Format(time.RFC3339), Survivors: v.RecoverRequest.Survivors,
		Lost: v.Lost, Last: v.best.Last, Before: v.Before, After: v.After,
	}
	if v.best.Dir != "" {
		a.History = v.best.owner.History.Next()
		a.History.ID, a.History.From = nodedir.NewHistory(), v.best.Last.Index
	}
	audit, err := json.Marshal(a)
	if err != nil {
		return nil, fmt.Errorf("encode audit: %w", err)
	}
	return audit, nil
}

// replaceAudit writes an audit into a data directory. That of an earlier recovery gets the suffix.
func replaceAudit(fsys vfs.FS, dir string, audit []byte, suffix string) error {
	path := filepath.Join(dir, nodedir.AuditName)
	old, err := nodedir.ReadAudit(fsys, dir)
	if err != nil && !errors.Is(err, core.ErrCorrupt) {
		return err
	}
	if old != nil {
		was, _ := nodedir.DecodeAudit(old)
		is, _ := nodedir.DecodeAudit(audit)
		if was.Last == is.Last && was.Before == is.Before && was.After == is.After {
			return fsys.SyncDir(dir) // an earlier attempt has written it
		}
	}
	if old != nil || err != nil {
		if err := fsys.Rename(path, path+suffix); err != nil {
			return err
		}
	}
	return nodedir.WriteAudit(fsys, dir, audit)
}
