package records

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Config describes a node and its data directory. All fields but the functions are required.
type Config struct {
	FS      vfs.FS
	Dir     string // the data directory, which exists and is locked
	Node    core.NodeID
	Cluster string
	Store   string // the name of the plugin
	Machine string // the name of the plugin

	// MakeRoom is called after a write has found the disk full. It reports whether it has freed space.
	MakeRoom func() bool
	// Repaired is called for each file in which Open has corrected a flipped bit.
	Repaired func(path string)
	// Skipped is called if Open continues without nodedir.HeardName, which is damaged.
	Skipped func(damage error)
}

func (c Config) storeDir() string { return filepath.Join(c.Dir, c.Store) }

// Records are the identity and the incarnations in the data directory of a running node. The
// methods may be called from several goroutines; the files change one at a time.
type Records struct {
	// Recovery is the last recovery that the node has survived, or zero. It does not change.
	Recovery nodedir.Audit

	fs    vfs.FS
	dir   string
	store string      // directory of the store's files, if it has any
	files *storeFiles // those that the store uses

	copies *copies // fs

	machine  string      // the name of the running machine
	makeRoom func() bool // may be nil

	mu    sync.Mutex
	owner nodedir.Identity
	runs  nodedir.Runs
	held  heldFiles // while the node runs
	// isRevoked means that the file names the previous incarnation as the last one; see Revoke.
	isRevoked bool
	isUnsaved bool   // runs.Heard is newer than the file
	run       uint32 // runs.Last at the start

	// named has the groups that the file may have a valid entry for in nodedir.Runs.Written. A write
	// that has found the disk full may still have replaced the file.
	named map[core.GroupID]bool
	// isUnmarked means that a mark is missing, or that the file has an entry without one.
	isUnmarked bool

	former map[core.NodeID]uint32 // see Hear

	dropped    atomic.Pointer[string] // runs.Dropped after Begin
	unrecorded atomic.Pointer[error]  // why progress is not on the disk; nil: it is

	hadDigests bool // runs.HasDigests of the previous incarnation; constant after Open

	known    atomic.Pointer[core.History]      // owner.History, without mu
	replicas atomic.Pointer[[]nodedir.Replica] // as last saved, without mu
	written  written

	heard atomic.Pointer[map[core.NodeID]nodedir.PeerRun] // runs.Heard, without mu
}

// Open claims the data directory for the node. If the log has had entries, it checks that
// the store still has files: the store would create new ones. Errors: *OwnerError,
// core.ErrCorrupt.
func Open(c Config) (*Records, error) {
	r := &Records{dir: c.Dir, store: c.storeDir(), held: heldFiles{}, copies: newCopies(c.FS, c.Dir)}
	r.fs, c.FS, r.former = r.copies, r.copies, map[core.NodeID]uint32{}
	r.named = map[core.GroupID]bool{}
	r.files, r.machine, r.makeRoom = newStoreFiles(r.store), c.Machine, c.MakeRoom
	err := r.withRoom(func() error { return repair(c) })
	if err == nil {
		r.owner, err = claim(c)
	}
	if err != nil {
		return nil, err
	}
	if audit, err := nodedir.ReadAudit(c.FS, c.Dir); err == nil { // the start reports an error
		r.Recovery, _ = nodedir.DecodeAudit(audit)
	}
	known := r.owner.History
	r.known.Store(&known)
	r.runs, err = nodedir.ReadRuns(c.FS, c.Dir)
	r.run, r.hadDigests = r.runs.Last, r.runs.HasDigests
	if newer, damage := nodedir.ReadHeard(c.FS, c.Dir); newer != nil {
		r.runs.Heard = newer
	} else if errors.Is(damage, core.ErrCorrupt) && c.Skipped != nil {
		c.Skipped(damage)
		_ = c.FS.Remove(filepath.Join(c.Dir, nodedir.HeardName)) // or the next start warns again
	}
	r.heard.Store(new(r.runs.Heard))
	if err == nil && r.runs.Older.Node != 0 {
		err = SetBack(c.Dir, r.runs.Older)
	}
	if err != nil || r.runs.Reach == nil {
		return r, err
	}
	found, err := nodedir.HasFiles(c.FS, r.store)
	if err == nil && !found {
		err = r.runs.Missing(r.dir, r.owner, "the log is gone", true)
	}
	return r, err
}

// StoreFS returns the file system for the store. If the store uses it as a vfs.Tracker, Present
// checks its files.
func (r *Records) StoreFS() vfs.FS { return tracker{r.copies.FS, r.files} }

// Begin checks that the log is the one that the directory has held, numbers this incarnation, and
// records the machine. The number is durable before any peer learns it. Errors: core.ErrCorrupt.
func (r *Records) Begin(store core.Store, clock core.Clock) error {
	return r.begin(store, time.Unix(0, clock.Wall()))
}

