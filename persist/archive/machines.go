package archive

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxSaving bounds the machines that a node saves at the same time. Each keeps a state in memory.
	maxSaving = 2
	// maxRound bounds the time between two checks of the machines that a node holds.
	maxRound = 10 * time.Second
)

// Machine is the replica of a machine. Its status has the history of the machine.
type Machine struct {
	Node
	Group core.GroupID
	Name  string
	Log   Log // for RunLog, which compares it with ==
}

// shared is what the backups of all machines of a node have in common.
type shared struct {
	dirMu   sync.Mutex
	dirSeen bool // the bucket is a Dir that has existed

	admitting  chan struct{} // the lock of checkOwner, whose wait a context can end
	isAdmitted atomic.Bool   // checkOwner has passed

	retriedAt atomic.Pointer[time.Time] // when a retry was last logged

	steps steps
	// dropSaves bounds the saves of Finish to maxSaving. They cannot wait for those of RunMachines,
	// which may take longer than dropTime.
	dropSaves chan struct{}

	mu       sync.Mutex
	machines map[core.GroupID]*tended
}

// tended is a machine in whose backups this node takes part. shared.mu guards next and isBusy.
type tended struct {
	Machine
	folder *Scheduler
	next   time.Time // of the next step
	isBusy bool      // a step runs
}

// StatusOf describes the backups of a machine, if this node takes part in them, and otherwise
// returns nil. It may be called from several goroutines.
func (s *Scheduler) StatusOf(g core.GroupID) *core.BackupStatus {
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	if t := s.shared.machines[g]; t != nil {
		return new(t.folder.Status())
	}
	return nil
}

// RunMachines backs up the machines that held returns, until ctx ends. They are those other than
// core.DefaultMachine. Each has the directory machines/NAME, which is listed once per period. The
// replicas of a machine take turns, the leader first, so a follower saves only what the leader has
// not. Only a backup in progress has a goroutine.
func (s *Scheduler) RunMachines(ctx context.Context, held func() []Machine) {
	var saving sync.WaitGroup
	defer saving.Wait()
	rounds := time.Tick(min(s.schedule.Every/4, maxRound))
	ended := make(chan struct{}, maxSaving)
	for running := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-rounds:
			s.tend(held())
		case <-s.archivers.begun:
			s.tend(held())
		case <-ended:
			running--
		}
		for _, t := range s.takeDue(maxSaving - running) {
			running++
			ctx, stepEnded := s.shared.steps.begin(ctx, t.Group)
			saving.Go(func() { // ends with the step, which ends with ctx
				s.runStep(ctx, t)
				stepEnded()
				ended <- struct{}{}
			})
		}
	}
}

// tend replaces the machines, and notices those whose backups are late.
func (s *Scheduler) tend(held []Machine) {
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	next := make(map[core.GroupID]*tended, len(held))
	for g, t := range s.shared.machines {
		if t.isBusy {
			next[g] = t
		}
	}
	for _, m := range held {
		t := s.shared.machines[m.Group]
		if t == nil {
			t = &tended{Machine: m, folder: s.folderScheduler(m.Name)}
			t.folder.ready, t.folder.group = time.Now(), m.Group
			t.folder.archivers, t.folder.memory = s.archivers, s.memory
		}
		if !t.isBusy && t.folder.hasNewRun() {
			t.next = time.Time{}
		}
		next[m.Group] = t
		t.folder.report.checkNow()
	}
	s.shared.machines = next
}

// folderScheduler returns a scheduler for the folder of a machine.
func (s *Scheduler) folderScheduler(name string) *Scheduler {
	schedule := s.schedule
	schedule.Bucket = folderOf(schedule.Bucket, name)
	return NewScheduler(schedule, s.log.With("machine", name))
}

// hurry makes the step of each machine due in the next round.
func (sh *shared) hurry() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for _, t := range sh.machines {
		t.next = time.Time{}
	}
}

// untend removes a machine before the next round does.
func (sh *shared) untend(g core.GroupID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	delete(sh.machines, g)
}

// takeDue returns up to n machines whose steps are due, the most overdue first, and marks them as
// busy.
func (s *Scheduler) takeDue(n int) []*tended {
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	now := time.Now()
	due := slices.DeleteFunc(slices.Collect(maps.Values(s.shared.machines)), func(t *tended) bool {
		return t.isBusy || t.next.After(now)
	})
	slices.SortFunc(due, func(a, b *tended) int {
		return cmp.Or(a.next.Compare(b.next), cmp.Compare(a.Group, b.Group))
	})
	due = due[:min(n, len(due))]
	for _, t := range due {
		t.isBusy = true
	}
	return due
}

func (s *Scheduler) runStep(ctx context.Context, t *tended) {
	ctx = s.logRetries(ctx, t.folder.report)
	t.folder.report.progress()
	t.folder.origin = t.folder.ownOrigin()
	var next time.Time
	err := s.checkDestination(ctx)
	if err == nil {
		next, err = t.folder.stepMachine(ctx, t.Node)
	}
	if ctx.Err() == nil {
		t.folder.report.stepEnded(err)
	}
	soon, hasLost := time.Now().Add(min(s.schedule.Every/4, maxPause)), t.folder.Status().Lost != ""
	if isLate := hasLost && next.After(soon); err != nil || isLate {
		next = soon
	}
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	t.next, t.isBusy = next, false
}

// stepMachine makes a backup if it is the turn of the node. It returns the time of the next turn.
func (s *Scheduler) stepMachine(ctx context.Context, n Node) (time.Time, error) {
	status := n.Status()
	if status.History == nil || len(status.Groups) == 0 {
		return time.Time{}, core.ErrNoGroup
	}
	list, own, err := s.inspect(ctx, n, historyOf(&status))
	if err != nil {
		return time.Time{}, err
	}
	delay := s.delayOf(status.Node, &status.Groups[0])
	if due := s.due(s.latest(own), 0, 1).Add(delay); time.Until(due) > 0 && !s.isUrgent(own) {
		return due, nil
	}
	b, err := s.save(ctx, n, newBackup(&status))
	if err != nil {
		return time.Time{}, err
	}
	return s.due(b, 0, 1).Add(delay), s.prune(ctx, list, b)
}

// delayOf returns how long after the leader of a machine a node has its turn. The leader gets more
// than a round of RunMachines to save it, and the last follower begins within the period.
func (s *Scheduler) delayOf(id core.NodeID, g *core.GroupStatus) time.Duration {
	if id == g.Leader {
		return 0
	}
	delay := min(s.schedule.Every/2, maxPause)
	for _, m := range g.Members {
		if m.ID != g.Leader && m.ID < id {
			delay += min(s.schedule.Every/4/time.Duration(len(g.Members)), maxPause)
		}
	}
	return delay
}
