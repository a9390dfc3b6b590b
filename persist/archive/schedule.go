package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	minEvery, maxEvery = time.Second, 366 * 24 * time.Hour
	maxKeep            = 100_000

	// maxPause bounds the time between two listings, between two attempts, and between the turns of
	// two nodes.
	maxPause = 5 * time.Minute
	// lookPause is the time between two checks that the newest backup in a Dir is there.
	lookPause = 2 * time.Second
	// firstTurn bounds the time between the turns of two nodes while there is no backup.
	firstTurn = 10 * time.Second
	// listTime bounds a listing, and the removal of a failed backup.
	listTime = time.Minute
	// minSaveTime is the time limit of a backup, unless Schedule.Every is longer.
	minSaveTime = time.Hour
	// maxSkew is how far the time of a backup may be ahead. A later one does not count as the backup
	// of its period, because it would suppress all backups until then.
	maxSkew = time.Minute
	// maxIndexReads bounds the files that one listing opens.
	maxIndexReads = 64
)

// Schedule says where and how often backups are made.
type Schedule struct {
	Bucket Bucket
	Every  time.Duration // one backup in each such period
	Keep   int           // how many backups of this cluster to keep; 0: all
	URL    string        // the schedule as text, for the command line of a joining node; optional

	// Reach keeps more than Keep backups, so that the oldest has at least this age. Of the additional
	// ones it keeps one an hour, if Every is shorter. 0: only Keep counts.
	Reach time.Duration
	// LogLag makes RunLog archive the log, and is how far the archive may be behind; 0: it does not.
	LogLag time.Duration
	// Writer makes the scheduler refuse the Bucket of another cluster; a node sets it.
	Writer Writer
	// Auditor makes the leader report other clusters that write to Bucket; optional.
	Auditor Auditor
}

// Validate returns an error for the first invalid field.
func (s Schedule) Validate() error {
	switch {
	case s.Bucket == nil:
		return errors.New("the bucket is missing")
	case s.Every < minEvery || s.Every > maxEvery:
		return fmt.Errorf("every must be from %v to %.0fh, got %v", minEvery, maxEvery.Hours(), s.Every)
	case s.Keep < 0 || s.Keep > maxKeep:
		return fmt.Errorf("keep must be at most %d and not negative, got %d", maxKeep, s.Keep)
	case s.LogLag != 0 && (s.LogLag < minLogLag || s.LogLag > maxLogLag):
		return fmt.Errorf("log must be from %v to %.0fh, got %v", minLogLag, maxLogLag.Hours(), s.LogLag)
	}
	return nil
}

// Node is the node whose state is saved.
type Node interface {
	// Status describes the node.
	Status() core.NodeStatus
	// Backup writes a state that has every command acknowledged before the call.
	Backup(ctx context.Context, w io.Writer) error
}

// Scheduler makes the backups of one node. The nodes of a cluster coordinate only through the
// bucket: in the first half of each period they take turns, the leader last, and a node makes a
// backup if it finds none from that period. At worst a period gets several.
type Scheduler struct {
	schedule Schedule
	log      *slog.Logger
	report   *report

	listing

	ready    time.Time // since when the node has known a leader; zero: it knows none
	observed time.Time // when it last looked for backups without being ready
	returned time.Time // when a lost backup was found again; zero after the next backup
	shared   *shared   // with the backups of other machines

	group     core.GroupID // whose backups these are
	archivers *archivers   // of all machines
	memory    *memory      // likewise
	origin    point        // ownOrigin at the beginning of the last step
	served    point        // origin at the last backup of this node
	rival     string       // a backup of another branch that a restore would prefer; see ownOf
	answered  string       // rival at the last backup of this node
}

// listing caches what a Scheduler knows of the backups in its last listing.
type listing struct {
	points  map[string]point // for the files read so far
	cold    map[string]bool  // files that were found in cold storage
	early   map[string]bool  // files that were ever seen with a time in the future
	foreign map[string]bool  // files that appeared later than applied, and conflict with it
	applied point            // of the replica; zero: unknown
	checked map[string]bool  // files that were compared with applied
	arrival time.Time        // the result of lastArrival; zero for a named machine
}

// NewScheduler returns the scheduler for a valid schedule.
func NewScheduler(s Schedule, log *slog.Logger) *Scheduler {
	return &Scheduler{
		schedule: s, log: log, report: newReport(s, log),
		shared: &shared{
			dropSaves: make(chan struct{}, maxSaving), admitting: make(chan struct{}, 1),
		},
		group:     core.DefaultGroup,
		archivers: &archivers{begun: make(chan struct{}, 1)}, memory: newMemory(),
	}
}

