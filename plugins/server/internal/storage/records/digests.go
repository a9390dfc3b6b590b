package records

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// A new digest is written at once, but at most once per digestsPeriod after a burst of so many.
const (
	digestsPeriod = time.Second
	digestsBurst  = 8
)

// Digests holds the newest agreed digest of each replica, and writes them to nodedir.DigestsName.
// Keep and Kept may be called from several goroutines, and do not wait for the disk.
type Digests struct {
	records *Records
	log     *slog.Logger
	disk    core.DiskID   // of the data directory
	changed chan struct{} // capacity 1; it has an element while the file is outdated
	failing bool          // the last write has failed; only for Run and Flush

	mu      sync.Mutex
	byGroup map[core.GroupID]nodedir.Digest
}

// OpenDigests reads the digests of the earlier run, after Begin and ReadReplicas. A file that is
// missing or cannot be read costs only the comparison. That is logged if there is a log to replay,
// unless the earlier run was that of a version without digests.
func OpenDigests(r *Records, store core.Store, log *slog.Logger) *Digests {
	d := &Digests{
		records: r, log: log, disk: r.Identity().Disk, changed: make(chan struct{}, 1),
		byGroup: map[core.GroupID]nodedir.Digest{},
	}
	list, err := nodedir.ReadDigests(r.fs, r.dir)
	for _, kept := range list {
		d.byGroup[kept.Group] = kept
	}
	isLost := err != nil && r.hadDigests
	if state, _ := store.State(core.DefaultGroup); isLost && state.Last.Index > 0 {
		log.Warn("the saved checksums cannot be read, so the node starts without checking that its "+
			"log gives the same state as before", "err", err)
	}
	d.signal()
	return d
}

// Keep replaces the digest of a group, and sets its owner. One without a Sum discards it.
func (d *Digests) Keep(next nodedir.Digest) {
	next.DigestOwner = d.ownerOf(next.Group)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byGroup[next.Group] != next {
		d.byGroup[next.Group] = next
		d.signal()
	}
}

// Kept returns the digest of a group; zero if there is none, or if it is that of another replica.
func (d *Digests) Kept(g core.GroupID) nodedir.Digest {
	d.mu.Lock()
	kept := d.byGroup[g]
	d.mu.Unlock()
	if !d.isValid(kept) {
		return nodedir.Digest{}
	}
	return kept
}

func (d *Digests) isValid(kept nodedir.Digest) bool {
	return kept.Sum != 0 && kept.Disk != 0 && kept.DigestOwner == d.ownerOf(kept.Group)
}

// ownerOf identifies the current replica of a group. Its Disk is zero if there is none.
func (d *Digests) ownerOf(g core.GroupID) nodedir.DigestOwner {
	owner := nodedir.DigestOwner{Cluster: d.records.History().ID}
	if g == core.DefaultGroup {
		owner.History, owner.Disk = owner.Cluster, d.disk
		return owner
	}
	list := d.records.Replicas()
	byGroup := func(r nodedir.Replica, g core.GroupID) int { return cmp.Compare(r.Group, g) }
	if i, found := slices.BinarySearchFunc(list, g, byGroup); found {
		owner.History, owner.Disk = list[i].History.ID, list[i].Disk
	}
	return owner
}

func (d *Digests) signal() {
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

// Run writes the digests whenever they have changed, until ctx ends. Errors: as Flush.
func (d *Digests) Run(ctx context.Context) error {
	for due := time.Now().Add(-digestsBurst * digestsPeriod); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-d.changed:
		}
		if err := d.write(); err != nil {
			return err
		}
		if earliest := time.Now().Add(-digestsBurst * digestsPeriod); due.Before(earliest) {
			due = earliest
		}
		due = due.Add(digestsPeriod)
		if d.failing {
			due = time.Now().Add(digestsPeriod)
		}
		if sleep.For(ctx, time.Until(due)) != nil {
			return nil
		}
	}
}

// Flush writes the digests if they have changed, after Run has returned. It returns only errors for
// which IsFatal holds. After any other, such as a full disk, the file keeps its older digests.
func (d *Digests) Flush() error {
	select {
	case <-d.changed:
		return d.write()
	default:
		return nil
	}
}

func (d *Digests) write() error {
	d.mu.Lock()
	maps.DeleteFunc(d.byGroup, func(_ core.GroupID, kept nodedir.Digest) bool {
		return !d.isValid(kept)
	})
	list := slices.Collect(maps.Values(d.byGroup))
	d.mu.Unlock()
	slices.SortFunc(list, func(a, b nodedir.Digest) int { return cmp.Compare(a.Group, b.Group) })
	err := d.replace(list)
	if err == nil || IsFatal(err) {
		d.failing = false
		return err
	}
	if !d.failing {
		d.log.Warn("the checksums with which the next start checks the state cannot be saved; no data "+
			"is lost, and the node retries", "err", err)
	}
	d.failing = true
	d.signal()
	return nil
}

// replace writes the digests, unless another directory has taken the place of this one.
func (d *Digests) replace(list []nodedir.Digest) error {
	r := d.records
	return r.replaceInPlace(func() error { return nodedir.WriteDigests(r.fs, r.dir, list) })
}
