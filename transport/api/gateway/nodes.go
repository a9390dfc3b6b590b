package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// pollPause is the time between two polls of all nodes.
	pollPause = 250 * time.Millisecond
	// pollTime is the time that a node has for its answer.
	pollTime = 2 * time.Second
)

// view is the result of a poll. It is not modified once it is published.
type view struct {
	access accessState

	origin    client.Origin
	best      node                   // the node with the highest rank; absent: none has answered
	ready     []string               // addresses of the nodes that are ready
	addresses map[core.NodeID]string // addresses of the nodes that answered
	ids       []core.NodeID          // ids of the nodes that answered
	replicas  []core.NodeID          // nodes that have the machine; ready lists only these
	following []core.NodeID          // nodes that know a leader
	reach     reach

	hasPrompt  bool  // a node has answered, and is not overdue
	isReplaced bool  // only nodes of a sibling answer; see isSibling
	split      error // why no node is used although some answer; see mixed
}

// node is the answer of one endpoint.
type node struct {
	address string
	status  core.NodeStatus
	rank    rank
	at      time.Time // when status arrived
}

// rank orders nodes by how well they stand for the cluster.
type rank uint8

const (
	absent   rank = iota // no answer, or one from another cluster
	relaying             // it has no replica of the machine
	notReady
	ready
	leading
)

// poller asks each node for its status by itself, so that one that hangs does not delay the others.
type poller struct {
	*Gateway
	asking   sync.WaitGroup
	answered chan struct{} // signals the end of a request

	mu        sync.Mutex
	origin    client.Origin
	addresses []string
	polled    map[string]*polled // by address
	polls     int
	polledAt  time.Time
	watched   time.Duration // the time since the first poll; see maxPollGap
	reach     reach
	missing   error // an up-to-date node reports that the machine does not exist
	failure   error // the error of the last failed request
}

// polled is the last answer of an endpoint.
type polled struct {
	status *core.NodeStatus // nil: none
	at     time.Time        // when it arrived
	took   time.Duration
	asked  time.Time // when the current request began; zero: none
}

// isOverdue reports whether the next answer takes much longer than the last. For a named
// machine it is overdue at once, because the last answer may be minutes old.
func (p *poller) isOverdue(n *polled) bool {
	return !n.asked.IsZero() && (p.host != nil || time.Since(n.asked) > pollPause+2*n.took)
}

// watch polls the nodes until ctx ends or the history changes.
func (p *poller) watch(ctx context.Context) {
	defer p.asking.Wait()
	for sleep.For(ctx, pollPause) == nil {
		if !p.poll(ctx, true) || p.publish().isReplaced {
			close(p.restored)
			return
		}
	}
}

// poll asks the nodes that are not being asked. It returns false instead if the history has
// changed, or the machine is gone.
func (p *poller) poll(ctx context.Context, sparesRelays bool) bool {
	origin, isFirst := p.client.Origin(ctx)
	if !isFirst {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.polls++
	if !p.polledAt.IsZero() {
		p.watched += min(time.Since(p.polledAt), maxPollGap)
	}
	p.polledAt = time.Now()
	if p.missing != nil {
		return false
	}
	p.origin, p.addresses = origin, p.client.Endpoints()
	maps.DeleteFunc(p.polled, func(address string, _ *polled) bool {
		return !slices.Contains(p.addresses, address)
	})
	for _, address := range p.addresses {
		n := cmp.Or(p.polled[address], new(polled))
		p.polled[address] = n
		if n.asked.IsZero() && (!sparesRelays || p.isDue(n)) {
			n.asked = time.Now()
			p.asking.Go(func() { p.ask(ctx, address, n) }) // ends within pollTime
		}
	}
	return true
}

// isDue reports whether an endpoint is asked in this poll. The caller holds mu.
func (p *poller) isDue(n *polled) bool {
	if n.status == nil || !isRelay(*n.status) || p.polls%relayPolls == 0 {
		return true
	}
	v := p.view.Load()
	g, _ := v.best.status.Group(core.DefaultGroup)
	return len(v.replicas) == 0 || slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool {
		return m.ID == n.status.Node
	})
}

// isRelay reports whether a status is from a node that has no replica of the machine.
func isRelay(s core.NodeStatus) bool {
	g, _ := s.Group(core.DefaultGroup)
	return g.Replica != 0
}

func (p *poller) ask(ctx context.Context, address string, n *polled) {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	status, err := p.client.Status(ctx, address)
	p.mu.Lock()
	*n = polled{at: time.Now(), took: time.Since(n.asked)}
	if err == nil || status.Access { // a refusal comes with the public part, which is enough
		n.status = &status
	} else {
		p.failure = err
		if p.host != nil && errors.Is(err, core.ErrNoMachine) &&
			!errors.Is(err, client.ErrUnavailable) {
			p.missing = err
		}
	}
	p.mu.Unlock()
	p.publish()
	select {
	case p.answered <- struct{}{}:
	default:
	}
}

