package rostersim

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// The default times of a node. The tick is longer, which makes minutes cheap.
const (
	tick      = 50 * millisecond
	heartbeat = 100 * millisecond
	election  = 500 * millisecond
)

// host is a computer that runs the command of all nodes.
type host struct {
	w         *world
	slot      core.NodeID // its place in the network, which is not the id of its node
	addr      core.Addr
	zone      string
	isLearner bool
	isGone    bool // it never starts again

	volume  *volume
	process *process // nil while it is down
}

// volume is the data path of a host.
type volume struct {
	owner     *host
	files     *vfs.Memory
	disk      core.DiskID
	id        core.NodeID // zero: it has none
	former    core.NodeID // the last id that was removed
	history   core.History
	isForming bool
	isPinned  bool // its node runs with --id
	runs      uint32
}

// addHost adds a host that is down and has an empty volume.
func (w *world) addHost() *host {
	h := &host{w: w, slot: core.NodeID(len(w.hosts) + 1), addr: w.newAddress()}
	if w.zones > 0 {
		h.zone = fmt.Sprint("z", (len(w.hosts)+w.Rand.IntN(4)/3)%w.zones)
	}
	h.isLearner = len(w.hosts) >= roster.MinVoters && w.Chance(0.2)
	w.hosts = append(w.hosts, h)
	h.empty()
	return h
}

func (w *world) newAddress() core.Addr {
	w.addresses++
	return core.Addr(fmt.Sprint("a", w.addresses))
}

// empty gives a host that is down a new volume.
func (h *host) empty() {
	files, disk := vfs.NewMemory(h.w.Rand.Uint64()), core.DiskID(h.w.Rand.Uint64()>>1|1)
	h.volume = &volume{owner: h, files: files, disk: disk}
}

// String describes the host.
func (h *host) String() string {
	return fmt.Sprintf("host %d (node %d at %s, zone %q, learner %t)", h.slot, h.volume.id, h.addr,
		h.zone, h.isLearner)
}

// isTransient reports whether the node of the host runs without --learner and --id.
func (h *host) isTransient() bool { return !h.isLearner && !h.volume.isPinned }

// runs reports whether the host runs a node with a log.
func (h *host) runs() bool { return h.process != nil && h.process.Handler != nil }

// start starts a process, unless one runs or the host is gone.
func (h *host) start() {
	if h.process != nil || h.isGone {
		return
	}
	if id := h.volume.id; h.w.members.Retired.Has(id) && id != 0 {
		h.w.count(rejoined)
		h.empty()
		h.volume.former = id
	}
	h.w.Logf("%v starts", h)
	p := &process{host: h, heard: map[core.NodeID]answers{}}
	p.roster = roster.New(roster.Config{RemoveAfter: h.w.day})
	p.Process = h.w.NewProcess(p.stepped)
	h.process = p
	if v := h.volume; v.id == 0 || !p.open(core.Membership{}) {
		p.seek()
	}
}

// stop cuts the power, or only ends the process.
func (h *host) stop() {
	if h.process == nil {
		return
	}
	h.w.Logf("%v stops", h)
	h.process.End()
	h.process = nil
	h.volume.files = draw(h.w, (*vfs.Memory).Crash, (*vfs.Memory).Kill)(h.volume.files)
}

// restart stops the process, and starts another one later.
func (h *host) restart(downtime core.Instant) {
	h.stop()
	h.w.After(downtime, h.start)
}

// open starts the node. It reports false if that has no log, and no members to begin with.
func (p *process) open(first core.Membership) bool {
	w, v := p.w, p.volume
	if v.isForming && v.history.ID == 0 { // the founder
		first.Members = []core.Member{{ID: v.id, Role: core.Voter, Addr: p.addr}}
	}
	store, err := wal.Open(v.files, "wal", wal.Config{
		SegmentBytes: 32 << 10, Inline: true, Salt: uint64(v.id), Logger: slog.New(slog.DiscardHandler),
	})
	w.Must(err)
	if err != nil {
		return true
	}
	_, err = store.State(core.DefaultGroup)
	if errors.Is(err, core.ErrNoGroup) && len(first.Members) == 0 {
		w.Must(store.Close())
		return false
	}
	snapshots, err := snapfile.Open(v.files, "snapshots")
	if err == nil {
		p.Handler, err = node.NewHandler(p.nodeConfig(store, snapshots, first), p)
	}
	w.Must(err)
	if err == nil {
		p.Handler.Connect(p)
		p.Tick()
		p.attend()
	}
	return true
}

func (p *process) nodeConfig(s core.Store, bodies core.Snapshots, m core.Membership) node.Config {
	w, v := p.w, p.volume
	v.runs++
	if p.isTransient() {
		delete(w.kept, v.id)
	}
	return node.Config{
		Engine: engine.Config{
			Node: v.id, Incarnation: v.runs, Disk: v.disk, Tick: int64(tick), Readiness: true,
			History: v.history, NewHistory: core.HistoryID(w.Rand.Uint64() | 1),
			SnapshotEntries: w.snapshotEntries, TailEntries: w.snapshotEntries / 2,
			Raft: raft.Config{
				Seed: w.Rand.Uint64(), FeatureLevel: core.NewestFeatureLevel(), Transient: p.isTransient(),
				HeartbeatTicks: int(heartbeat / tick), ElectionTicks: int(election / tick),
			},
		},
		Cluster: 1, Clock: w, Store: s, Snapshots: bodies,
		Groups:  []node.Group{{ID: core.DefaultGroup, Members: m}},
		Machine: func(core.GroupID) (core.StateMachine, error) { return new(list), nil },
		OnHistory: func(known core.History) error {
			v.history = known
			w.checkHistory(known.ID)
			return nil
		},
		OnOlderCopy: func(c core.OlderCopy) {
			w.Fail(virtual.RuleRuns, "node %d is taken for an older copy: %v", c.Node, c)
		},
	}
}
