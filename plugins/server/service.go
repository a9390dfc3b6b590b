package server

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/requests"
)

// layers are everything between an API and the node. A request passes them in this order:
//
//	host or view         gives it the group of its machine
//	Monitor.Measure      counts and traces it, if there is a monitor
//	guard.Guard          checks its user and quota
//	router               answers it if it is about the directory; else passes it on by its group, to
//	  relay.Relay          a replica on another node, or to the local replica's
//	  dispatcher           which passes it on by its kind, to one of
//	    requests.Logs        a page of the log
//	    requests.Backups     a piece of a backup
//	    described            all others: answers @describe, if the machine does not; then
//	    timekeeper.Punctual  holds queries back while rows are overdue; then node.Node
type layers struct {
	clients *host // for the APIs
	program *host // for the program that runs the node, which needs no credentials

	closers []io.Closer
}

// openLayers builds the layers of a node that is not started yet.
func (p *parts) openLayers(n *node.Node) (l layers, err error) {
	issuers, err := p.openIssuers(p.clock())
	if err != nil {
		return l, err
	}
	p.node, p.tasks = n, newTasks()
	p.cluster.Attach(n)
	below := router{p}
	p.logs = requests.NewLogs(p.cluster.Group, p.store, p.snapshots)
	p.backups = requests.NewBackups(below, n.Freeze)
	p.backups.StatusOf = p.statusOf
	p.relay = relay.New(p.relayConfig())
	p.connect(p.first)
	for r := range p.replicas.all {
		if r.made != nil {
			p.connect(r)
		}
	}
	p.guard, err = guard.New(guard.Config{
		Service: below, State: p.first.access, Machine: p.first.made, Store: p.store,
		Directory: p.cluster.Directory, MachineOf: func(g core.GroupID) core.StateMachine {
			if r := p.replicaOf(g); r != nil {
				return r.made
			}
			return nil
		},
		Dir: p.Dir, Clock: p.clock(), Log: p.Log, Issuers: issuers, UserOf: p.Development.UserOf,
		IsOpen: func(address string) bool {
			s := p.served.Load()
			return s == nil || s.IsOpen(address)
		},
	})
	if err != nil {
		return l, err
	}
	clients, program := core.Service(p.guard), p.guard.Trusted()
	if m := p.Monitor; m != nil {
		m.Attach(n, p.first.made, below.Status)
		clients, program = m.Measure(clients), m.Measure(program)
	}
	if m, ok := p.Monitor.(machineMonitor); ok {
		m.AttachMachines(p.cluster.Directory, p.holding)
	}
	return layers{p.newHost(clients), p.newHost(program),
		[]io.Closer{p.guard, p.tasks, p.seeds, p.relay, p.logs, p.backups}}, nil
}

// Close answers the requests that wait in the layers, and ends their goroutines.
func (l layers) Close() error { return closeAll(nil, l.closers...) }

// relayConfig returns what the relay needs to serve other nodes, and to find their replicas.
func (p *parts) relayConfig() relay.Config {
	return relay.Config{
		Node: p.ID, Log: p.Log, Silence: p.Election, Directory: p.cluster.Directory,
		Holding: func() []directory.Replica { return p.holding().Replicas },
		Address: p.cluster.MemberAddr, Answer: p.answerCall,
		Local: func(g core.GroupID) core.Service {
			if r := p.replicaOf(g); r != nil && r != p.first {
				return r.service
			}
			return nil
		},
	}
}

func (p *parts) answerBackup(r core.Request) { p.backups.Submit([]core.Request{r}) }

// groupService is a node whose status lists one group.
type groupService struct {
	*node.Node
	group core.GroupID
}

// Status implements core.Service.
func (s groupService) Status() core.NodeStatus { return s.StatusOf(s.group) }

// readier is a machine that may not be ready for requests yet, such as one without a script. Ready
// may be called from any goroutine; once it returns true, it always does.
type readier interface{ Ready() bool }

// dispatcher is the service that passes each request to the part that answers its kind.
type dispatcher struct {
	log, backup func(core.Request)
	node        core.Service // answers all other kinds, once machine is ready
	machine     readier      // nil: always ready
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
