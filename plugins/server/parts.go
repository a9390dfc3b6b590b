package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/retained"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/commands"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/machines"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/purge"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/scrub"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/routes"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// parts are the parts of a node. Only this package has them: each part gets the others that it
// needs in a Config of its own.
type parts struct {
	config Config
	clock  core.Clock
	agreed *node.AgreedClock // by which credentials expire
	ending chan error        // why the node must stop; see end

	// Set by openParts.
	store     core.Store
	ended     *records.Store // store, as the node has it
	snapshots core.Snapshots
	retained  *retained.Log
	keep      time.Duration              // how far back retained is to reach
	services  map[string]*outbox.Service // by name
	webhooks  webhooks
	budget    *core.Budget // of the clients and the routes
	libraries []core.LibraryStatus
	logPanics func(name string, version int, l core.Library) core.Library
	scheduler *archive.Scheduler // nil without Config.Backup
	surveyed  chan struct{}      // closed when scheduler may write; see afterSurvey
	records   *records.Records
	cluster   *cluster.State
	replicas  *replicas.Set
	disk      *space.Disk
	keeper    *space.Keeper
	scrubber  *scrub.Scrubber
	purger    *purge.Purger
	claims    peers.Claims
	standing  peers.Standing

	// Set before the node starts.
	node     *node.Node
	digests  *records.Digests
	seeds    *seeds.Keeper
	witness  *peers.Witness
	leading  *leaderCalls
	relay    *relay.Relay
	machines *machines.Operations
	enabler  *commands.Enabler
	guard    *guard.Guard
	issuers  *issuer.Set // nil: there are none
	founding *founding   // nil: the node has started with a log, or may begin one

	tls    *secure.Server                  // for clients; nil: none
	served atomic.Pointer[clients.Server]  // nil: not yet
	routes atomic.Pointer[routes.Server]   // nil: closed
	ports  atomic.Pointer[[]core.PeerPort] // nil: not yet open
	usage  atomic.Pointer[core.DiskUsage]  // nil: not yet known

	follower atomic.Pointer[machines.Follower] // nil: not yet started

	inspection inspection

	unrestored atomic.Pointer[[]string] // see noteRestored; nil: it has not run

	isServed atomic.Bool // raiseLevel has seen core.ServedLevel committed
}

// openParts opens the store and the snapshots, and makes the parts that need no node.
func openParts(c Config, fsys vfs.FS, disk *space.Disk, r *records.Records) (*parts, error) {
	services, err := c.openServices()
	if err != nil {
		return nil, err
	}
	libraries, err := c.openLibraries()
	if err != nil {
		return nil, err
	}
	clock := c.Clock
	if clock == nil {
		clock = node.NewClock()
	}
	agreed := node.NewAgreedClock(clock)
	hooks, err := c.openWebhooks(agreed)
	if err != nil {
		return nil, err
	}
	machineDir := c.machineDir()
	store, err := c.openStore()
	if err != nil {
		return nil, err
	}
	p := &parts{
		config: c, clock: clock, store: store, records: r, ending: make(chan error, 1),
		services: services, cluster: newCluster(c), ended: r.Wrap(store), disk: disk, agreed: agreed,
		libraries: libraries, webhooks: hooks, budget: cmp.Or(c.Development.Budget, core.NewBudget(0)),
	}
	if err := p.ended.Shrink(); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	if err := prepareMachineDir(c, machineDir, store); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	p.logPanics = scripting.LogPanics(c.Log)
	if r.Identity().Removed {
		p.cluster.SetRemoved()
	}
	if c.Backup != nil {
		schedule := *c.Backup
		schedule.Writer = backupWriter{p}
		p.scheduler = archive.NewScheduler(schedule, c.Log)
		p.recallBackups()
	}
	p.keep = c.keep()
	if own, ok := store.(core.SnapshotStore); ok {
		// The retained log is in plain files, and such a store may encrypt its data.
		p.snapshots, p.keep = own, max(c.Retain, 0)
	} else if p.snapshots, err = snapfile.Open(fsys, c.snapshotDir()); err != nil {
		return nil, errors.Join(fmt.Errorf("open snapshots: %w", err), store.Close())
	}
	p.scrubber = p.newScrubber(fsys, p.snapshots)
	p.newPurger(fsys, p.snapshots)
	guarded := disk.Guard(p.openRetained(fsys, p.snapshots), clock)
	p.snapshots = guarded
	p.replicas = replicas.New(p.replicasConfig())
	p.keepSpace(guarded)
	return p, nil
}

func (p *parts) replicasConfig() replicas.Config {
	c := &p.config
	set := replicas.Config{
		Node: c.ID, Log: c.Log, Clock: p.clock, Records: p.records, Cluster: p.cluster,
		Store: p.store, Snapshots: p.snapshots, SnapshotDir: c.snapshotDir(), Services: p.services,
		AllowSameVersion: c.AllowSameVersion, Printer: c.Development.Printer,
		CheckFiles: p.scrubber.Request, OnLostSnapshot: p.scrubber.Report,
		Prepare: p.withLibraries, Retained: p.retained, Purge: p.purgeLog,
		Status: p.status, BackupStatus: p.backupStatus,
		AddSpace: p.addFiles, Plugin: c.Machine.Name,
		Meter: func(core.GroupID, *scripting.Machine) {},
		Charge: func(g core.GroupID, user string, steps int64, commandBytes int) {
			p.guard.Charge(g, user, steps, commandBytes) // which needs the replicas
		},
		HasRoomToResume: func(g core.GroupID, bytes int64) bool {
			return p.keeper.HasRoomToResume(g, bytes) // which needs the replicas
		},
		HasDiskToConvert: func(g core.GroupID, bytes int64) bool {
			return p.keeper.HasDiskToConvert(g, bytes)
		},
		AskReport: func(ctx context.Context, to core.NodeID, data []byte) ([]byte, error) {
			return p.machines.AskReport(ctx, to, data) // which needs the replicas
		},
		OpenDefault: c.openMachine,
	}
	if m, ok := c.Monitor.(machineMonitor); ok {
		set.Meter = m.MeterMachine
	}
	return set
}

func newCluster(c Config) *cluster.State {
	known := cluster.Config{Node: c.ID, APIListen: c.APIListen, CutOffAfter: c.cutOffAfter()}
	for _, peer := range c.Peers {
		known.Peers = append(known.Peers, cluster.Peer(peer))
	}
	if c.agent != nil && c.replaceReplicasAfter() > 0 {
		known.Missing = c.agent.Missing
	}
	return cluster.New(known)
}

// removed implements node.Config.OnRemoved. After an error, watch writes the record again.
func (p *parts) removed() {
	p.cluster.SetRemoved()
	if err := p.records.RecordRemoval(); err != nil {
		p.config.Log.Warn("the node cannot save that it was removed from the cluster; it retries",
			"error", err)
	}
}

// end stops the node for this reason, unless it is already stopping for another.
func (p *parts) end(reason error) {
	select {
	case p.ending <- reason:
	default:
	}
}
