package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxTasks is the maximum number of requests about machines or members that a node works on.
	maxTasks = 256
	// taskTime bounds such a request if it has no deadline.
	taskTime = time.Minute
	// directoryPoll is the time between two checks of the directory while a request waits for it.
	directoryPoll = 10 * time.Millisecond
)

// asked is a request about machines that the guard has allowed.
type asked struct {
	directory.Request
	user    string     // empty while access control is off
	checked core.Index // index of the policy that allowed it
}

// verbs holds the answers to core.RequestDirectory. Each returns a value for JSON, or nil.
var verbs = map[directory.Verb]func(*parts, context.Context, *asked) (any, error){
	directory.List:      (*parts).listMachines,
	directory.Survey:    (*parts).survey,
	directory.Create:    (*parts).createMachine,
	directory.Drop:      (*parts).dropMachine,
	directory.Upload:    (*parts).upload,
	directory.Restore:   (*parts).restoreMachine,
	directory.Recover:   (*parts).recoverMachine,
	directory.Rebalance: (*parts).rebalance,
	directory.Drain:     (*parts).drain,
	directory.Cancel:    (*parts).cancelMoves,
}

// answerDirectory answers a core.RequestDirectory.
func (p *parts) answerDirectory(r core.Request) {
	p.tasks.run(r, func(ctx context.Context) {
		value, err := p.carryOut(ctx, &r)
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

func (p *parts) carryOut(ctx context.Context, r *core.Request) (any, error) {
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
		if err := p.cluster.CatchUp(ctx); err != nil {
			return nil, err
		}
	}
	return verb(p, ctx, &asked{q, r.User, r.Checked})
}

// change commits a change of the directory in the name of a user, and waits until this node has
// applied it, or ctx ends. Errors: the *core.Failure of the directory, and those of core.Reply.
func (p *parts) change(ctx context.Context, a *asked, c directory.Change) error {
	// The node checks the level itself. A leader of an earlier version would append the entry, which
	// nodes of the two versions apply differently.
	switch level := p.cluster.Group(core.DefaultGroup).FeatureLevel; {
	case level == 0:
		return core.ErrClosed
	case level < core.LevelDirectory:
		return guard.DirectoryNeedsUpgrade()
	}
	stamp := access.Stamp{Content: access.OfDirectory, User: a.user, Checked: a.checked}
	reply, err := new(api.Sender).Do(ctx, p.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestStamped,
		Data: append(stamp.Append(nil), directory.Encode(c)...),
	}, api.Retry{NoLeader: true, Busy: true, Reserve: directoryPoll})
	if err == nil {
		awaitTrue(ctx, cluster.CatchUpLimit,
			func() bool { return p.cluster.Directory().Index >= reply.Index })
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

func (p *parts) listMachines(context.Context, *asked) (any, error) {
	return p.cluster.Directory().WithoutScripts(), nil
}

func (p *parts) survey(ctx context.Context, a *asked) (any, error) {
	if a.Stale {
		return p.relay.Survey(ctx, []core.NodeID{p.ID}), nil
	}
	var members []core.NodeID
	for _, m := range p.cluster.Group(core.DefaultGroup).Members {
		members = append(members, m.ID)
	}
	return p.relay.Survey(ctx, members), nil
}

// tasks runs the requests that take several steps, each on its own goroutine.
type tasks struct {
	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	count int
}

func newTasks() *tasks {
	ctx, cancel := context.WithCancel(context.Background())
	return &tasks{ctx: ctx, cancel: cancel}
}

// run answers a request with f by its deadline, or refuses the request.
func (t *tasks) run(r core.Request, f func(context.Context)) {
	if err := t.begin(); err != nil {
		answer.With(&r, nil, err)
		return
	}
	end := time.Now().Add(taskTime)
	if r.Deadline != 0 {
		end = time.Unix(0, r.Deadline)
	}
	go func() { // ended by the deadline, or by Close
		defer t.end()
		ctx, cancel := context.WithDeadline(t.ctx, end)
		defer cancel()
		f(ctx)
	}()
}

func (t *tasks) begin() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ctx.Err() != nil:
		return core.ErrClosed
	case t.count == maxTasks:
		return core.ErrBusy
	}
	t.count++
	t.running.Add(1)
	return nil
}

func (t *tasks) end() {
	t.mu.Lock()
	t.count--
	t.mu.Unlock()
	t.running.Done()
}

// Close ends the requests, and waits until they are answered.
func (t *tasks) Close() error {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.running.Wait()
	return nil
}
