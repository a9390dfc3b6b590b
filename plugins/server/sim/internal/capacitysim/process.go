package capacitysim

import (
	"errors"
	"log/slog"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The limits of a node in bytes, scaled down with its memory and disk.
const (
	snapshotBytes = 512 << 10 // also of the tail
	queueBytes    = 128 << 10 // of the entries that are not committed, or are being applied
)

// process is one incarnation of a node. It connects the parts as plugins/server does.
type process struct {
	*host
	*virtual.Process
	store     *store
	keeper    *space.Keeper
	contracts map[core.GroupID]*session.Contract
}

// open opens the files, and makes the keeper and the handler.
func (p *process) open() error {
	w, files, quiet := p.w, p.disk.mount(p.noteFreeSpace), slog.New(slog.DiscardHandler)
	guarded := space.OpenDisk(files, dataDir, 0, quiet)
	log, err := wal.Open(files, logDir, wal.Config{Inline: true, Salt: uint64(p.id), Logger: quiet})
	if err != nil {
		return err
	}
	bodies, err := snapfile.Open(files, snapshotsDir)
	if err != nil {
		return err
	}
	p.store = &store{Log: log, w: w, guarded: guarded}
	p.contracts = map[core.GroupID]*session.Contract{}
	contractOf := func(g core.GroupID) *session.Contract { return p.contracts[g] }
	snapshots := guarded.Guard(bodies, w)
	p.keeper = space.New(space.Config{
		Node: p.id, Log: quiet, Clock: w, Disk: guarded, Snapshots: snapshots, Machine: contractOf,
		Heartbeat: 100 * time.Millisecond, Reusable: func() int64 { return 0 },
		Address:   func(id core.NodeID) (core.Addr, bool) { return virtual.Address(id), id != 0 },
		LimitKept: func(_, _ int64) {}, // clients have no keys or sessions
		Memory: space.Memory{
			Gauge:   space.FixedGauge(func() (_, _ int64) { return p.limit, baseBytes + p.neighbour }),
			Reclaim: func(g core.GroupID) { p.Post(func() { p.Handler.Reclaim(g) }) },
		},
	})
	c := node.Config{
		Engine: p.engineConfig(), Cluster: 1, Clock: w, Store: p.store, Snapshots: snapshots,
		Machine: p.makeMachine, ChunkBytes: queueBytes, Allowance: p.keeper.Allowance,
		OnHistory: func(known core.History) error {
			p.history = known
			return nil
		},
	}
	for _, m := range w.machines {
		c.Groups = append(c.Groups, node.Group{ID: m.group, Members: w.members()})
	}
	p.Handler, err = node.NewHandler(c, p)
	return err
}

func (p *process) engineConfig() engine.Config {
	return engine.Config{
		Node: p.id, Incarnation: p.runs, Disk: core.DiskID(p.id), Readiness: true, Judge: p.judge,
		History: p.history, NewHistory: core.HistoryID(p.w.Rand.Uint64() | 1),
		SnapshotBytes: snapshotBytes, TailBytes: snapshotBytes,
		Raft: raft.Config{
			Seed: p.w.Rand.Uint64(), FeatureLevel: core.NewestFeatureLevel(),
			MaxMessageBytes: int(p.w.longestRow + 4*kib),
			MaxApplyBytes:   queueBytes, MaxUncommittedBytes: queueBytes,
		},
	}
}

func (p *process) makeMachine(g core.GroupID) (core.StateMachine, error) {
	m, err := scripting.New(scripting.Source{Name: "rows.lua", Text: []byte(script)},
		scripting.Config{Readers: 1, Language: scripting.NewestLanguage})
	p.contracts[g] = session.ContractOf(m)
	return m, err
}

func (p *process) judge(q engine.Proposal) engine.Verdict {
	held, _ := q.Standing.(*session.Bound)
	if q.Kind != core.RequestCommand || held == nil && !p.keeper.IsCounting() {
		return engine.Verdict{}
	}
	c := space.Command{Group: q.Group, Machine: p.contracts[q.Group], Data: q.Data, Bytes: len(q.Data)}
	return p.keeper.Judge(c, &q, core.EntryCommand)
}

// run starts what a server runs on goroutines.
func (p *process) run() {
	p.Handler.Connect(p)
	p.Tick()
	p.keeper.Start(p, p)
	p.After(p.w.Span(1, core.Instant(space.Period)), p.round)
	p.tidy()
}

func (p *process) round() {
	p.keeper.Round()
	p.keeper.FindStalls(p)
	p.After(core.Instant(space.Period), p.round)
}

func (p *process) tidy() { p.After(core.Instant(p.store.Tidy()), p.tidy) }

// stepped follows each step of the handler.
func (p *process) stepped() {
	if err := p.Handler.Err(); err != nil {
		p.w.Fail(ruleFits, "node %d ends: %v", p.id, err)
	}
	p.checkMemory()
}

// stalled returns core.GroupStatus.Stalled.
func (p *process) stalled(u *engine.DiskUse) string {
	s := core.GroupStatus{Group: u.Group}
	if u.Leader == p.id {
		s.Role = "leader"
	}
	p.keeper.AddStatus(&s)
	return s.Stalled
}

// These methods implement space.Node and space.Follower.

func (p *process) DiskUses() []engine.DiskUse              { return p.Handler.DiskUses() }
func (p *process) Status() core.NodeStatus                 { return p.Handler.Status() }
func (p *process) StatusOf(g core.GroupID) core.NodeStatus { return p.Handler.StatusOf(g) }
func (p *process) RedirectReads([]core.GroupID)            {} // clients do not read

func (p *process) Relieve(reliefs []engine.Relief) {
	for _, r := range reliefs {
		p.w.countIf(fetched, r.Fetch != 0)
		p.w.countIf(snapshotAsked, r.Snapshot)
		p.w.countIf(barred, r.Bar && p.w.machine(r.Group).leader == p.host)
	}
	p.Events.Reliefs = append(p.Events.Reliefs, reliefs...)
	p.Wake()
}

// Send implements core.Transport.
func (p *process) Send(to core.Addr, messages []core.Message) {
	id, _ := virtual.HostAt(to)
	for _, m := range messages {
		p.w.countIf(snapshotSent, m.Kind == core.MsgSnapshotChunk)
		p.w.Transmit(p.id, id, m, func(arrived []core.Message) {
			if r := p.w.hosts[id-1].process; r != nil {
				r.Run(func() { r.keeper.Inbox(r).Deliver(arrived) })
			}
		})
	}
}

// Close implements core.Transport.
func (p *process) Close() error { return nil }

// Unreachable implements core.Inbox.
func (p *process) Unreachable(core.Addr) {}

// store is a log that gets the space of the ballast when the disk is full.
type store struct {
	*wal.Log
	w         *world
	guarded   *space.Disk
	fullSince core.Instant // since when writes find no space; zero: the last one did
}

// Write implements core.Store.
func (s *store) Write(batch []core.Update) error {
	err := s.Log.Write(batch)
	if errors.Is(err, core.ErrFull) && s.guarded.Release() {
		err = s.Log.Write(batch)
	}
	if !errors.Is(err, core.ErrFull) {
		s.fullSince = 0
	} else if s.fullSince == 0 {
		s.fullSince = s.w.Now()
	}
	return err
}