// Status describes the backups. It may be called from several goroutines.
func (s *Scheduler) Status() core.BackupStatus {
	status := s.report.current()
	status.Lost = s.memory.of(s.group).lastLost()
	if p := s.archivers.progressOf(s.group); p != nil {
		status.Archive = p.status()
	}
	return status
}

// Run makes backups until ctx ends.
func (s *Scheduler) Run(ctx context.Context, n Node) {
	ctx = s.logRetries(ctx, s.report)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { s.report.watch(ctx) }) // ends with ctx
	if s.schedule.Auditor != nil {
		watching.Go(func() { s.audit(ctx, n) }) // ends with ctx
	}
	for {
		s.report.progress()
		pause, err := s.step(ctx, n)
		if ctx.Err() != nil {
			return
		}
		s.report.stepEnded(err)
		s.rest(ctx, min(pause, s.schedule.Every/4), err == nil)
		if ctx.Err() != nil {
			return
		}
	}
}

// rest waits for the next step. It ends early if the archived log may need a backup. After a
// successful step, it also does if the newest backup in a Dir is gone, or a lost one is back: that
// is cheap to check, unlike a listing.
func (s *Scheduler) rest(ctx context.Context, pause time.Duration, wasGood bool) {
	dir, isDir := s.schedule.Bucket.(Dir)
	var look <-chan time.Time
	newest, lost := s.report.current().Name, s.memory.of(s.group).lastLost()
	hasFile := newest != "" || lost != ""
	isWatched := isDir && wasGood && hasFile
	if isWatched || s.schedule.LogLag != 0 {
		look = time.Tick(lookPause)
	}
	for end := time.After(pause); ; {
		select {
		case <-ctx.Done():
			return
		case <-end:
			return
		case <-look:
			if s.hasNewRun() {
				return
			}
			if !isWatched {
				continue
			}
			isGone, isBack := newest != "" && !dir.has(newest), lost != "" && dir.has(lost)
			if isGone || isBack {
				return
			}
		}
	}
}

// observe records the backups of other nodes while this one cannot make any, so that it does not
// report them as overdue. If it finds none, they become overdue.
func (s *Scheduler) observe(ctx context.Context, status *core.NodeStatus) {
	if time.Since(s.observed) < min(s.schedule.Every/4, maxPause) {
		return
	}
	s.observed = time.Now()
	if list, _ := s.list(ctx, historyOf(status)); len(list) > 0 {
		s.report.found(list)
	}
}

// step makes a backup if it is the turn of the node. It returns the time until the next step.
func (s *Scheduler) step(ctx context.Context, n Node) (time.Duration, error) {
	status := n.Status()
	s.origin = s.ownOrigin()
	rank, members := rankOf(&status)
	if members == 0 {
		s.ready = time.Time{}
		s.observe(ctx, &status)
		return time.Second, nil
	}
	if s.ready.IsZero() {
		s.ready = time.Now()
	}
	if err := s.checkDestination(ctx); err != nil {
		return maxPause, err
	}
	list, own, err := s.inspect(ctx, n, historyOf(&status))
	if err != nil {
		return maxPause, err
	}
	if wait := time.Until(s.due(s.latest(own), rank, members)); wait > 0 && !s.isUrgent(own) {
		return min(wait, maxPause), nil
	}
	b, err := s.save(ctx, n, newBackup(&status))
	if err != nil {
		return maxPause, err
	}
	return maxPause, s.prune(ctx, list, b)
}

// newestOf returns the verified backup with the latest entry, or else the first, or the zero
// Backup.
func newestOf(list []Backup) (newest Backup) {
	for _, b := range list {
		if b.Verified && (!newest.Verified || b.point().compare(newest.point()) > 0) {
			newest = b
		}
	}
	return newest
}

// latest returns the verified backup after which the next is due, or the zero Backup. One that
// precedes the loss of a backup, or its return, does not count.
func (s *Scheduler) latest(list []Backup) Backup {
	lost := s.memory.of(s.group).Lost
	for _, b := range list {
		isOutdated := b.Time.Before(s.returned) ||
			slices.ContainsFunc(lost, func(l Seen) bool { return !l.precedes(b) })
		if b.Verified && !s.early[b.Name] && !isOutdated {
			return b
		}
	}
	return Backup{}
}

