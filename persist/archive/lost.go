package archive

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

// A bucket cannot show that it has lost a backup: a mount point without its volume looks like a new
// directory. So each node notes the last backup that it has seen of each machine. That backup is
// lost if a listing lacks it, and has too few later backups for pruning to have deleted it. The
// nodes then take turns as for a first backup.
const (
	// maxLost bounds Note.Lost.
	maxLost = 8
	// notesPause is the least time between two saves of RunNotes.
	notesPause = time.Second
)

// Note is what a node has seen of the backups of a machine at one Schedule.Location.
type Note struct {
	Group   core.GroupID `json:"group"`
	History string       `json:"history"` // as in Backup
	Last    Seen         `json:"last,omitzero"`
	Lost    []Seen       `json:"lost,omitempty"` // the oldest first
}

// Seen is a verified backup that a bucket has had.
type Seen struct {
	Name  string     `json:"name"`
	Index core.Index `json:"index"`
	Keep  int        `json:"keep"` // Schedule.Keep at that time
}

// Location returns the URL of the bucket, with only the parameters that lead to its store.
func (s Schedule) Location() string {
	_, parameters, _ := strings.Cut(s.URL, "?")
	query, _ := url.ParseQuery(parameters) // it returns the valid ones
	maps.DeleteFunc(query, func(name string, _ []string) bool {
		return name != "endpoint" && name != "region"
	})
	return strings.TrimSuffix(s.Bucket.String()+"?"+query.Encode(), "?")
}

// Recall sets the notes of an earlier run with the same Schedule.Location. Call it before Run.
func (s *Scheduler) Recall(notes []Note) {
	for _, n := range notes {
		s.memory.set(n)
	}
}

// RunNotes calls save with the notes of all machines, at first and after each change, until ctx
// ends. It then saves the last change. After an error, it tries again.
func (s *Scheduler) RunNotes(ctx context.Context, save func([]Note) error) {
	var failure error
	flush := func() {
		err := save(s.memory.all())
		if err != nil {
			s.memory.signal()
		}
		if err != nil && failure == nil {
			s.log.Warn("cannot record the names of the latest backups; the node will retry", "err", err)
		}
		failure = err
	}
	for s.memory.signal(); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-s.memory.changed:
			flush()
		}
		_ = sleep.For(ctx, notesPause)
	}
	if len(s.memory.changed) > 0 {
		flush()
	}
}

// inspect lists the backups of a history, and updates the note and the report. It returns all of
// them, and those of ownOf.
func (s *Scheduler) inspect(
	ctx context.Context, n Node, history string,
) (list, own []Backup, err error) {
	note := s.memory.of(s.group)
	if note.History != history {
		note = Note{Group: s.group, History: history}
	}
	list, err = s.list(ctx, history)
	if err == nil && s.isLost(note.Last, list) { // a listing may overlap a backup and its pruning
		list, err = s.list(ctx, history)
	}
	if err != nil {
		return nil, nil, err
	}
	own = s.ownOf(list, n)
	s.report.found(own)
	lost := slices.DeleteFunc(slices.Clone(note.Lost), func(b Seen) bool { return !s.isLost(b, list) })
	if s.isLost(note.Last, list) {
		s.log.Warn("the last backup is gone; another is made now", "url",
			s.schedule.Bucket.String()+"/"+note.Last.Name)
		lost, s.ready = append(lost, note.Last), time.Now()
	}
	isBack := func(b Backup) bool { return b.Verified && b.Name == note.lastLost() }
	if s.schedule.LogLag != 0 && slices.ContainsFunc(list, isBack) { // its log may have a gap now
		s.ready, s.returned = time.Now(), time.Now().Truncate(time.Millisecond)
	}
	if !slices.Equal(lost, note.Lost) {
		s.lookAgain()
	}
	note.Last, note.Lost = s.seen(newestOf(own)), lost[max(len(lost)-maxLost, 0):]
	s.memory.set(note)
	return list, own, nil
}

// lookAgain is for a bucket in which a backup has gone or come back, and which may be another
// volume now. The archiver looks for the end of its log there. The default machine, which is listed
// most often, has all others look too.
func (s *Scheduler) lookAgain() {
	s.shared.hurry()
	s.archivers.mu.Lock()
	defer s.archivers.mu.Unlock()
	for g, a := range s.archivers.byGroup {
		if g == s.group || s.group == core.DefaultGroup {
			a.progress.isStale.Store(true)
		}
	}
	select {
	case s.archivers.begun <- struct{}{}: // begins a round of RunMachines
	default:
	}
}

// remember notes a backup that this node has made.
func (s *Scheduler) remember(b Backup) {
	note := s.memory.of(s.group)
	note.Group, note.History, note.Last = s.group, b.History, s.seen(b)
	s.memory.set(note)
}

func (s *Scheduler) seen(b Backup) Seen {
	if b.Name == "" {
		return Seen{}
	}
	return Seen{b.Name, b.Index, s.schedule.Keep}
}

// isLost reports whether a listing of its history lacks a backup that pruning would have kept.
func (s *Scheduler) isLost(seen Seen, list []Backup) bool {
	later := 0
	for _, b := range list {
		switch {
		case b.Verified && b.Name == seen.Name:
			return false
		case b.Verified && seen.precedes(b):
			later++
		}
	}
	exceeds := func(keep int) bool { return keep != 0 && later >= keep }
	return seen.Name != "" && !exceeds(seen.Keep) && !exceeds(s.schedule.Keep)
}

// precedes reports whether b was begun later, or has a later state. The first holds for a backup
// whose index was not read, and the second whatever the clocks do.
func (s Seen) precedes(b Backup) bool {
	hasLaterState := s.Index != 0 && s.Index < b.Index
	return s.Name < b.Name || hasLaterState
}

// lastLost returns the name of the backup that was lost last, or "".
func (n Note) lastLost() string {
	if len(n.Lost) == 0 {
		return ""
	}
	return n.Lost[len(n.Lost)-1].Name
}

// memory holds the note of each machine. Its methods may be called from several goroutines.
type memory struct {
	changed chan struct{} // capacity 1; it has an element while a change is not saved

	mu      sync.Mutex
	byGroup map[core.GroupID]Note // Lost is never changed in place
}

func newMemory() *memory {
	return &memory{changed: make(chan struct{}, 1), byGroup: map[core.GroupID]Note{}}
}

func (m *memory) of(g core.GroupID) Note {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byGroup[g]
}

func (m *memory) set(n Note) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if was := m.byGroup[n.Group]; was.Last != n.Last || !slices.Equal(was.Lost, n.Lost) {
		m.byGroup[n.Group] = n
		m.signal()
	}
}

// all returns the notes, ascending by group.
func (m *memory) all() []Note {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.byGroup), func(a, b Note) int {
		return cmp.Compare(a.Group, b.Group)
	})
}

func (m *memory) signal() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}
