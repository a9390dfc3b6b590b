package server

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// entryOverhead is about the most bytes that a store adds to the data of an entry.
const entryOverhead = 64

// claimDir opens the records of the data directory, which is locked. If the configuration names
// another store than the one that keeps the log, it converts the log first.
func (c Config) claimDir(
	ctx context.Context, disk *space.Disk, l *loading,
) (*records.Records, error) {
	found, err := nodedir.ReadIdentity(nodedir.Corrected(c.fs()), c.Dir) // openRecords reports err
	isNamed := !c.isDefaultStore || c.Store.Name != defaults.Store       // also after Complete
	former := c
	if err == nil && isNamed && found.Store != c.Store.Name {
		former.Store = Plugin{Name: found.Store}
		if c.OptionsOf != nil {
			former.Store.Options = c.OptionsOf(found.Store)
		}
	}
	r, err := former.openSettled(disk)
	if err != nil || former.Store.Name == c.Store.Name {
		return r, err
	}
	from, to, began := former.Store.Name, c.Store.Name, time.Now()
	c.Log.Info("converting the log", "from", from, "to", to)
	amount, err := c.convert(ctx, former, r, disk, l)
	if err == nil {
		c.Log.Info("the log is converted", "machines", amount.Groups, "entries", amount.Entries,
			"bytes", amount.Bytes, "took", time.Since(began).Round(time.Millisecond))
		return c.openSettled(disk)
	}
	if now, lost := nodedir.ReadIdentity(c.fs(), c.Dir); lost != nil || now.Store != from {
		return nil, err // the commit may have taken effect
	}
	if ctx.Err() != nil {
		return nil, records.ErrInterrupted
	}
	// The cause is not wrapped: on a full disk the node would try again for ever.
	return nil, mismatch("Store", "the log cannot be converted to store %s: %v. To start as before, "+
		"set %s to %s", to, err, Field("Store"), from)
}

// openSettled is openRecords, and deletes the log that a conversion has replaced or not finished.
func (c Config) openSettled(disk *space.Disk) (*records.Records, error) {
	r, err := c.openRecords(disk)
	if err != nil || r.Identity().UnusedStore == "" {
		return r, err
	}
	if _, err := r.Identity().DeleteUnused(c.fs(), c.Dir); records.IsFatal(err) {
		return nil, err
	} else if err != nil {
		c.Log.Warn("an unused log cannot be deleted; the node tries again at its next start", "err", err)
	}
	return c.openRecords(disk) // they hold a copy of the identity
}

// convert converts the log of former, whose records are r, to c.Store.
func (c Config) convert(
	ctx context.Context, former Config, r *records.Records, disk *space.Disk, l *loading,
) (a nodedir.Amount, err error) {
	what := fmt.Sprintf("converting the log from %s to %s", former.Store.Name, c.Store.Name)
	l.convert(&what)
	defer l.convert(nil)
	former.Machine.Name = cmp.Or(r.Identity().Machine, c.Machine.Name) // the flag is checked later
	machineDir := former.machineDir()
	store, err := former.openStore()
	if err != nil {
		return a, err
	}
	defer store.Close() // it is only read
	if _, hasSnapshots := store.(core.SnapshotStore); !hasSnapshots && r.HasLostOuterLog(store) {
		return a, fmt.Errorf("store %s does not find the log; give it the options that it had",
			former.Store.Name)
	}
	if err := cmp.Or(r.CheckSource(store), former.checkOnlyLog(machineDir, store)); err != nil {
		return a, err
	}
	src := nodedir.Source{Store: store, Progress: func(step string, done, total int64) {
		l.convert(new(fmt.Sprintf("%s: %s, %d of %d entries", what, step, done, total)))
	}}
	if a, err = src.Measure(ctx); err != nil {
		return a, err
	}
	// A store may fill only half of each page, or hold an entry twice while it compacts.
	need := 2 * (a.Bytes + entryOverhead*int64(a.Entries))
	if spare, isKnown := disk.Spare(); isKnown && spare < need {
		return a, fmt.Errorf("the copy needs up to %v, and the disk has %v free beyond its reserve",
			humanize.IBytes(uint64(need)), humanize.IBytes(uint64(spare)))
	}
	if err := prepareMachineDir(former, machineDir, store); err != nil {
		return a, err
	}
	return src.Convert(ctx, c.fs(), c.Dir, c.Store.Name, c.openStore)
}

func (c Config) openStore() (core.Store, error) {
	return plugins.OpenStore(c.Store.Name, c.env(), c.Store.Options)
}

// checkOnlyLog checks that the directory of the store has no other files, because a conversion
// deletes it. machineDir is as for prepareMachineDir.
func (c Config) checkOnlyLog(machineDir string, store core.Store) error {
	dir := c.storeDir()
	owner, knowsFiles := core.As[core.OwningStore](store)
	if !knowsFiles && machineDir == dir && c.Machine.Name != defaults.Machine {
		return fmt.Errorf("machine %s may have files in %s, which would be deleted; move them away, "+
			"and create the directory %s", c.Machine.Name, dir, nodedir.Machine(c.Dir))
	}
	files, _ := os.ReadDir(dir) // a store need not have one
	for _, f := range files {
		if knowsFiles && !owner.OwnsFile(f.Name()) && !vfs.IsIncidental(f.Name()) {
			return fmt.Errorf("%s is no part of the log, and would be deleted; move it away",
				filepath.Join(dir, f.Name()))
		}
	}
	return nil
}