func (r *Records) begin(store core.Store, now time.Time) error {
	err := r.runs.Check(store, r.dir, r.owner)
	if err != nil {
		return err
	}
	next := r.next(now)
	next.Dropped = cmp.Or(droppedBy(store), next.Dropped)
	r.dropped.Store(new(next.Dropped))
	// A leader may replace entries that are not committed, so only the committed ones are kept.
	if next.Reach, err = r.committed(store); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if owner := r.owner; owner.Machine != r.machine {
		owner.Machine = r.machine
		if err := r.setOwner(owner); err != nil {
			return err
		}
	}
	next.Disk = r.owner.Disk // committed may have renewed it
	r.written.last, r.run = slices.Clone(next.Written), next.Last
	if err := r.withRoom(func() error { return nodedir.AddChecksums(r.fs, r.dir) }); err != nil {
		return err
	}
	if _, err := nodedir.ReadAudit(r.fs, r.dir); errors.Is(err, core.ErrCorrupt) {
		r.copies.forget(nodedir.AuditName) // so that no repair undoes that of the operator
	}
	return r.save(next)
}

// CheckSource checks the log before it is converted, as Begin does. It records a write that the
// store has dropped, which the next store cannot know of. Errors: core.ErrCorrupt.
func (r *Records) CheckSource(store core.Store) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.runs
	next.Dropped = droppedBy(store)
	if err := r.runs.Check(store, r.dir, r.owner); err != nil || next.Dropped == "" || next.Last == 0 {
		return err
	}
	return r.save(next)
}

// HasLostOuterLog reports whether the node has had a log outside the directory of its store, and
// the store is empty now. Begin does not refuse that, because peers may have the data.
func (r *Records) HasLostOuterLog(store core.Store) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err := store.State(core.DefaultGroup)
	return errors.Is(err, core.ErrNoGroup) && r.owner.History.ID != 0 && r.runs.Reach == nil
}

// maxFirstOffset bounds the random part of the number of a first incarnation.
const maxFirstOffset = 1 << 24

// next returns the record with a new incarnation. Its number is above all earlier ones, even if the
// clock was set back; and it depends on the clock, so that a node with a new disk does not repeat
// its old numbers.
func (r *Records) next(now time.Time) nodedir.Runs {
	next := r.runs
	next.Disk, next.HasDigests = r.owner.Disk, true
	byClock := node.Incarnation(now)
	if next.Last == 0 && byClock == node.Incarnation(now.Add(time.Second)) {
		byClock += rand.Uint32N(maxFirstOffset) // the clock is out of range: all disks get its bound
	}
	next.Begin(max(next.Last+1, byClock))
	return next
}

// save writes the incarnations. The caller holds mu.
func (r *Records) save(next nodedir.Runs) error {
	written := next
	written.NeedsMarks = len(next.Written) > 0
	if r.isRevoked {
		written.Last = max(written.Before, 1) // zero, after the file was lost, would read as damage
	}
	err := r.withRoom(func() error { return written.Write(r.fs, r.dir) })
	if err == nil {
		r.runs, r.isUnsaved = next, false
		clear(r.named)
	}
	if err == nil || vfs.IsFull(err) {
		for _, w := range next.Written {
			r.named[w.Group] = true
		}
	}
	if err == nil {
		err = errors.Join(r.mark(), allocateHeard(r))
	}
	return err
}

// Incarnation returns the number of this incarnation.
func (r *Records) Incarnation() uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.run
}

// Identity returns the identity of the data directory.
func (r *Records) Identity() nodedir.Identity {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.owner
}

// renew gives the directory a new disk id if the node has run before and the log is empty: the node
// may have forgotten its votes.
func (r *Records) renew() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.runs.Last == 0 {
		return nil
	}
	forgotten := r.runs
	forgotten.Disk = 0 // fits both ids, if the power fails before the next write
	if err := r.save(forgotten); err != nil {
		return err
	}
	owner := r.owner
	owner.Disk = nodedir.NewDisk()
	return r.setOwner(owner)
}

// setOwner writes the identity, unless the files were removed. The caller holds mu.
func (r *Records) setOwner(owner nodedir.Identity) error {
	err := r.held.check()
	if err == nil {
		err = r.withRoom(func() error { return owner.Write(r.fs, r.dir) })
	}
	if err != nil {
		return err
	}
	r.owner = owner
	path := filepath.Join(r.dir, nodedir.IdentityName)
	if r.held[path] == nil {
		return nil
	}
	return r.held.open(path) // writing has replaced the file
}

// Hold opens the files that the node relies on, to notice if they are removed.
func (r *Records) Hold() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.held.open(filepath.Join(r.dir, nodedir.IdentityName)); err != nil {
		return err
	}
	if err := r.held.open(r.store); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil // the store has no files here
}

