package archive_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// store is a bucket in memory that counts its requests, and fails while it is down.
type store struct {
	mu          sync.Mutex
	files       map[string]string
	puts, lists atomic.Int64
	gets        atomic.Int64
	isDown      atomic.Bool
	cold        map[string]bool // by name
}

func newStore() *store { return &store{files: map[string]string{}} }

var errDown = errors.New("the store is down")

func (s *store) Put(_ context.Context, name string, r io.Reader) error {
	data, err := io.ReadAll(r)
	if s.isDown.Load() || err != nil {
		return errors.Join(errDown, err)
	}
	s.puts.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[name] = string(data)
	return nil
}

func (s *store) Get(_ context.Context, name string) (io.ReadCloser, error) {
	s.gets.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cold[name] {
		return nil, archive.ErrCold
	}
	if data, ok := s.files[name]; ok && !s.isDown.Load() {
		return io.NopCloser(strings.NewReader(data)), nil
	}
	return nil, errDown
}

func (s *store) List(_ context.Context, yield func(string, int64) error) (err error) {
	s.lists.Add(1)
	if s.isDown.Load() {
		return errDown
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, data := range s.files {
		err = errors.Join(err, yield(name, int64(len(data))))
	}
	return err
}

func (s *store) Delete(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.files, name)
	return nil
}

func (s *store) String() string { return "memory:" }

// named returns the names of the files with an extension, sorted.
func (s *store) named(extension string) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.files {
		if strings.HasSuffix(name, extension) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// change replaces the content of the piece that has an entry. An empty result deletes it.
func (s *store) change(i core.Index, edit func(string) string) {
	for _, name := range s.named(".log") {
		var prev, last core.Index
		_, _ = fmt.Sscanf(strings.Split(name, ".")[2], "%d-%d", &prev, &last)
		s.mu.Lock()
		if prev < i && i <= last {
			if s.files[name] = edit(s.files[name]); s.files[name] == "" {
				delete(s.files, name)
			}
		}
		s.mu.Unlock()
	}
}

// cluster is a log that the nodes 1 to 3 have applied. The digest of a state is its index.
type cluster struct {
	t        *testing.T
	schedule archive.Schedule
	nodes    [4]*archive.Scheduler
	stops    [4]func()

	mu      sync.Mutex
	leader  core.NodeID
	term    core.Term
	first   core.Index // earlier entries are compacted
	saved   core.Index // by the snapshots of all nodes
	entries []core.Entry
	// retains reports whether a node has an entry that is compacted; nil: none has.
	retains func(core.NodeID, core.Index) bool
}

// newCluster starts nodes with a copy of some entries, and elects node 1.
func newCluster(t *testing.T, s archive.Schedule, entries []core.Entry) *cluster {
	c := &cluster{t: t, schedule: s, first: 1, entries: slices.Clone(entries)}
	c.elect(1)
	for id := core.NodeID(1); id <= 3; id++ {
		c.start(id, s.Bucket)
	}
	t.Cleanup(c.stop)
	return c
}

func hourly(b archive.Bucket, keep int) archive.Schedule {
	return archive.Schedule{Bucket: b, Every: time.Hour, Keep: keep, LogLag: 10 * time.Second}
}

func (c *cluster) start(id core.NodeID, b archive.Bucket) {
	schedule, m := c.schedule, member{c, id}
	schedule.Bucket = b
	s := archive.NewScheduler(schedule, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx, m) })
	running.Go(func() {
		s.RunLog(ctx, id, func() []archive.Machine {
			return []archive.Machine{{Node: m, Group: core.DefaultGroup, Log: m}}
		})
	})
	c.nodes[id], c.stops[id] = s, func() { cancel(); running.Wait() }
}

func (c *cluster) stop() {
	for _, stop := range c.stops[1:] {
		stop()
	}
}

func (c *cluster) elect(id core.NodeID) {
	c.mu.Lock()
	c.leader, c.term = id, c.term+1
	c.mu.Unlock()
	c.write("")
}

func (c *cluster) write(data string) core.Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = append(c.entries, core.Entry{
		Position: core.Position{Term: c.term, Index: core.Index(len(c.entries) + 1)},
		Kind:     core.EntryCommand, Time: time.Now().UnixNano(), Data: []byte(data),
	})
	return c.entries[len(c.entries)-1]
}