// publish publishes a view of the last answers. Nodes that are overdue count as not ready, unless
// all are.
func (p *poller) publish() *view {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := &view{origin: p.origin, addresses: map[core.NodeID]string{}}
	if p.host == nil {
		p.reach = p.reach.advance(p.watched)
	} else {
		p.reach = p.reach.advance(p.hostView().reach.now)
	}
	var overdue []node
	var stranger *core.NodeStatus
	for _, address := range p.addresses {
		last := p.polled[address]
		if last.status == nil {
			continue
		}
		switch n := (node{address, *last.status, rankOf(*last.status, p.origin), last.at}); {
		case n.rank == absent:
			stranger = last.status
			v.isReplaced = v.isReplaced || isSibling(last.status, p.origin.History)
		case p.isOverdue(last):
			overdue = append(overdue, n)
		default:
			v.add(n)
			p.reach.record(last.status)
		}
	}
	v.hasPrompt = len(v.ids) > 0
	for _, n := range overdue {
		if v.hasPrompt {
			n.rank = notReady
		}
		v.add(n)
	}
	v.isReplaced = v.isReplaced && len(v.ids) == 0
	if len(v.ids) == 0 {
		v.best.status = unreached(p.origin, stranger)
	}
	if err := p.mixed(v); err != nil {
		v = &view{origin: p.origin, best: node{status: unreached(p.origin, nil)}, split: err}
		v.best.status.Unreached = err.Error()
	}
	p.reach.learnVoters(&v.best.status)
	v.reach = p.reach
	v.access = cmp.Or(p.view.Load(), v).access.after(&v.best.status)
	p.view.Store(v)
	return v
}

// voter is a node, which counts once for all its addresses of a name.
type voter struct {
	name    string
	node    core.NodeID
	history core.HistoryID
}

// mixed returns a client.ErrSplit if the endpoints belong to several running clusters, and the one
// that the gateway has met first does not have most of them. Members that have lost their data do
// not count, nor do nodes that were restored, nor those that the gateway has left for them.
func (p *poller) mixed(v *view) error {
	own, _ := v.best.status.Group(core.DefaultGroup)
	var origins []client.Origin
	var list []string
	counted := map[voter]bool{}
	for _, address := range p.addresses {
		s := p.polled[address].status
		if s == nil || s.History == nil {
			continue
		}
		name, _ := client.SplitEndpoint(address)
		who := voter{name, s.Node, s.History.ID}
		if counted[who] {
			continue
		}
		counted[who] = true
		isMember := slices.ContainsFunc(own.Members, func(m core.MemberStatus) bool {
			return m.ID == s.Node
		})
		isSeparate := !isMember && s.History.After == 0 && !p.origin.History.DescendsFrom(s.History.ID)
		if o := originOf(*s); o.Fits(p.origin) || isSeparate {
			origins, list = append(origins, o), append(list, fmt.Sprintf("%s belongs to %v", address, o))
		}
	}
	best, lead := client.Prevailing(origins)
	if len(origins) == 0 || lead > 0 && (best.Fits(p.origin) || len(v.ids) == 0) {
		return nil
	}
	return fmt.Errorf("%w, which a gateway does not mix: %s; nodes form one cluster if they are "+
		"started with the same --discover, with --peers, or with a file that has [nodes]",
		client.ErrSplit, strings.Join(list, ", "))
}

// isSibling reports whether a node belongs to a running cluster that continues the same history as
// own does: a restore or a recovery was made again.
func isSibling(s *core.NodeStatus, own core.History) bool {
	_, isReady := api.Checks(*s, false)
	return isReady && s.History != nil && s.History.DescendsFrom(own.After)
}

// unreached returns the status of a gateway that no node of its cluster answers. stranger is that
// of another node that does, or nil.
func unreached(own client.Origin, stranger *core.NodeStatus) core.NodeStatus {
	s := core.NodeStatus{
		Cluster: own.Cluster, ClusterName: own.Name, Unreached: "the gateway reaches no node",
	}
	if own.History.ID != 0 {
		s.History = &own.History
	}
	if stranger != nil {
		s.Unreached += fmt.Sprintf(" of %v, only of %v; to serve that, restart the gateway", own,
			originOf(*stranger))
	}
	return s
}

func originOf(s core.NodeStatus) client.Origin {
	origin := client.Origin{Cluster: s.Cluster, Name: s.ClusterName}
	if s.History != nil {
		origin.History = *s.History
	}
	return origin
}

// add adds a node, unless it is absent or known under another address.
func (v *view) add(n node) {
	if n.rank == absent || v.addresses[n.status.Node] != "" {
		return
	}
	v.addresses[n.status.Node], v.ids = n.address, append(v.ids, n.status.Node)
	if isRelay(n.status) {
		n.rank = relaying
	} else {
		v.replicas = append(v.replicas, n.status.Node)
	}
	if g, _ := n.status.Group(core.DefaultGroup); g.Leader != 0 {
		v.following = append(v.following, n.status.Node)
	}
	if n.rank >= ready {
		v.ready = append(v.ready, n.address)
	}
	if n.rank > v.best.rank {
		v.best = n
	}
}

func rankOf(s core.NodeStatus, own client.Origin) rank {
	if !own.Fits(originOf(s)) {
		return absent
	}
	if _, isReady := api.Checks(s, false); !isReady {
		return notReady
	}
	if g, _ := s.Group(core.DefaultGroup); g.Leader == s.Node {
		return leading
	}
	return ready
}
