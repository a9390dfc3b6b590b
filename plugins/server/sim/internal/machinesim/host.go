package machinesim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// The file of the records of a host, and its limit.
const (
	recordsName     = "replicas.json"
	maxRecordsBytes = 1 << 20
)

// errPowerCut is the result of operations on the disk of a process that has ended.
var errPowerCut = errors.New("machinesim: the power is cut")

// host is a computer. Its disk outlives the processes that run on it.
type host struct {
	w       *world
	id      core.NodeID
	zone    string
	first   core.Membership // its initial membership of core.DefaultGroup on an empty disk
	process *process        // nil while it is down
	runs    uint32
	isGone  bool // it is destroyed or being removed, and never starts again

	isUnnoticed bool  // it is gone, and the operator does not remove it until the machines have healed
	memory      int64 // what another program leaves of its memory; zero: all
	space       int64 // likewise, of its disk

	disk     *vfs.Memory
	diskID   core.DiskID
	history  core.History
	lostLog  bool                         // raft.Config.Lost
	replicas map[core.GroupID]core.DiskID // the newest that it has recorded on this disk
}

// addHost adds a host that is down and has an empty disk.
func (w *world) addHost() *host {
	h := &host{w: w, id: core.NodeID(len(w.hosts) + 1), zone: fmt.Sprint("z", len(w.hosts)%w.zones)}
	w.hosts = append(w.hosts, h)
	h.insertDisk()
	return h
}

func (h *host) insertDisk() {
	h.disk, h.diskID = vfs.NewMemory(h.w.Rand.Uint64()), h.w.newDiskID()
	h.history, h.lostLog, h.replicas = core.History{}, false, map[core.GroupID]core.DiskID{}
}

func (w *world) newDiskID() core.DiskID { return core.DiskID(w.Rand.Uint64()>>1 | 1) }

// isUp reports whether clients and the operator can use the node.
func (h *host) isUp() bool { return h.process != nil && !h.isGone }

// start starts a process, unless one runs or the host is gone.
func (h *host) start() {
	if h.process != nil || h.isGone {
		return
	}
	h.runs++
	h.w.Logf("node %d starts", h.id)
	p := &process{host: h, states: map[core.GroupID][]byte{}}
	p.Process = h.w.NewProcess(p.stepped)
	h.process, p.heard = p, map[core.NodeID]answers{}
	if err := p.open(); err != nil {
		p.End()
		h.process = nil
		h.w.Fail(virtual.RuleRuns, "start node %d: %v", h.id, err)
		return
	}
	p.Tick()
	p.tickReconciler()
}

// stop cuts the power, or only ends the process, which keeps the writes that are not synced.
func (h *host) stop() {
	if h.process == nil {
		return
	}
	h.w.Logf("node %d stops", h.id)
	h.process.End()
	h.process = nil
	if h.w.Chance(0.7) {
		h.disk = h.disk.Crash()
	} else {
		h.disk = h.disk.Kill()
	}
}

// restart stops the process, and starts another one later.
func (h *host) restart(downtime core.Instant) {
	h.stop()
	h.w.After(downtime, h.start)
}

// openStores opens the log and the snapshots on a disk.
func (h *host) openStores(disk vfs.FS) (core.RoomStore, core.Snapshots, error) {
	store, err := wal.Open(disk, "wal", wal.Config{
		SegmentBytes: 32 << 10, Inline: true, Salt: uint64(h.id), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, nil, err
	}
	snapshots, err := snapfile.Open(disk, "snapshots")
	return store, snapshots, err
}

func (h *host) readRecords() (records []reconcile.Record, err error) {
	data, err := vfs.ReadFile(h.disk, recordsName, maxRecordsBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &records)
	}
	return records, err
}

// open makes the handler and the reconciler of a process.
func (p *process) open() (err error) {
	p.files = vfs.NewFaulty(p.disk, p.operate)
	if p.store, p.snapshots, err = p.openStores(p.files); err != nil {
		return err
	}
	records, err := p.readRecords()
	if err == nil { // as a server does, so that a power cut cannot bring back earlier records
		err = p.disk.SyncDir(".")
	}
	if err != nil {
		return err
	}
	p.reportCutCreations()
	p.Handler, err = node.NewHandler(node.Config{
		Engine: p.engineConfig(), Cluster: 1, Clock: p.w,
		Store: watchedStore{p.store, p}, Snapshots: p.snapshots,
		Groups:  []node.Group{{ID: core.DefaultGroup, Members: p.first}},
		Machine: func(core.GroupID) (core.StateMachine, error) { return new(list), nil },
		OnHistory: func(known core.History) error {
			p.history, p.lostLog = known, false
			return nil
		},
		OnOlderCopy: func(c core.OlderCopy) {
			p.w.Fail(ruleDisks, "node %d is taken for an older copy: %v", c.Node, c)
		},
		Replica: func(g core.GroupID) (engine.Replica, bool) {
			at := slices.IndexFunc(records, func(r reconcile.Record) bool { return r.Group == g })
			if at < 0 {
				return engine.Replica{}, false
			}
			return engine.Replica{Disk: records[at].Disk}, true
		},
	}, p)
	if err != nil {
		return err
	}
	p.Handler.Connect(p)
	p.reconciler = reconcile.New(agent{p}, reconcile.Config{
		Node: p.id, Zone: p.zone, Disk: p.diskID, Records: records, Log: slog.New(slog.DiscardHandler),
		ReplaceAfter: p.w.replaceAfter,
	})
	return nil
}

// reportCutCreations adds a replica to its ledger if its first write has reached the disk, although
// a power cut made that write return an error.
func (p *process) reportCutCreations() {
	groups, err := p.store.Groups()
	p.w.Must(err)
	for _, g := range groups {
		disk, isReplica := p.replicas[g]
		if l := p.w.ledger(g); isReplica && l.disks[disk] == 0 {
			state, err := p.store.State(g)
			p.w.Must(err)
			l.creates(p.id, disk, state.Snapshot.Membership)
		}
	}
}

func (h *host) engineConfig() engine.Config {
	return engine.Config{
		Node: h.id, Incarnation: h.runs, Disk: h.diskID, Readiness: true, ServedLevel: core.ServedLevel,
		History: h.history, NewHistory: core.HistoryID(h.w.Rand.Uint64() | 1),
		SnapshotEntries: h.w.snapshotEntries, TailEntries: h.w.snapshotEntries / 2,
		Raft: raft.Config{
			Seed: h.w.Rand.Uint64(), FeatureLevel: core.NewestFeatureLevel(), Lost: h.lostLog,
		},
	}
}