// work writes n entries, each followed by a pause.
func (c *cluster) work(n int, pause time.Duration) {
	for i := range n {
		c.write(fmt.Sprint("entry ", i))
		pass(pause)
	}
}

func (c *cluster) log() []core.Entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clip(c.entries)
}

// compact drops all entries but the last, and those that the nodes retain.
func (c *cluster) compact(retains func(core.NodeID, core.Index) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.first, c.retains = core.Index(len(c.entries)), retains
}

// member implements archive.Node and archive.Log.
type member struct {
	*cluster
	id core.NodeID
}

func (m member) Group() core.GroupStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.entries[len(m.entries)-1]
	g := core.GroupStatus{
		Group: core.DefaultGroup, Role: "follower", Term: m.term, Leader: m.leader, FirstIndex: m.first,
		LastIndex: last.Index, AppliedIndex: last.Index, AppliedTime: last.Time, SnapshotIndex: m.saved,
		Digest: uint64(last.Index), Members: []core.MemberStatus{{ID: 1}, {ID: 2}, {ID: 3}},
	}
	if m.id == m.leader {
		g.Role = "leader"
	}
	return g
}

func (m member) Status() core.NodeStatus {
	return core.NodeStatus{
		Node: m.id, History: &core.History{ID: 7}, Groups: []core.GroupStatus{m.Group()},
	}
}

func (m member) Entries(dst []core.Entry, lo, hi core.Index, _ int) ([]core.Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if lo < m.first && (m.retains == nil || !m.retains(m.id, lo)) {
		return dst, core.ErrCompacted
	}
	return append(dst, m.entries[lo-1:min(hi-1, lo+1)]...), nil
}

func (m member) Backup(_ context.Context, to io.Writer) error {
	probe := m.write("")
	w, err := backup.NewWriter(to, backup.Meta{Cluster: 9, Snapshot: core.SnapshotMeta{
		Position: probe.Position, Time: probe.Time,
		Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter, Addr: "a:1"}}},
	}})
	if err != nil {
		return err
	}
	return w.Close()
}

// newestIn returns the only newest backup.
func newestIn(t *testing.T, b archive.Bucket) archive.Backup {
	t.Helper()
	newest, _, err := archive.Newest(t.Context(), b)
	if err != nil || len(newest) != 1 {
		t.Fatalf("got %+v, %v, want one newest backup", newest, err)
	}
	return newest[0]
}

func coverageOf(t *testing.T, b archive.Bucket, name string) archive.Coverage {
	t.Helper()
	c, err := archive.ReadCoverage(t.Context(), b, name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// compare reads a span, and returns an error if it is not part of the log.
func (c *cluster) compare(s *archive.Span) error {
	log := c.log()
	if int(s.Last) > len(log) || log[s.Backup.Index-1].Time != s.Backup.LogTime {
		return fmt.Errorf("got %+v of another log", *s)
	}
	read := func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		return s.Entries(c.t.Context(), dst, lo, hi)
	}
	for e, err := range core.EachEntry(s.Backup.Index+1, s.Last+1, read) {
		if err != nil {
			return err
		}
		if got, want := fmt.Sprint(*e), fmt.Sprint(log[e.Index-1]); got != want {
			return fmt.Errorf("got %.200s, want %.200s", got, want)
		}
	}
	for i, digest := range s.Digests {
		if digest != uint64(i) {
			return fmt.Errorf("got the digest %d at %d", digest, i)
		}
	}
	return nil
}

// wantWhole checks that each of n backups is followed by the whole log.
func (c *cluster) wantWhole(n int) {
	c.t.Helper()
	b := c.schedule.Bucket
	found := coverageOf(c.t, b, newestIn(c.t, b).Name)
	if len(found.Spans) != n || found.Unreachable != nil || found.Damage != nil {
		c.t.Errorf("got %+v, want %d spans", found, n)
	}
	for _, s := range found.Spans {
		if err := c.compare(s); err != nil || int(s.Last) != len(c.log()) {
			c.t.Errorf("got entries %d to %d of %d, %v", s.Backup.Index, s.Last, len(c.log()), err)
		}
	}
}
