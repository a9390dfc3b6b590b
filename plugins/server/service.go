package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/timekeeper"
)

// layers are everything between an API and the node. A request passes them in this order:
//
//	Monitor.Measure      counts and traces it, if there is a monitor
//	guard.Guard          checks its user and quota
//	dispatcher           passes it on by its kind, to one of
//	  requests.Logs        a page of the log
//	  requests.Backups     a piece of a backup
//	  described            all others: answers @describe, if the machine does not; then
//	  timekeeper.Punctual  holds queries back while rows are overdue; then node.Node
type layers struct {
	clients core.Service // for the APIs
	program core.Service // for the program that runs the node, which needs no credentials

	guard   *guard.Guard
	logs    *requests.Logs
	backups *requests.Backups
}

// openLayers builds the layers of a node that is not started yet.
func (p *parts) openLayers(n *node.Node) (l layers, err error) {
	issuers, err := p.openIssuers(p.clock())
	if err != nil {
		return l, err
	}
	d := &dispatcher{node: n, status: func() core.NodeStatus { return p.status(n) }}
	d.machine, _ = p.made.(readier)
	if m, ok := p.made.(timekeeper.Expiring); ok {
		d.node = timekeeper.NewPunctual(n, core.DefaultGroup, m, p.clock())
	}
	if _, knowsReserved := p.made.(guard.Namer); !knowsReserved {
		d.node = described{d.node, p.made}
	}
	l.logs = requests.NewLogs(d.Status, p.store, p.snapshots)
	l.backups = requests.NewBackups(d, n.Freeze)
	d.log = l.logs.Answer
	d.backup = func(r core.Request) { l.backups.Submit([]core.Request{r}) }
	l.guard, err = guard.New(guard.Config{
		Service: d, State: n.Access(core.DefaultGroup), Machine: p.made, Store: p.store,
		Dir: p.Dir, Clock: p.clock(), Log: p.Log, Issuers: issuers, UserOf: p.Development.UserOf,
		IsOpen: func(address string) bool {
			s := p.served.Load()
			return s == nil || s.IsOpen(address)
		},
	})
	if err != nil {
		return l, err
	}
	l.clients, l.program = l.guard, l.guard.Trusted()
	if m := p.Monitor; m != nil {
		m.Attach(n, p.made, d.Status)
		l.clients, l.program = m.Measure(l.clients), m.Measure(l.program)
	}
	return l, nil
}

// Close answers the requests that wait in the layers, and ends their goroutines.
func (l layers) Close() error { return closeAll(nil, l.guard, l.logs, l.backups) }

// readier is a machine that may not be ready for requests yet, such as one without a script. Ready
// may be called from any goroutine; once it returns true, it always does.
type readier interface{ Ready() bool }

// dispatcher is the service that passes each request to the part that answers its kind.
type dispatcher struct {
	log, backup func(core.Request)
	node        core.Service // answers all other kinds, once machine is ready
	machine     readier      // nil: it always is
	status      func() core.NodeStatus
}

// Status implements core.Service.
func (d *dispatcher) Status() core.NodeStatus { return d.status() }

// Submit implements core.Service.
func (d *dispatcher) Submit(requests []core.Request) {
	for i := range requests {
		if d.handlerOf(requests[i].Kind) != nil {
			requests = d.divert(requests)
			break
		}
	}
	switch {
	case len(requests) == 0:
	case d.machine == nil || d.machine.Ready():
		d.node.Submit(requests)
	default:
		d.refuse(requests)
	}
}

// handlerOf returns what answers a kind of request, or nil if the node does.
func (d *dispatcher) handlerOf(kind core.RequestKind) func(core.Request) {
	switch kind {
	case core.RequestLog:
		return d.log
	case core.RequestBackup:
		return d.backup
	}
	return nil
}

// divert passes requests to their handlers, and returns those that are for the node.
func (d *dispatcher) divert(requests []core.Request) (rest []core.Request) {
	for _, r := range requests {
		if handle := d.handlerOf(r.Kind); handle != nil {
			handle(r)
		} else {
			rest = append(rest, r)
		}
	}
	return rest
}

// refuse answers with a *core.NotLeaderError, so that clients ask another node. Requests that only
// this node can answer get core.ErrBusy.
func (d *dispatcher) refuse(requests []core.Request) {
	status := d.node.Status()
	for _, r := range requests {
		var leader core.NodeID
		if g, _ := status.Group(r.Group); g.Leader != status.Node {
			leader = g.Leader
		}
		reply := core.Reply{Err: &core.NotLeaderError{Leader: leader}, Leader: leader}
		if r.Local && (r.Kind != core.RequestCommand || leader == 0) {
			reply.Err = core.ErrBusy
		}
		r.Caller.Replied(r.Token, reply)
	}
}