// Present checks that the files are still there. Errors: core.ErrCorrupt; after any other
// error, the result is unknown.
func (r *Records) Present() error {
	r.mu.Lock()
	err := r.held.check()
	r.mu.Unlock()
	if err != nil {
		return err
	}
	return r.files.check()
}

// Explain takes the error with which the node ends, or nil. If a file that Hold has opened was
// removed, Explain returns a core.ErrCorrupt that names the removal instead. Any read or write may
// fail before Present notices the removal.
func (r *Records) Explain(err error) error {
	if err == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if gone := r.held.check(); errors.Is(gone, core.ErrCorrupt) {
		return gone
	}
	return err
}

// Release closes the files of Hold.
func (r *Records) Release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held.close()
}

// Learn writes the history of the cluster, once it is known or has changed.
func (r *Records) Learn(known core.History) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := r.owner
	owner.History, owner.Lost = known, false
	err := r.setOwner(owner)
	if vfs.IsFull(err) {
		return fmt.Errorf("%w. Start the node again: it then waits for disk space", err)
	}
	if err != nil {
		return err
	}
	r.known.Store(&known)
	return nil
}

// History returns the known history of the cluster. It does not block.
func (r *Records) History() core.History { return *r.known.Load() }

// NoteApplied records the last applied entry of core.DefaultGroup, whose status is g. That entry is
// committed and durable here, unless it is the end of a leader's snapshot: the machine restores
// that while the store may still have another entry at its index.
func (r *Records) NoteApplied(store core.Store, g core.GroupStatus) error {
	applied := g.AppliedIndex
	if applied < g.FirstIndex {
		state, err := store.State(core.DefaultGroup)
		if err != nil || state.Start.Index < applied {
			return nil // the next call records it
		}
	}
	term, err := store.Term(core.DefaultGroup, applied)
	if errors.Is(err, core.ErrCompacted) || errors.Is(err, core.ErrClosed) {
		return nil // the next call records it
	}
	if errors.Is(err, core.ErrCorrupt) { // not fatal: the check of the files reports and repairs it
		return fmt.Errorf("read the log: %v", err)
	}
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	return r.extend(nodedir.Reach{Term: term, Index: applied})
}

// extend records how far the logs reach now: that of core.DefaultGroup to an entry. If they have
// grown, it raises the incarnation number, so that peers can tell earlier copies of the directory.
func (r *Records) extend(to nodedir.Reach) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.runs
	next.Reach, next.Written = &to, r.written.list()
	switch old := r.runs.Reach; {
	case old == nil:
		if found, err := nodedir.HasFiles(r.fs, r.store); err != nil || !found {
			return err // the store has no files that could be missing
		}
	case !to.Closed && to.Index <= old.Index:
		next.Reach = old
	}
	hasGrown := next.Reach != r.runs.Reach || !slices.Equal(next.Written, r.runs.Written)
	if !hasGrown && !r.isUnsaved && !r.isUnmarked {
		r.unrecorded.Store(nil)
		return nil
	}
	if to.Closed {
		next.Dropped = ""
	}
	if hasGrown && !to.Closed && next.Last < LostRun-2*nodedir.NumberStep {
		next.Last += nodedir.NumberStep
	}
	err := r.save(next)
	if err != nil && !IsFatal(err) && len(next.Heard) > 0 && (!keepHeard(r) || hasGrown) {
		err = fmt.Errorf("an older copy of a data directory may not be detected: %w", err)
		r.unrecorded.Store(&err)
	} else {
		r.unrecorded.Store(nil)
	}
	return err
}

// committed returns the last entry that is known to be committed; nil for a store without files in
// the directory, and for an empty log, after which it renews the disk id.
func (r *Records) committed(store core.Store) (*nodedir.Reach, error) {
	state, err := store.State(core.DefaultGroup)
	if errors.Is(err, core.ErrNoGroup) {
		return nil, r.renew()
	}
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	if found, err := nodedir.HasFiles(r.fs, r.store); err != nil || !found {
		return nil, err
	}
	at := nodedir.Reach{Index: max(min(state.Hard.Commit, state.Last.Index), state.Start.Index)}
	if at.Term, err = store.Term(core.DefaultGroup, at.Index); err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return &at, nil
}

// IsFatal reports whether the node must stop after an error of its data directory.
func IsFatal(err error) bool {
	return errors.Is(err, core.ErrCorrupt) || errors.Is(err, vfs.ErrSync)
}

// RecordTLS writes how many of the transports have TLS, if that has changed.
func (r *Records) RecordTLS(has nodedir.Coverage) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := r.owner
	if owner.PeerTLS == has {
		return nil
	}
	owner.PeerTLS = has
	return r.setOwner(owner)
}

// RecordRemoval writes that the node was removed from the cluster, unless that is written already.
func (r *Records) RecordRemoval() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := r.owner
	if owner.Removed {
		return nil
	}
	owner.Removed = true
	return r.setOwner(owner)
}
