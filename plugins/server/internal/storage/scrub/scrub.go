// Package scrub checks the files of a running node at a bounded rate, and repairs the damage that
// it finds from what the node has in memory:
//
//	a small file   is written again
//	a snapshot     is replaced by a new one
//	the log        loses its damaged entries to a new snapshot; then the store repairs its files
//
// It does not read the replicas that the node has closed as damaged: package machines replaces
// those. check.go finds damage, and repair.go repairs it.
package scrub

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// MinPeriod is the least Config.Period.
const MinPeriod = minPause

const (
	// minPause is the least time before a check that nobody has requested.
	minPause = 10 * time.Second
	// pauseFactor is the least ratio of the pause after a check to its duration.
	pauseFactor = 9
	// maxReports bounds the reports of damage that wait for Run. A check finds what is dropped.
	maxReports = 16
)

// SmallFiles are the files of a data directory whose content the node has in memory.
type SmallFiles interface {
	// Names lists the files.
	Names() []string
	// Check compares a file with its content. Errors: core.ErrCorrupt, and those of the disk.
	Check(name string) error
	// Rewrite writes a file again. Errors: those of vfs.WriteFile.
	Rewrite(name string) error
}

// Node is the part of a node.Node that takes snapshots for repairs.
type Node interface {
	ReplaceSnapshot(g core.GroupID, i core.Index)
	DropDamaged(g core.GroupID, i core.Index)
}

// Config describes a node. All fields are required, unless they say otherwise.
type Config struct {
	Log   *slog.Logger
	Clock core.Clock
	Files SmallFiles
	Store core.Store
	// Period is the time between two checks. The first comes soon after the start.
	Period time.Duration

	// Unchecked says why the files of a Store that is no core.CheckedStore are not checked; empty: it
	// has none.
	Unchecked func() string
	// CheckSnapshot reads the body of a snapshot. Errors: core.ErrCorrupt, and those of the disk.
	CheckSnapshot func(g core.GroupID, meta core.SnapshotMeta, pace func(bytes int) error) error
	// IsOpen reports whether the node runs a replica of a group.
	IsOpen func(core.GroupID) bool
	// End stops the node after a failed write or sync.
	End func(error)
}

// Scrubber checks and repairs the files of a node. Its methods may be called from several
// goroutines, and only Run and Rescue block.
type Scrubber struct {
	config  Config
	reports chan report
	wake    chan struct{} // a check was requested

	// Only Run uses these.
	node         Node
	pacer        pacer
	isIncomplete bool // the last check has left files out

	mu        sync.Mutex
	status    core.FilesStatus // without the fields that follow from those below
	checked   time.Time        // when the last check ended, or New was called
	damaged   []*damage        // changed only by Run
	removed   *damage          // that Rescue lacks the room for; nil: none
	repairs   []repaired
	requested chan struct{} // closed after the next check that begins; nil: none is requested
}

// report is damage that a read for another purpose has found.
type report struct {
	place
	err error
}

// New returns a Scrubber that does nothing before Run.
func New(c Config) *Scrubber {
	return &Scrubber{
		config: c, reports: make(chan report, maxReports), wake: make(chan struct{}, 1),
		checked: time.Now(),
	}
}

// Run checks and repairs until ctx ends.
func (s *Scrubber) Run(ctx context.Context, n Node) {
	s.node, s.pacer = n, newPacer(ctx)
	due := time.Now().Add(minPause)
	timer := time.NewTimer(minPause)
	defer timer.Stop()
	pause := s.config.Period
	var waiting []chan struct{} // requests whose check has ended, but not its repairs
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case r := <-s.reports:
			s.found(r.place, r.err, nil)
		case <-s.wake:
		case <-timer.C:
		}
		if request := s.takeRequest(); request != nil || !time.Now().Before(due) {
			took := s.checkAll()
			pause = s.nextPause(pause)
			due = time.Now().Add(max(pause, pauseFactor*took))
			if request != nil {
				waiting = append(waiting, request)
			}
		}
		next, isPending := s.repairAll(due)
		for len(waiting) > 0 && (!isPending || len(waiting) > 1) {
			close(waiting[0])
			waiting = waiting[1:]
		}
		timer.Reset(time.Until(next))
	}
}

// nextPause returns the pause after a check, from the pause before it. While checks leave files
// out, it begins with minPause and doubles, so that a passing error does not last for a period.
func (s *Scrubber) nextPause(last time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	wasIncomplete := s.isIncomplete
	switch s.isIncomplete = len(s.status.Unchecked) > 0; {
	case !s.isIncomplete:
		return s.config.Period
	case !wasIncomplete:
		return minPause
	}
	return min(2*last, s.config.Period)
}

// Request starts a check as soon as the present one has ended. The result is closed after that
// check, and after the repairs that are then in progress.
func (s *Scrubber) Request() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requested == nil {
		s.requested = make(chan struct{})
	}
	select {
	case s.wake <- struct{}{}:
	default: // already signalled
	}
	return s.requested
}

// takeRequest returns the pending request, or nil. A request makes all repairs due.
func (s *Scrubber) takeRequest() (request chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if request, s.requested = s.requested, nil; request != nil {
		for _, d := range s.damaged {
			d.due, d.pause = time.Time{}, 0
		}
	}
	return request
}

// Report implements node.Config.OnUnreadable.
func (s *Scrubber) Report(g core.GroupID, snapshot core.Index, err error) {
	var at place // the log
	if snapshot != 0 {
		at = place{group: g, snapshot: snapshot}
	}
	select {
	case s.reports <- report{at, err}:
	default:
	}
}
