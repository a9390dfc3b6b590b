package replicas

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/requests"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Config describes the node that has the replicas. All fields are required, unless they say what
// nil means.
type Config struct {
	Node      core.NodeID
	Plugin    string // of the default machine
	Log       *slog.Logger
	Clock     core.Clock
	Records   *records.Records
	Cluster   *cluster.State
	Store     core.Store
	Snapshots core.Snapshots
	Retained  requests.Retained // nil: nothing is retained

	SnapshotDir string                     // created again if it is removed
	Services    map[string]*outbox.Service // by name; all replicas share them

	AllowSameVersion bool              // see scripting.Machine.AllowSameVersion
	Printer          scripting.Printer // gets the output of scripts; nil: the log does

	// OpenDefault opens the machine of core.DefaultGroup.
	OpenDefault func() (core.StateMachine, error)
	// Prepare is called with each new machine, before it is used; it may be nil.
	Prepare func(core.StateMachine)
	// Meter gets the machine of a new replica of another group, or nil for one that was deleted.
	Meter func(core.GroupID, *scripting.Machine)
	// Charge gets the costs of the calls of users; see scripting.Machine.ReportCosts. It may be nil.
	Charge func(g core.GroupID, user string, steps int64, commandBytes int)
	// Status returns the status of the node with the group of one replica.
	Status func(*Replica) core.NodeStatus
	// AddSpace adds what is known of the disks to the status of a replica.
	AddSpace func(*core.GroupStatus)
	// HasRoomToResume reports whether a conversion that has stopped for lack of memory may add so
	// many bytes, and HasDiskToConvert whether the disks allow that to one that runs.
	HasRoomToResume, HasDiskToConvert func(g core.GroupID, bytes int64) bool
	// BackupStatus describes the scheduled backups of a group, or returns nil.
	BackupStatus func(core.GroupID) *core.BackupStatus
	// CheckFiles starts a check of the node's files; see requests.Logs.CheckFiles. It may be nil.
	CheckFiles func() <-chan struct{}
	// Purge removes the past of a replica; see requests.Logs.Purge. It may be nil.
	Purge func(ctx context.Context, g core.GroupID, through core.Index) error
	// OnLostSnapshot is called while the newest snapshot of a group is missing. It may be nil.
	OnLostSnapshot func(core.GroupID, core.Index, error)
	// AskReport passes data to Set.AnswerReport on another node.
	AskReport func(ctx context.Context, to core.NodeID, data []byte) ([]byte, error)
}

// Set holds the replicas of a node. The node calls Load, lets core/node open the groups, and calls
// Attach and Start. From then on, the methods may be called from several goroutines, except that
// one goroutine adds and deletes replicas.
type Set struct {
	config Config
	first  *Replica // of core.DefaultGroup
	others table
	strays []core.GroupID  // groups in the store at startup that have no record
	output chan outputLine // of all scripts
	pools  pools

	replaced replacements

	// Set by Attach.
	node    *node.Node
	logs    *requests.Logs
	backups *requests.Backups
	reports *reports

	trusted core.Service // set by Start
}

// New returns a set with the replica of core.DefaultGroup.
func New(c Config) *Set {
	return &Set{
		config: c, output: make(chan outputLine, maxOutputLines),
		first: &Replica{node: c.Node, id: core.DefaultGroup, history: c.Records.History, log: c.Log},
	}
}

// Load adds the replicas that the records list. A group without a record is kept, but not opened:
// the disk to which its votes belong is unknown. Errors: core.ErrCorrupt.
func (s *Set) Load() (err error) {
	if s.strays, err = s.config.Records.ReadReplicas(s.config.Store); err != nil {
		return err
	}
	for _, record := range s.config.Records.Replicas() {
		s.Add(record, false)
	}
	for _, g := range s.strays {
		s.config.Log.Warn("the log has data of a machine that "+nodedir.ReplicasName+" does not list; "+
			"the data is kept, but not used", "group", uint64(g))
	}
	return nil
}

