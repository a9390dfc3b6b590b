package replicas

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxReports bounds the reports that a node is collecting.
	maxReports = 32
	// reportTime is how long a node waits for another replica. That one takes at most half of it to
	// catch up.
	reportTime = time.Second
)

// record makes a new machine record statistics. They do not count what the log already has.
func (r *Replica) record(m *scripting.Machine, store core.Store) error {
	state, err := store.State(r.id)
	if err != nil {
		return fmt.Errorf("read the log of group %d: %w", r.id, err)
	}
	r.stats, r.replayed = new(m.Recorder()), state.Last.Index
	r.stats.Replay(r.replayed)
	return nil
}

// crashing returns the functions that keep crashing, but none during a replay: the rest of the log
// may have the push that has mended them.
func (r *Replica) crashing(groups []core.GroupStatus) []core.CrashingFunction {
	if len(groups) == 0 || groups[0].AppliedIndex < r.replayed {
		return nil
	}
	return r.stats.Crashing()
}

// reports answers @stats, @logs and @attempts for the whole cluster. Such a query passes the
// guard and the machine like any other. Then the replica asks the others for their parts.
type reports struct {
	config *Config
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex // orders running.Go before running.Wait
	count   int
	running sync.WaitGroup
}

// question is what a replica is asked. Its JSON form is sent between nodes.
type question struct {
	Group    core.GroupID `json:"group"`
	Query    string       `json:"query"`
	Argument string       `json:"argument"`
	AtLeast  core.Index   `json:"at_least"` // the asking replica has applied this entry
}

func newReports(c *Config) *reports {
	ctx, cancel := context.WithCancel(context.Background())
	return &reports{config: c, ctx: ctx, cancel: cancel}
}

func (p *reports) close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.running.Wait()
}

// intercept returns a query whose answer, unless it is a refusal, is replaced by a report.
func (p *reports) intercept(r *Replica, request core.Request) core.Request {
	q := question{Group: r.id}
	q.Query, q.Argument, _ = reserved.DecodeReport(request.Data)
	request.Caller = &reportCaller{p, r, q, request.Caller}
	return request
}

type reportCaller struct {
	*reports
	replica  *Replica
	question question
	caller   core.Caller
}

// Replied implements core.Caller.
func (c *reportCaller) Replied(token uint64, reply core.Reply) {
	if reply.Err == nil && reply.Result.Failure == nil {
		c.question.AtLeast = reply.Index
		reply.Err = c.start(func() {
			c.caller.Replied(token, core.Reply{
				Result: c.collect(c.replica, c.question), Index: reply.Index, Leader: reply.Leader,
			})
		})
		if reply.Err == nil {
			return
		}
		reply = core.Reply{Err: reply.Err, Leader: reply.Leader}
	}
	c.caller.Replied(token, reply)
}

// start runs f in a goroutine, which ends within reportTime.
func (p *reports) start(f func()) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return core.ErrClosed
	}
	if p.count == maxReports {
		return answer.Busy(fmt.Sprintf("%d requests for statistics are under way", maxReports))
	}
	p.count++
	p.running.Go(func() {
		f()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.count--
	})
	return nil
}

func (p *reports) collect(r *Replica, q question) core.Result {
	combine := p.statistics
	if q.Query == reserved.Attempts {
		combine = p.attempts
	}
	text, err := combine(r, q, p.config.Cluster.Group(r.id))
	if f, ok := errors.AsType[*core.Failure](err); ok {
		return core.Result{Failure: f}
	} else if err != nil {
		return core.Result{Failure: answer.Refusal(scripting.Error, "%v", err)}
	}
	return core.Result{Value: value.AppendString(nil, text)}
}

// errSilent is why the part of a node is missing, unless the node has refused.
var errSilent = errors.New("it does not answer")

// statistics combines the parts of all members that answer.
func (p *reports) statistics(r *Replica, q question, g core.GroupStatus) ([]byte, error) {
	own, through, err := r.partOf(q)
	if err != nil {
		return nil, err
	}
	q.AtLeast = max(q.AtLeast, through)
	answers, errs := make([][]byte, len(g.Members)), make([]error, len(g.Members))
	var asking sync.WaitGroup
	_, dead := p.config.Cluster.SplitMembers()
	for i, m := range g.Members {
		if slices.Contains(dead, m.ID) {
			errs[i] = errSilent
		} else if m.ID != r.node {
			asking.Go(func() { answers[i], errs[i] = p.ask(m.ID, q) }) // ends within reportTime
		}
	}
	asking.Wait()
	parts, missing := [][]byte{own}, map[core.NodeID]string{}
	for i, m := range g.Members {
		if errs[i] != nil {
			missing[m.ID] = errs[i].Error()
		} else if m.ID != r.node {
			parts = append(parts, answers[i])
		}
	}
	return r.stats.Combine(r.history().ID, q.Query, q.Argument, parts, missing)
}

// attempts returns the part of the leader, which sends the outside calls.
func (p *reports) attempts(r *Replica, q question, g core.GroupStatus) ([]byte, error) {
	if g.Leader == r.node {
		own, _, err := r.partOf(q)
		return own, err
	}
	part, err := p.ask(g.Leader, q)
	if err != nil {
		return nil, answer.Refusal("no_attempts", "only the leader knows them, and %v", err)
	}
	return part, nil
}

// ask returns the part of another node. Its errors are for users, and have no address.
func (p *reports) ask(node core.NodeID, q question) ([]byte, error) {
	ctx, cancel := context.WithTimeout(p.ctx, reportTime)
	defer cancel()
	data, err := json.Marshal(q)
	if err == nil {
		data, err = p.config.AskReport(ctx, node, data)
	}
	switch f, isRefused := errors.AsType[*core.Failure](err); {
	case isRefused:
		return nil, errors.New(f.Message)
	case err != nil:
		return nil, errSilent
	}
	return data, nil
}

// AnswerReport returns the part of this node for a report that another one collects. That node has
// checked the user's rights.
func (s *Set) AnswerReport(ctx context.Context, data []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(data, &q); err != nil {
		return nil, fmt.Errorf("decode a request for statistics: %w", err)
	}
	r := s.Get(q.Group)
	if r == nil || r.stats == nil {
		return nil, answer.Refusal("no_replica", "the node's replica of the machine is not running")
	}
	// The result does not matter: the part of a replica that is behind says so.
	_, _ = new(api.Sender).Do(ctx, s.node, core.Request{
		Group: q.Group, Kind: core.RequestQuery, Level: core.Stale, AtLeast: q.AtLeast,
		User: access.NodeUser, Data: reserved.EncodeReport(reserved.Stats, ""),
	}, api.Retry{Timeout: reportTime / 2})
	part, _, err := r.partOf(q)
	return part, err
}

// partOf returns what the replica knows about a question, and the last entry that this covers.
func (r *Replica) partOf(q question) ([]byte, core.Index, error) {
	switch q.Query {
	case reserved.Stats, reserved.Logs:
		return r.stats.Part(r.node, r.history().ID, q.Query, q.Argument)
	case reserved.Attempts:
		text, err := json.Marshal(r.calls.Attempts(strings.Fields(q.Argument)))
		return text, 0, err
	}
	return nil, 0, answer.Refusal(scripting.UnknownQuery, "the node does not know the report %.32q; "+
		"its version may be too old", q.Query)
}
