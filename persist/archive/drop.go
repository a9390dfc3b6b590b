package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// A replica of a dropped machine is deleted only when the archive has the entries in its log, and a
// backup to replay them on. An acknowledged entry is in the logs of a majority, and a drop returns
// when a majority is deleted, so the archive then has that entry. From then on no replica uploads,
// because the user may delete the folder of the machine.
//
// Not every client learns whether that has worked. So the leader, which alone knows the end of the
// log, then seals the archive with an empty file. A restore warns if that is missing:
//
//	log/9f3c61d2a07be845-412.node2.end   the history, the last entry, and the node
const (
	// dropTime bounds how long the archive delays the deletion of a replica.
	dropTime = 10 * time.Second
	// dropTurn is the time between the turns of the leader and of each follower.
	dropTurn = 2 * time.Second
	// sealTime bounds the wait for the seal. It leaves time for an election.
	sealTime = 4 * time.Second
	// abortTime bounds the wait for a call that was cancelled. A Dir does not notice that.
	abortTime = time.Second
	// The pauses between two listings double within these bounds.
	minDropPause, maxDropPause = 10 * time.Millisecond, 500 * time.Millisecond
)

var errNotArchived = errors.New("the last entries, or a backup before them, were not uploaded")

// Finish ends the uploads of a replica that is about to be deleted, and that RunLog and RunMachines
// no longer get. While isAwaited reports that a drop waits for the replica, it completes the
// archived log. It logs what may be missing, unless ctx ends. Clients know these lines by their
// code.
func (s *Scheduler) Finish(ctx context.Context, m Machine, isAwaited func() bool) {
	limited, cancel := context.WithTimeout(ctx, dropTime)
	defer cancel()
	writing, stopWriting := context.WithCancel(limited)
	defer stopWriting()
	a, g := s.newArchiver(m), m.Log.Group()
	isDue := s.schedule.LogLag != 0 && g.LastIndex > 0 && isAwaited()
	done := make(chan error, 1)
	go func() { // ends with limited, unless the bucket hangs
		s.shared.untend(m.Group)
		s.shared.steps.end(m.Group)
		var err error
		if isDue {
			if err = s.drain(writing, a, g.LastIndex); err == nil {
				s.awaitSeal(writing, a)
			}
		}
		if err != nil && limited.Err() == nil { // the drop has returned without this replica
			err = nil
			if g.Role == "leader" { // the others may not have waited
				err = s.complete(limited, a, g.AppliedIndex, false)
			}
		}
		done <- err
	}()
	lacks := a.log.With(core.ProblemCodeKey, core.ProblemArchiveIncomplete)
	var abort <-chan time.Time
	for looks, ended := time.Tick(minDropPause), limited.Done(); ; {
		select {
		case <-looks:
			if !isAwaited() {
				stopWriting()
			}
		case <-ended:
			ended, abort = nil, time.After(abortTime)
		case <-abort:
			if ctx.Err() == nil {
				lacks.Error("the archive of the dropped machine does not answer: it may lack the last " +
					"writes, and an upload may still arrive")
			}
			return
		case err := <-done:
			if err != nil && ctx.Err() == nil {
				lacks.Error("the archive of the dropped machine may lack the last writes", "err", err)
			}
			return
		}
	}
}

// drain waits until the archive reaches an entry, or ctx ends. It uploads in the turn of the node.
func (s *Scheduler) drain(ctx context.Context, a *archiver, last core.Index) (failure error) {
	began, self := time.Now(), a.Status().Node
	for pause := minDropPause; ; pause = min(2*pause, maxDropPause) {
		g := a.Log.Group()
		if g.LastIndex > 0 { // else the replica is closed
			last = min(last, g.LastIndex) // a new leader may have removed entries
		}
		isTurn := g.Role == "leader" || time.Since(began) >= dropTurn*(1+followerRank(self, &g))
		err := s.complete(ctx, a, last, isTurn)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			failure = err
		}
		select {
		case <-ctx.Done():
			return cmp.Or(failure, err)
		case <-time.After(pause):
		}
	}
}

