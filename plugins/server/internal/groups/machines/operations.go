package machines

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Config describes the node that carries out operations. All fields but Language are required.
type Config struct {
	Node     core.NodeID
	Log      *slog.Logger
	Language uint32                     // of the script of a new machine; default the newest
	Services map[string]*outbox.Service // those that a script may call

	Webhooks       map[string]access.Machines // the machines that may use each
	UnsignedRoutes bool                       // a script may name any webhook

	Commands []byte   // the node's report of the commands of its default machine
	Issuers  []string // the names of its issuers

	Libraries    []core.LibraryStatus     // those of the program that are not built in
	RoomBytes    func() int64             // see placement.Offer
	GrowthBytes  func() int64             // likewise
	ReplicaBytes func(core.GroupID) int64 // the space that a replica of this node takes

	Memory        func() *core.MemoryStatus // of this node; it may return nil
	ReplicaMemory func(core.GroupID) int64  // the memory that a replica of this node takes

	// Unrestored returns the lines of the node's nodedir.UnrestoredName.
	Unrestored func() []string

	Store    core.Store
	Records  *records.Records
	Cluster  *cluster.State
	Replicas *replicas.Set
	Relay    *relay.Relay
	Seeds    *seeds.Keeper
	Router   func() core.Service // reaches each group, on this node or another
	StatusAt api.StatusFunc      // asks the client port of another node
}

// Operations answers the requests about machines and members that the guard has allowed. It runs
// each as a task, and passes it to the part that has the job. Its methods may be called from
// several goroutines.
type Operations struct {
	commands []byte   // see Config
	issuers  []string // likewise

	id       core.NodeID
	cluster  *cluster.State
	replicas *replicas.Set
	relay    *relay.Relay
	notes    func() []string // see Config.Unrestored

	tasks     *tasks
	verbs     map[directory.Verb]verb
	inventory *inventory
	scripts   *scriptChecker
	mover     *mover
	recoverer *recoverer
}

// verb answers a core.RequestDirectory. It returns a value for JSON, or nil.
type verb func(context.Context, *asked) (any, error)

// New returns the operations of a node.
func New(c Config, n *node.Node) *Operations {
	ed, in := newEditor(c, n), newInventory(c)
	sc := newScriptChecker(c, in)
	cr := newCreator(c, ed, in, sc)
	mv, rc := newMover(c, ed, in), newRecoverer(c, in, cr)
	o := &Operations{
		id: c.Node, cluster: c.Cluster, replicas: c.Replicas, relay: c.Relay, notes: c.Unrestored,
		tasks: newTasks(), inventory: in, scripts: sc, mover: mv, recoverer: rc, commands: c.Commands,
		issuers: c.Issuers,
	}
	pr := newProvisioner(o.tasks.ctx, c, ed, cr)
	o.verbs = map[directory.Verb]verb{
		directory.List:      o.listMachines,
		directory.Survey:    o.survey,
		directory.Lagging:   o.lagging,
		directory.Create:    cr.createMachine,
		directory.Drop:      cr.dropMachine,
		directory.Upload:    cr.upload,
		directory.Restore:   cr.restoreMachine,
		directory.Set:       mv.setMachine,
		directory.Rebalance: mv.rebalance,
		directory.Drain:     mv.drain,
		directory.Relief:    mv.relief,
		directory.Cancel:    mv.cancelMoves,
		directory.Recover:   rc.recoverMachine,

		directory.Provision:   pr.admitted(pr.provision),
		directory.Deprovision: pr.admitted(pr.deprovision),
	}
	return o
}

// Close ends the requests, and waits until they are answered.
func (o *Operations) Close() error { return o.tasks.Close() }

// asked is a request about machines that the guard has allowed.
type asked struct {
	directory.Request
	user    string     // empty while access control is off
	checked core.Index // index of the policy that allowed it
	note    string     // for the audit trail, with its change; empty: the guard has recorded it

	// For a new machine.
	facts placement.Facts
	need  placement.Need
}

// Answer answers a core.RequestDirectory.
func (o *Operations) Answer(r core.Request) {
	o.tasks.run(r, func(ctx context.Context) {
		value, err := o.carryOut(ctx, &r)
		if errors.Is(err, context.Canceled) && !errors.Is(err, core.ErrUnknownOutcome) {
			err = core.ErrClosed
		}
		var data []byte
		if err == nil && value != nil {
			data = directory.Encode(value)
		}
		answer.With(&r, data, err)
	})
}

func (o *Operations) carryOut(ctx context.Context, r *core.Request) (any, error) {
	q, err := directory.DecodeRequest(r.Data)
	if err != nil {
		return nil, answer.Refusal(directory.CodeInvalid, "%v", err)
	}
	handle := o.verbs[q.Verb]
	if handle == nil {
		return nil, answer.Refusal(directory.CodeInvalid, "this node cannot %s", q.Verb)
	}
	// Clients repeat this until their deadline, which would cut off an attempt that waits for a
	// leader, and leave its outcome unknown.
	if q.Verb == directory.Provision && o.cluster.Group(core.DefaultGroup).Leader == 0 {
		return nil, new(core.NotLeaderError)
	}
	if q.Verb != directory.Survey && q.Verb != directory.Upload &&
		!(q.Verb == directory.List && q.Stale) {
		if err := o.cluster.CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	return handle(ctx, &asked{Request: q, user: r.User, checked: r.Checked})
}

func (o *Operations) listMachines(_ context.Context, a *asked) (any, error) {
	notes := o.notes()
	d := o.cluster.Directory().WithUnrestored(notes)
	if at := nodedir.MomentIn(notes...); !at.IsZero() {
		noted := *d
		noted.RestoredTo, d = at.UnixNano(), &noted
	}
	if a.Name != "" {
		d = d.Only(a.Name)
	}
	return d.WithoutScripts(), nil
}

func (o *Operations) survey(ctx context.Context, a *asked) (any, error) {
	present, dead := []core.NodeID{o.id}, []core.NodeID(nil)
	if !a.Stale {
		present, dead = o.cluster.SplitMembers()
	}
	census := o.relay.Survey(ctx, present, a.CallsOf...)
	if census.Directory.IsEnabled() {
		for _, id := range dead {
			census.Nodes = append(census.Nodes, relay.Silent(id))
		}
	}
	slices.SortFunc(census.Nodes, func(a, b directory.Holding) int {
		return cmp.Compare(a.Node, b.Node)
	})
	if len(a.CallsOf) > 0 {
		census.Directory = nil
	}
	return census, nil
}
