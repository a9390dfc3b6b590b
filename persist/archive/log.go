package archive

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	minLogLag, maxLogLag = time.Second, time.Hour
	// maxUploading bounds the machines whose logs a node uploads at the same time.
	maxUploading = 8
	// flushTime bounds the last uploads of a node that stops.
	flushTime = 2 * time.Second
)

// Log is the log of a replica. Its methods may be called from several goroutines.
type Log interface {
	// Group returns the current status of the replica, or the zero value if it is closed.
	Group() core.GroupStatus
	// Entries is core.Store.Entries for the group of the replica. It may also have entries before
	// core.GroupStatus.FirstIndex.
	Entries(dst []core.Entry, lo, hi core.Index, maxBytes int) ([]core.Entry, error)
}

// archivers holds the archiver of each machine. Its methods may be called from several goroutines.
type archivers struct {
	begun chan struct{} // signals that a run has begun, which is of no use without a backup

	mu      sync.Mutex
	byGroup map[core.GroupID]*archiver
}

// progressOf returns the progress of a machine, or nil.
func (as *archivers) progressOf(g core.GroupID) *progress {
	as.mu.Lock()
	defer as.mu.Unlock()
	if a := as.byGroup[g]; a != nil {
		return a.progress
	}
	return nil
}

// NeededFrom returns the first entry of a group that may not be archived yet, or zero if the log is
// not archived. It may be called from several goroutines, and does not block.
func (s *Scheduler) NeededFrom(g core.GroupID) core.Index {
	if s.schedule.LogLag == 0 {
		return 0
	}
	p := s.archivers.progressOf(g)
	if p == nil {
		return 1
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.end.index + 1
}

// RunLog archives the logs of the machines that held returns, including core.DefaultMachine, until
// ctx ends. It then uploads what is left, for up to two seconds. Each machine needs a Log. Without
// Schedule.LogLag, it returns at once.
func (s *Scheduler) RunLog(ctx context.Context, self core.NodeID, held func() []Machine) {
	if s.schedule.LogLag == 0 {
		return
	}
	ctx = s.logRetries(ctx, nil)
	var steps sync.WaitGroup
	slots := make(chan struct{}, maxUploading)
	round := func(ctx context.Context, isLast bool) {
		for _, a := range s.tendLogs(held()) {
			g := a.Log.Group()
			if g.Role == "removed" || !a.progress.start(self, &g, isLast) {
				continue
			}
			ctx, ended := s.shared.steps.begin(ctx, a.Group)
			steps.Go(func() { // ends with the step, which ends with ctx
				defer ended()
				select {
				case slots <- struct{}{}:
					defer func() { <-slots }()
				case <-ctx.Done():
				}
				s.runLogStep(ctx, a, isLast)
			})
		}
	}
	for rounds := time.Tick(min(s.schedule.LogLag/10, time.Second)); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-rounds:
			round(ctx, false)
		}
	}
	steps.Wait()
	flushing, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTime)
	defer cancel()
	round(flushing, true)
	steps.Wait()
}

// tendLogs replaces the machines, and returns their archivers.
func (s *Scheduler) tendLogs(held []Machine) (list []*archiver) {
	s.archivers.mu.Lock()
	defer s.archivers.mu.Unlock()
	next := make(map[core.GroupID]*archiver, len(held))
	for _, m := range held {
		a := s.archivers.byGroup[m.Group]
		if a == nil || a.Log != m.Log { // a repair replaces the replica
			a = s.newArchiver(m)
		}
		next[m.Group], list = a, append(list, a)
	}
	s.archivers.byGroup = next
	return list
}

func (s *Scheduler) newArchiver(m Machine) *archiver {
	a := &archiver{
		Machine: m, bucket: s.schedule.Bucket, log: s.log,
		progress: &progress{lag: s.schedule.LogLag}, begun: s.archivers.begun,
	}
	if m.Group != core.DefaultGroup {
		a.bucket, a.log = folderOf(a.bucket, m.Name), a.log.With("machine", m.Name)
	}
	return a
}

// runLogStep runs a step, and logs when steps begin or cease to fail.
func (s *Scheduler) runLogStep(ctx context.Context, a *archiver, isLast bool) {
	err := ctx.Err()
	if err == nil {
		err = s.checkDestination(ctx)
	}
	if err == nil {
		err = a.step(ctx, isLast)
	}
	isInterrupted := ctx.Err() != nil && !isLast
	if isInterrupted || errors.Is(err, errNoHistory) {
		a.progress.interrupted()
		return
	}
	switch before := a.progress.ended(err); {
	case err != nil && before == nil:
		a.log.Error("archiving the log failed", "err", err)
	case err == nil && before != nil:
		a.log.Info("archiving the log works again")
	}
}

// ownOrigin returns the origin of the run that this node writes for the machine of s, or zero.
func (s *Scheduler) ownOrigin() point {
	if p := s.archivers.progressOf(s.group); p != nil {
		return p.ownOrigin()
	}
	return point{}
}

// hasNewRun reports whether this node has begun to write a run since the last step of the backups.
func (s *Scheduler) hasNewRun() bool {
	origin := s.ownOrigin()
	return origin != point{} && origin != s.origin
}