// Stored implements node.Config.Replica.
func (s *Set) Stored(g core.GroupID) (engine.Replica, bool) {
	if r := s.others.get(g); r != nil {
		return engine.Replica{Disk: r.disk}, true
	}
	return engine.Replica{}, false
}

// Attach connects the replicas that a node has opened. The node is not started yet.
func (s *Set) Attach(n *node.Node) {
	s.node = n
	s.logs = requests.NewLogs(s.config.Cluster.Group, s.config.Store, s.config.Snapshots)
	s.logs.CheckFiles, s.logs.Retained = s.config.CheckFiles, s.config.Retained
	s.logs.Purge, s.logs.Keepers = s.config.Purge, s.config.Cluster.Keepers
	s.backups = requests.NewBackups(s.statusOf, n.Freeze)
	s.backups.Plugin = s.config.Plugin
	s.backups.Replicas = func(id core.GroupID) int {
		if g := s.config.Cluster.Directory().Group(id); g != nil {
			return g.WantedReplicas()
		}
		return 0
	}
	s.reports = newReports(&s.config)
	s.connect(s.first)
	for r := range s.others.all {
		if s.StopDamaged(r.id) == nil && r.made != nil {
			s.connect(r)
		}
	}
}

// statusOf returns the status of the node with only this group, if the node has a replica of it.
func (s *Set) statusOf(g core.GroupID) (status core.NodeStatus, ok bool) {
	if r := s.Get(g); r != nil {
		status = s.config.Status(r)
	}
	return status, len(status.Groups) > 0
}

// Start fires the timers of the open replicas, and sends their outside calls. The answers go to
// trusted, which needs no credentials. stop stops the replicas that are open by then.
func (s *Set) Start(trusted core.Service) (stop func()) {
	s.trusted = trusted
	for _, r := range append(s.Others(), s.first) {
		s.start(r)
	}
	return func() {
		for r := range s.others.all { // also those that were closed as damaged
			r.stop()
		}
		s.first.stop()
	}
}

// Close answers the requests for logs, backups and statistics, and waits for their goroutines.
func (s *Set) Close() error {
	s.reports.close()
	return errors.Join(s.logs.Close(), s.backups.Close())
}

// Default returns the replica of core.DefaultGroup.
func (s *Set) Default() *Replica { return s.first }

// Get returns the open replica of a group, or nil.
func (s *Set) Get(g core.GroupID) *Replica {
	if g == core.DefaultGroup {
		return s.first
	}
	if r := s.others.get(g); r != nil && r.isOpen.Load() {
		return r
	}
	return nil
}

// Others returns the open replicas of groups other than core.DefaultGroup, ascending.
func (s *Set) Others() (list []*Replica) {
	for r := range s.others.all {
		if r.isOpen.Load() {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b *Replica) int { return cmp.Compare(a.id, b.id) })
	return list
}

// InNode returns the replica of a group that the node has opened, and its users or its floor.
// Unlike with Get, the replica need not be connected.
func (s *Set) InNode(g core.GroupID) (*Replica, *access.State) {
	if g == core.DefaultGroup {
		return s.first, s.first.access()
	}
	r := s.others.get(g)
	if !r.isOpen.Load() {
		return r, s.node.Access(g)()
	}
	return r, r.access()
}

// Save writes a backup of the state that the replica of a group has now.
func (s *Set) Save(w io.Writer, g core.GroupID) error {
	return s.backups.Save(w, g)
}

// table holds the replicas of groups other than core.DefaultGroup, including those that are
// being opened. Its methods may be called from several goroutines, and do not block.
type table struct{ byID sync.Map }

func (t *table) get(g core.GroupID) *Replica {
	found, _ := t.byID.Load(g)
	r, _ := found.(*Replica)
	return r
}

func (t *table) add(r *Replica) { t.byID.Store(r.id, r) }

func (t *table) remove(g core.GroupID) { t.byID.Delete(g) }

// all yields the replicas in no order.
func (t *table) all(yield func(*Replica) bool) {
	t.byID.Range(func(_, r any) bool { return yield(r.(*Replica)) })
}
