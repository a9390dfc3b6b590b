package machines

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/internal/outbox"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/seeds"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// directoryPoll is the time between two checks of the directory while a request waits for it.
const directoryPoll = 10 * time.Millisecond

// Config describes the node that carries out operations. All fields but Language are required.
type Config struct {
	Node     core.NodeID
	Log      *slog.Logger
	Language uint32                     // of the script of a new machine; default the newest
	Services map[string]*outbox.Service // those that a script may call

	Webhooks       map[string]access.Machines // the machines that may use each
	UnsignedRoutes bool                       // a script may name any webhook

	Libraries    []core.LibraryStatus     // those of the program that are not built in
	RoomBytes    func() int64             // see placement.Offer
	ReplicaBytes func(core.GroupID) int64 // the space that a replica of this node takes

	Store    core.Store
	Records  *records.Records
	Cluster  *cluster.State
	Replicas *replicas.Set
	Relay    *relay.Relay
	Seeds    *seeds.Keeper
	Router   func() core.Service // reaches each group, on this node or another
	StatusAt api.StatusFunc      // asks the client port of another node
}

// Operations answers the requests about machines and members that the guard has allowed. Its
// methods may be called from several goroutines.
type Operations struct {
	config  Config
	node    *node.Node
	tasks   *tasks
	placing chan struct{} // capacity 1; full while a new machine is placed
}

// New returns the operations of a node.
func New(c Config, n *node.Node) *Operations {
	return &Operations{config: c, node: n, tasks: newTasks(), placing: make(chan struct{}, 1)}
}

// Close ends the requests, and waits until they are answered.
func (o *Operations) Close() error { return o.tasks.Close() }

// asked is a request about machines that the guard has allowed.
type asked struct {
	directory.Request
	user    string     // empty while access control is off
	checked core.Index // index of the policy that allowed it

	// For a new machine.
	facts placement.Facts
	need  placement.Need
}

// verbs holds the answers to core.RequestDirectory. Each returns a value for JSON, or nil.
var verbs = map[directory.Verb]func(*Operations, context.Context, *asked) (any, error){
	directory.List:      (*Operations).listMachines,
	directory.Survey:    (*Operations).survey,
	directory.Lagging:   (*Operations).lagging,
	directory.Set:       (*Operations).setMachine,
	directory.Create:    (*Operations).createMachine,
	directory.Drop:      (*Operations).dropMachine,
	directory.Upload:    (*Operations).upload,
	directory.Restore:   (*Operations).restoreMachine,
	directory.Recover:   (*Operations).recoverMachine,
	directory.Rebalance: (*Operations).rebalance,
	directory.Drain:     (*Operations).drain,
	directory.Cancel:    (*Operations).cancelMoves,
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
	verb := verbs[q.Verb]
	if verb == nil {
		return nil, answer.Refusal(directory.CodeInvalid, "this node cannot %s", q.Verb)
	}
	if q.Verb != directory.Survey && q.Verb != directory.Upload &&
		!(q.Verb == directory.List && q.Stale) {
		if err := o.config.Cluster.CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	return verb(o, ctx, &asked{Request: q, user: r.User, checked: r.Checked})
}

// change commits a change of the directory in the name of a user, and waits until this node has
// applied it, or ctx ends. Errors: the *core.Failure of the directory, and those of core.Reply.
func (o *Operations) change(ctx context.Context, a *asked, c directory.Change) error {
	// The node checks the level itself. A leader of an earlier version would append the entry, which
	// nodes of the two versions apply differently.
	switch level := o.config.Cluster.Group(core.DefaultGroup).FeatureLevel; {
	case level == 0:
		return core.ErrClosed
	case level < core.LevelDirectory:
		return guard.DirectoryNeedsUpgrade()
	case level >= core.LevelStalledMoves:
		c.Strict = c.Op == directory.OpCreate || c.Op == directory.OpPlan ||
			c.Op == directory.OpResize
	}
	stamp := access.Stamp{Content: access.OfDirectory, User: a.user, Checked: a.checked}
	reply, err := new(api.Sender).Do(ctx, o.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestStamped,
		Data: append(stamp.Append(nil), directory.Encode(c)...),
	}, api.Retry{NoLeader: true, Busy: true, Reserve: directoryPoll})
	if err == nil {
		awaitTrue(ctx, cluster.CatchUpLimit,
			func() bool { return o.config.Cluster.Directory().Index >= reply.Index })
	}
	return err
}

// awaitTrue waits until a condition holds, for a limited time, or until ctx ends.
func awaitTrue(ctx context.Context, limit time.Duration, holds func() bool) {
	for end := time.Now().Add(limit); !holds() && time.Now().Before(end); {
		select {
		case <-ctx.Done():
			return
		case <-time.After(directoryPoll):
		}
	}
}

func (o *Operations) listMachines(context.Context, *asked) (any, error) {
	return o.config.Cluster.Directory().WithoutScripts(), nil
}

func (o *Operations) survey(ctx context.Context, a *asked) (any, error) {
	if a.Stale {
		return o.config.Relay.Survey(ctx, []core.NodeID{o.config.Node}), nil
	}
	return o.config.Relay.Survey(ctx, o.members()), nil
}

// members returns the members of the cluster.
func (o *Operations) members() (ids []core.NodeID) {
	for _, m := range o.config.Cluster.Group(core.DefaultGroup).Members {
		ids = append(ids, m.ID)
	}
	return ids
}
