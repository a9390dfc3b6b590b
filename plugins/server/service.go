package server

import (
	"context"
	"io"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/dispatch"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/machines"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/guard"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/requests"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// layers are everything between an API and the node. A request passes them in this order:
//
//	dispatch.Host        gives it the group of its machine
//	Monitor.Measure      counts and traces it, if there is a monitor
//	founding             answers Init, at a node with a fixed id that has started without a log
//	Router.ForClients    tells a client not to wait, if the node is cut off
//	discoveryGate        refuses it while a new cluster has fewer than three voters
//	guard.Guard          checks its user and quota
//	Enabler.Gate         delays a command of which the leader has not learned yet
//	dispatch.Router      answers it if it is about the directory; else passes it on by its group, to
//	  relay.Relay          a replica on another node, or to the local replica's
//	  dispatcher           which passes it on by its kind, to one of
//	    requests.Logs        a page of the log
//	    requests.Backups     a piece of a backup
//	    described            all others: answers @describe, if the machine does not; then
//	    timekeeper.Punctual  holds queries back while rows are overdue; then node.Node
type layers struct {
	clients *dispatch.Host // for the APIs
	program *dispatch.Host // for the program that runs the node, which needs no credentials
	routes  *dispatch.Host // for the port of routes

	closers []io.Closer
}

// openLayers builds the layers of a node that is not started yet.
func (p *parts) openLayers(n *node.Node) (l layers, err error) {
	c := &p.config
	if p.issuers, err = c.openIssuers(p.agreed); err != nil {
		return l, err
	}
	p.node = n
	p.cluster.Attach(n)
	p.replicas.Attach(n)
	if p.enabler, err = p.newEnabler(n); err != nil {
		return l, err
	}
	p.relay = relay.New(p.relayConfig())
	var below *dispatch.Router
	p.machines = machines.New(machines.Config{
		Node: c.ID, Log: c.Log, Language: c.Development.Language, Services: p.services,
		Store: p.store, Records: p.records, Cluster: p.cluster, Replicas: p.replicas, Relay: p.relay,
		Seeds: p.seeds, Router: func() core.Service { return below },
		Webhooks: c.webhookMachines(), UnsignedRoutes: c.Development.UnsignedRoutes,
		Libraries: p.libraries, Commands: p.enabler.Report(), RoomBytes: p.roomBytes,
		ReplicaBytes: func(g core.GroupID) int64 { return p.cluster.Group(g).DiskBytes },
		Memory:       p.keeper.MemoryStatus, ReplicaMemory: p.keeper.MemoryOf,
		GrowthBytes: p.growthBytes, Unrestored: p.notes,
		Issuers:  slices.Sorted(maps.Keys(c.Issuers)),
		StatusAt: client.Config{Dial: c.DialNodes()}.StatusAt,
	}, n)
	below = dispatch.NewRouter(dispatch.Config{
		Node: c.ID, Cluster: p.cluster, Replicas: p.replicas, Relay: p.relay,
		Directory: p.machines.Answer, ChangeMembers: p.machines.ChangeMembers,
		Transfer: p.machines.Transfer, ScriptIn: p.scriptIn, SubmitScript: p.machines.SubmitScript,
		LeaderIfStalled: p.keeper.LeaderIfStalled, IsUnrestored: p.isUnrestored,
		IsSuperseded: p.isSuperseded, IsServed: p.isServed.Load,
	})
	if p.guard, err = guard.New(p.guardConfig(p.enabler.Gate(below, p.callAtGate))); err != nil {
		return l, err
	}
	clients, program, routes := core.Service(p.guard), p.guard.Trusted(), p.guard.Routes()
	clients, program, routes = p.gated(clients), p.gated(program), p.gated(routes)
	clients, routes = below.ForClients(clients), below.ForClients(routes)
	closers := []io.Closer{p.guard, p.machines, p.seeds, p.relay, p.replicas}
	if f := p.founding; f != nil {
		f.Service, clients, closers = clients, f, slices.Insert(closers, 0, io.Closer(f))
	}
	if m := c.Monitor; m != nil {
		m.Attach(n, p.replicas.Default().Machine(), below.Status)
		clients, program, routes = m.Measure(clients), m.Measure(program), m.Measure(routes)
	}
	if m, ok := c.Monitor.(machineMonitor); ok {
		m.AttachMachines(p.cluster.Directory, p.replicas.Holding)
	}
	return layers{dispatch.NewHost(clients, p.guard, below), dispatch.NewHost(program, p.guard, below),
		dispatch.NewHost(routes, p.guard, below), closers}, nil
}

// endDropped ends the views of the machines that were dropped.
func (l layers) endDropped() {
	l.clients.EndDropped()
	l.program.EndDropped()
	l.routes.EndDropped()
}

// Close answers the requests that wait in the layers, and ends their goroutines.
func (l layers) Close() error { return closeAll(nil, l.closers...) }

// guardConfig returns what the guard needs to check requests before it passes them on.
func (p *parts) guardConfig(below core.Service) guard.Config {
	c, first := &p.config, p.replicas.Default()
	return guard.Config{
		Service: below, State: first.Access, Machine: first.Contract(), Store: p.store,
		Directory: p.cluster.Directory, MachineOf: p.contractOf,
		Dir: c.Dir, Clock: p.clock, Log: c.Log, Issuers: p.issuers, UserOf: c.Development.UserOf,
		NeedsLogin: c.needsLogin, WhoNeedsLogin: p.whoNeedsLogin, IsEmpty: p.isEmpty,
		UnsignedRoutes: c.Development.UnsignedRoutes, Agreed: p.agreed,
	}
}

// relayConfig returns what the relay needs to serve other nodes, and to find their replicas.
func (p *parts) relayConfig() relay.Config {
	return relay.Config{
		Node: p.config.ID, Log: p.config.Log, Silence: p.config.Election, Directory: p.cluster.Directory,
		Holding: p.replicas.Report,
		Address: p.cluster.MemberAddr, IsSilent: p.node.IsSilent,
		Answer: func(ctx context.Context, from core.NodeID, kind uint8, data []byte) ([]byte, error) {
			return p.machines.AnswerCall(ctx, from, kind, data) // which needs the relay
		},
		Local: p.relayedTo, Ping: func() { p.cluster.Group(core.DefaultGroup) },
		DefaultLeader: func() core.NodeID { return p.keeper.LeaderIfStalled(core.DefaultGroup) },
	}
}

// relayedTo implements relay.Config.Local.
func (p *parts) relayedTo(g core.GroupID) core.Service {
	r := p.replicas.Get(g)
	if r == nil {
		return nil
	}
	s := requests.WithoutPurges(r.Service())
	if g == core.DefaultGroup {
		s = guard.Relayed(s, r.Access)
	}
	if leader := p.keeper.LeaderIfStalled(g); leader != 0 {
		s = dispatch.Stalled(s, leader)
	}
	return s
}

// judge implements engine.Config.Judge: it checks the user, the request, and then the room.
func (p *parts) judge(q engine.Proposal) engine.Verdict {
	r, state := p.replicas.InNode(q.Group)
	if f := p.admitUser(&q, r, state); f != nil {
		return engine.VerdictOf(f)
	}
	entry := entryKindOf(q.Kind)
	kind, data := p.guard.Unstamped(q.Kind, q.Data)
	if kind == 0 {
		if f := r.AdmitSizeLimit(&q, state.Policy); f != nil {
			return engine.VerdictOf(f)
		}
	}
	q.Kind, q.Data = kind, data
	call, _ := replicas.CommandIn(q.Kind, q.Data)
	if lua, ok := r.Contract().Admitter.(*scripting.Machine); ok && lua.IsVetting(call) {
		return engine.Verdict{IsBusy: true}
	}
	if f := r.Admit(q.Level, q.Kind, q.Data); f != nil {
		return engine.VerdictOf(f)
	}
	if len(call) > 0 && p.enabler.Delays(&q, call) {
		return engine.Verdict{IsBusy: true}
	}
	return p.admitSpace(&q, r, entry)
}

// admitUser returns why the sender of a request may not make it, or nil.
func (p *parts) admitUser(q *engine.Proposal, r *replicas.Replica, s *access.State) *core.Failure {
	g, kind, data := q.Group, q.Kind, q.Data
	if f := refuseBound(kind, data); f != nil {
		return f
	}
	if f := guard.Admit(q, s, r.Contract()); f != nil {
		return f
	}
	if kind == core.RequestChange && g == core.DefaultGroup {
		if f := machines.AdmitRemoval(p.cluster.Directory(), data); f != nil {
			return f
		}
	}
	return p.guard.AdmitRoute(g, kind, data)
}
