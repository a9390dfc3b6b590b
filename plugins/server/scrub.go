package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/scrub"
)

// removalTime is how long a node waits before it replaces a removed file, in case its whole
// directory is being removed.
const removalTime = 100 * time.Millisecond

// newScrubber returns the scrubber of the store and of these snapshots.
func (p *parts) newScrubber(fsys vfs.FS, snapshots core.Snapshots) *scrub.Scrubber {
	c := scrub.Config{
		Log: p.config.Log, Clock: p.clock, Files: p.records.SmallFiles(), Store: p.store, End: p.end,
		Period: p.config.CheckFiles,
		IsOpen: func(g core.GroupID) bool { return p.replicas.Get(g) != nil },
		Unchecked: func() string {
			if found, err := nodedir.HasFiles(fsys, p.config.storeDir()); err == nil && !found {
				return ""
			}
			return fmt.Sprintf("the store %s cannot check its files", p.config.Store.Name)
		},
		CheckSnapshot: func(g core.GroupID, meta core.SnapshotMeta, pace func(int) error) error {
			return readSnapshot(snapshots, g, meta, pace)
		},
	}
	if files, ok := snapshots.(*snapfile.Directory); ok {
		c.CheckSnapshot = files.Check
	}
	return scrub.New(c)
}

// readSnapshot reads a snapshot that a store keeps, whose reader checks it.
func readSnapshot(
	from core.Snapshots, g core.GroupID, meta core.SnapshotMeta, pace func(int) error,
) error {
	const pieceBytes = 256 << 10
	body, err := from.Open(g, meta.Position)
	if errors.Is(err, core.ErrNoSnapshot) {
		err = nodedir.Corrupt(fmt.Errorf("snapshot %v of group %d: %w", meta.Position, g, err))
	}
	if err != nil {
		return err
	}
	defer body.Close()
	for off := int64(0); off < body.Size() && err == nil; off += pieceBytes {
		var n int64
		if n, err = io.Copy(io.Discard, io.NewSectionReader(body, off, pieceBytes)); err == nil {
			err = pace(int(n))
		}
	}
	return err
}

// checkPresent is Records.Present, after an attempt to replace the files that were removed. If
// that lacks room, the node keeps running, because its memory and its open files may have the only
// copy. It acknowledges no write until a later call succeeds.
func (p *parts) checkPresent(ctx context.Context) error {
	err := p.records.Present()
	if err == nil {
		p.scrubber.EndRescue()
		p.ended.Resume()
	}
	if !errors.Is(err, core.ErrCorrupt) {
		return err
	}
	if sleep.For(ctx, removalTime) != nil {
		return err
	}
	removal := p.records.SmallFiles().Removal(err)
	isCured := func() bool { return p.records.Present() == nil }
	var obstacle error
	if removal != nil {
		obstacle = p.scrubber.Rescue(removal, isCured)
	}
	if errors.Is(obstacle, core.ErrFull) && p.disk.Release() {
		obstacle = p.scrubber.Rescue(removal, isCured)
	}
	if isCured() || errors.Is(obstacle, core.ErrFull) && p.ended.Suspend() {
		return nil
	}
	return err
}