// rankOf returns how many members have their turn before a node, and the number of all members.
// That is 0 if the node cannot make a backup now.
func rankOf(s *core.NodeStatus) (rank, members int) {
	g, _ := s.Group(core.DefaultGroup)
	if g.Leader == 0 || g.AppliedIndex == 0 || g.Quarantined != nil || g.Role == "removed" ||
		g.UnreadyCause == core.UnreadyOtherHistory { // its files would look like a fork
		return 0, 0
	}
	return followersBefore(s.Node, &g), len(g.Members)
}

// followersBefore returns how many followers have their turn before a node. Learners come after the
// other followers, because replaced hosts stay learners, and have the lowest ids. The leader is
// last.
func followersBefore(id core.NodeID, g *core.GroupStatus) (n int) {
	isLearner := slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool {
		return m.ID == id && m.Role == "learner"
	})
	for _, m := range g.Members {
		isEarlier := m.ID < id
		if (m.Role == "learner") != isLearner {
			isEarlier = isLearner
		}
		if m.ID != g.Leader && (isEarlier || id == g.Leader) {
			n++
		}
	}
	return n
}

// due returns the turn of a node after the last backup, which is zero if there is none.
func (s *Scheduler) due(last Backup, rank, members int) time.Time {
	every := s.schedule.Every
	start, turn := s.ready, min(every/2/time.Duration(members), maxPause)
	if !last.Verified {
		turn = min(turn, firstTurn)
	} else if next := last.Time.Truncate(every).Add(every); next.After(start) {
		start = next
	}
	return start.Add(time.Duration(rank) * turn)
}

// list returns the backups of this cluster, the latest first. It reads the indexes of up to
// maxIndexReads of them that are new.
func (s *Scheduler) list(ctx context.Context, history string) ([]Backup, error) {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	list, err := List(ctx, s.schedule.Bucket)
	if err != nil {
		return nil, err
	}
	if s.group == core.DefaultGroup {
		s.arrival = lastArrival(list, history)
	}
	list = slices.DeleteFunc(list, func(b Backup) bool { return b.History != history })
	early, unread, end := map[string]bool{}, 0, 0
	for i := range list {
		b := &list[i]
		if s.early[b.Name] || time.Until(b.Time) > maxSkew {
			early[b.Name] = true
		}
		if !b.Verified {
			continue
		}
		p := s.points[b.Name]
		b.Index, b.LogTime, b.isCold = p.index, p.time, s.cold[b.Name]
		if b.Index == 0 && !b.isCold && unread < maxIndexReads {
			unread, end = unread+1, i+1
		}
	}
	s.early = early
	s.readIndexes(ctx, list, end)
	return list, nil
}

// readIndexes reads the missing indexes of list[:end], and remembers those of the whole list. A
// file that cannot be read is tried again at the next listing, unless it is cold.
func (s *Scheduler) readIndexes(ctx context.Context, list []Backup, end int) {
	readIndexes(ctx, s.bucket(), list[:end])
	s.points, s.cold = make(map[string]point, len(list)), make(map[string]bool, len(list))
	for _, b := range list {
		s.points[b.Name], s.cold[b.Name] = b.point(), b.isCold
	}
}

// bucket returns the bucket of the schedule, which reports progress.
func (s *Scheduler) bucket() Bucket { return watchedBucket{s.schedule.Bucket, s.report} }

func (s *Scheduler) saveTime() time.Duration { return max(s.schedule.Every, minSaveTime) }

// save makes a backup, and returns its complete description.
func (s *Scheduler) save(ctx context.Context, n Node, b Backup) (Backup, error) {
	saving, cancel := context.WithTimeout(ctx, s.saveTime())
	defer cancel()
	bucket := s.bucket()
	err := save(saving, bucket, &b, func(w io.Writer) error { return n.Backup(saving, w) })
	if err != nil && ctx.Err() == nil { // a node that stops changes the bucket no more
		removing, cancel := context.WithTimeout(ctx, listTime)
		defer cancel()
		_ = remove(removing, bucket, b.Name) // or prune does so later
	}
	if err != nil {
		return b, err
	}
	s.served, s.answered, s.returned = s.origin, s.rival, time.Time{}
	s.report.saved(b)
	s.remember(b)
	s.log.Info("backup is saved and verified", "url", bucket.String()+"/"+b.Name, "bytes", b.Bytes)
	return b, nil
}
