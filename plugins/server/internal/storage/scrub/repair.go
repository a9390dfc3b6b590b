package scrub

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// The pause between two attempts of a repair doubles from minRetry to maxRetry.
const (
	minRetry = 50 * time.Millisecond
	maxRetry = 5 * time.Second
)

// The obstacles of a repair, beside the errors of the disk.
var (
	errPending = errors.New("the repair waits for a new snapshot, which needs a leader of the " +
		"machine and free disk space")
	errClosedReplica = errors.New("the repair waits until a damaged replica, which is not running, " +
		"is replaced or its machine is dropped")
	errPermanent = errors.New("the store cannot repair this damage")
)

// damage is damage that is not repaired yet. Scrubber.mu guards err and obstacle.
type damage struct {
	place
	err      error
	found    time.Time
	obstacle error // of the last attempt

	list  []core.Damage // of the log, by the last check; nil: only a read has found it
	due   time.Time     // of the next attempt
	pause time.Duration // before it
}

func (s *Scrubber) isKnown(at place) bool {
	return slices.ContainsFunc(s.damaged, func(d *damage) bool { return d.place == at })
}

// found begins the repair of a place, unless that has begun.
func (s *Scrubber) found(at place, err error, list []core.Damage) {
	if s.isKnown(at) {
		return
	}
	s.config.Log.Error("a file is damaged; the node tries to repair it by itself, so keep the node "+
		"running until it logs the repair", "err", err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Found++
	s.damaged = append(s.damaged, &damage{place: at, err: err, found: time.Now(), list: list})
}

// repairAll makes the attempts that are due. It returns the time of the next, or latest if that is
// earlier, and whether a repair waits for a snapshot.
func (s *Scrubber) repairAll(latest time.Time) (next time.Time, isPending bool) {
	for _, d := range slices.Clone(s.damaged) {
		if !time.Now().Before(d.due) {
			s.attempt(d)
		}
	}
	next = latest
	for _, d := range s.damaged {
		isPending = isPending || d.obstacle == errPending
		if d.due.Before(next) {
			next = d.due
		}
	}
	return next, isPending
}

// attempt makes one attempt of a repair, and records its result.
func (s *Scrubber) attempt(d *damage) {
	start := time.Now()
	err := s.repair(d)
	d.pause = min(max(2*d.pause, minRetry), maxRetry)
	d.due = time.Now().Add(d.pause)
	switch {
	case err == nil:
		s.addRepair(d.err, d)
		return
	case s.isStopping(err):
		return
	case isFatal(err):
		s.config.End(err)
	case err == errPermanent: // each attempt reads the whole log
		d.due = time.Now().Add(max(minPause, pauseFactor*time.Since(start)))
	}
	if err != errPending && (d.obstacle == nil || d.obstacle.Error() != err.Error()) {
		s.config.Log.Error("a damaged file cannot be repaired; keep the node running so that it "+
			"retries, and run tidelock cluster why", "err", d.err, "cause", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d.obstacle = err
	if len(d.list) > 0 {
		d.err = d.list[0].Err
	}
}

// isFatal reports whether the contents of the disk are unknown after an error.
func isFatal(err error) bool {
	return errors.Is(err, vfs.ErrSync) || errors.Is(err, core.ErrPoisoned)
}

// repair returns nil once the damage is gone, and else the obstacle.
func (s *Scrubber) repair(d *damage) error {
	switch {
	case d.file != "":
		return s.config.Files.Rewrite(d.file)
	case d.snapshot != 0:
		return s.replaceSnapshot(d.group, d.snapshot)
	}
	return s.repairLog(d)
}

// replaceSnapshot need not check the new snapshot: the node reads one back before it records it.
func (s *Scrubber) replaceSnapshot(g core.GroupID, i core.Index) error {
	state, err := s.config.Store.State(g)
	switch {
	case errors.Is(err, core.ErrNoGroup), err == nil && state.Snapshot.Index != i:
		return nil
	case err != nil:
		return err
	case !s.config.IsOpen(g):
		return errClosedReplica
	}
	s.node.ReplaceSnapshot(g, i)
	return errPending
}

// repairLog has the node drop the damaged entries, and then the store repair its files. A check
// decides whether that has succeeded.
func (s *Scrubber) repairLog(d *damage) error {
	store, ok := core.As[core.CheckedStore](s.config.Store)
	if !ok {
		return errPermanent
	}
	if err := s.dropEntries(d.list); err != nil {
		return err
	}
	failure := store.Repair(s.pacer.pace)
	if failure != nil && !errors.Is(failure, core.ErrCorrupt) {
		return failure
	}
	left, err := store.Check(s.pacer.pace)
	if len(left) == 0 {
		return err
	}
	isSame := slices.EqualFunc(left, d.list, isSamePlace)
	d.list = left
	if err := s.dropEntries(left); err != nil {
		return err
	}
	if isSame {
		return errPermanent
	}
	return errPending
}

// isSamePlace reports whether two cases of damage name the same entry, file and offset.
func isSamePlace(a, b core.Damage) bool {
	x, y := new(core.CorruptError), new(core.CorruptError)
	errors.As(a.Err, &x)
	errors.As(b.Err, &y)
	return a.Group == b.Group && a.Index == b.Index && x.Path == y.Path && x.Offset == y.Offset
}

// dropEntries returns nil if no damage is an entry of a log. Otherwise it has the node drop those
// of open replicas, and returns the obstacle.
func (s *Scrubber) dropEntries(list []core.Damage) (obstacle error) {
	for _, d := range list {
		if s.isInOpenLog(d) {
			s.node.DropDamaged(d.Group, d.Index)
			obstacle = errPending
		} else if obstacle == nil && s.isOfClosedReplica(d) {
			obstacle = errClosedReplica
		}
	}
	return obstacle
}

// Rescue repairs at once what another process has removed: a small file, or a file of the store
// that is still open. It does not wait for a check in progress, because writes to a removed file
// would be lost in a crash. isCured reports afterwards whether the files are back.
//
// It returns nil if they are, and an error that is core.ErrFull if they lack room. The status then
// lists the removal until a later call repairs it, or until EndRescue.
func (s *Scrubber) Rescue(removal error, isCured func() bool) error {
	var err error
	for _, name := range s.config.Files.Names() {
		if err == nil && errors.Is(s.config.Files.Check(name), core.ErrCorrupt) {
			err = s.config.Files.Rewrite(name)
		}
	}
	if store, ok := core.As[core.CheckedStore](s.config.Store); ok && err == nil {
		err = store.Repair(func(int) error { return nil })
	}
	if !isFatal(err) && isCured() {
		s.EndRescue()
		s.mu.Lock()
		s.status.Found++
		s.mu.Unlock()
		s.addRepair(removal, nil)
		return nil
	}
	switch {
	case err == nil:
		return removal
	case !isFatal(err) && (errors.Is(err, core.ErrFull) || vfs.IsFull(err)):
		s.awaitRoom(removal, err)
		return fmt.Errorf("replace a removed file: %w: %w", core.ErrFull, err)
	}
	s.config.Log.Error("a damaged file is not repaired", "err", removal, "cause", err)
	// A fatal error may wrap a full disk, but room would not help. So the cause is not wrapped.
	return fmt.Errorf("%w; it is not replaced: %v", removal, err)
}

// awaitRoom lists and logs a removal whose repair lacks room, unless one is listed.
func (s *Scrubber) awaitRoom(removal, cause error) {
	s.mu.Lock()
	isNew := s.removed == nil
	if isNew {
		s.removed = &damage{err: removal, found: time.Now(), obstacle: cause}
	}
	s.mu.Unlock()
	if isNew {
		s.config.Log.Error("a file was removed, and there is no disk space to replace it: the node "+
			"stores nothing until there is; do not stop it", "err", removal, "cause", cause)
	}
}

// EndRescue notes that no file is missing.
func (s *Scrubber) EndRescue() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removed = nil
}