// awaitSeal waits until the archive is sealed, and seals it if the replica leads. Followers wait
// too, or the drop could return while the leader writes.
func (s *Scheduler) awaitSeal(ctx context.Context, a *archiver) {
	ctx, cancel := context.WithTimeout(ctx, sealTime)
	defer cancel()
	status, log := a.Status(), folderAt(a.bucket, logFolder)
	prefix := historyOf(&status) + "-"
	var last core.Index // when the replica was first seen to lead; timers may go on
	for pause := minDropPause; ; pause = min(2*pause, maxDropPause) {
		names, _ := sizesOf(ctx, log) // complete meets the error too
		for name := range names {
			if strings.HasPrefix(name, prefix) && strings.HasSuffix(name, ".end") {
				return
			}
		}
		if g := a.Log.Group(); g.Role == "leader" {
			last = cmp.Or(last, g.LastIndex)
			name := fmt.Sprintf("%s%d.node%d.end", prefix, last, status.Node)
			if s.complete(ctx, a, last, true) == nil && ctx.Err() == nil &&
				log.Put(ctx, name, strings.NewReader("")) == nil {
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// complete returns nil if a restore reaches an entry. With mayWrite, it uploads what is missing.
func (s *Scheduler) complete(
	ctx context.Context, a *archiver, last core.Index, mayWrite bool,
) error {
	status := a.Status()
	history := historyIDOf(&status)
	if err := s.checkDestination(ctx); err != nil {
		return err
	}
	if err := a.locate(ctx, history); err != nil {
		return err
	}
	g := a.Log.Group()
	mayWrite = mayWrite && g.AppliedIndex > 0 && ctx.Err() == nil
	if mayWrite && a.cursor.run == nil && a.mayBegin(&g) {
		if err := a.begin(ctx, history, status.Node, &g); err != nil {
			return err
		}
	}
	if mayWrite && a.cursor.run != nil {
		if err := a.upload(ctx, status.Node, &g); err != nil {
			return err
		}
	}
	if a.cursor.run == nil || a.cursor.end.index < last {
		return errNotArchived
	}
	switch ok, err := a.cursor.run.hasBase(ctx); {
	case ok || err != nil:
		return err
	case !mayWrite || g.Quarantined != nil:
		return errNotArchived
	}
	select {
	case s.shared.dropSaves <- struct{}{}:
		defer func() { <-s.shared.dropSaves }()
	case <-ctx.Done():
		return errNotArchived
	}
	_, err := s.folderScheduler(a.Name).save(ctx, a.Node, newBackup(&status))
	return err
}

// hasBase reports whether the last backup of the history is from the origin on.
func (r *run) hasBase(ctx context.Context) (bool, error) {
	list, err := List(ctx, r.machine)
	i := slices.IndexFunc(list, func(b Backup) bool {
		return b.Verified && b.History == r.history.String()
	})
	if i < 0 {
		return false, err
	}
	meta, err := readMeta(ctx, r.machine, list[i].Name)
	return err == nil && r.origin.leadsTo(point{meta.Snapshot.Index, meta.Snapshot.Time}), err
}

// steps holds the steps that run, of backups and of logs. Its methods may be called from several
// goroutines.
type steps struct {
	mu      sync.Mutex
	running []*runningStep
}

type runningStep struct {
	group  core.GroupID
	cancel func()
	ended  chan struct{}
}

// begin returns the context of a step, and a function to call when the step has ended.
func (ss *steps) begin(ctx context.Context, g core.GroupID) (_ context.Context, ended func()) {
	ctx, cancel := context.WithCancel(ctx)
	step := &runningStep{g, cancel, make(chan struct{})}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.running = append(ss.running, step)
	return ctx, func() {
		cancel()
		close(step.ended)
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.running = slices.DeleteFunc(ss.running, func(r *runningStep) bool { return r == step })
	}
}

// end cancels the steps of a group, and waits for them.
func (ss *steps) end(g core.GroupID) {
	ss.mu.Lock()
	own := slices.Clone(ss.running)
	ss.mu.Unlock()
	own = slices.DeleteFunc(own, func(r *runningStep) bool { return r.group != g })
	for _, step := range own {
		step.cancel()
	}
	for _, step := range own {
		<-step.ended
	}
}
