package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// ErrRemoved is returned by Run for a node with Discovery that was removed from its cluster while
// it was stopped, and learns that only after its start. At its next start it joins under a new id.
var ErrRemoved = discovery.ErrRemovedEarlier

// errNoLog ends the start of a node with discovery that has an id, but needs peers to get its log.
var errNoLog = errors.New("server: the log is empty")

// seeker finds the id, the directory and the peers of a node with discovery.
type seeker struct {
	config  Config // complete, without what discovery finds
	waiting *waiting
	started func(core.Host, string)
	agent   *discovery.Agent // nil: not open yet
}

// runOnce is the function runOnce for a node with discovery. It first waits for an id if the node
// has no log.
func (s *seeker) runOnce(ctx context.Context) error {
	if err := s.open(); err != nil {
		return advise(asConfigError(err), s.config.Dir)
	}
	for hasAppeared := false; ; hasAppeared = true {
		if mustWait, err := s.resume(ctx, hasAppeared); !mustWait {
			return err
		}
		if err := s.join(ctx); !errors.Is(err, discovery.ErrDataAppeared) {
			return err
		}
	}
}

// resume runs the node from its data, or reports that it must wait. Data that has appeared while
// the node waited may look damaged only because its copy has paused.
func (s *seeker) resume(ctx context.Context, hasAppeared bool) (mustWait bool, err error) {
	seat, hasID, err := s.agent.Resume(ctx)
	if !hasID {
		return err == nil, asConfigError(err)
	}
	switch err = s.runAt(ctx, seat); {
	case errors.Is(err, errNoLog):
		s.agent.Wait()
	case hasAppeared && !s.waiting.isOver && errors.Is(err, core.ErrCorrupt):
		s.agent.WaitForRest(err)
	default:
		return false, err
	}
	return true, nil
}

// join waits for an id, and then runs the node. Errors: also discovery.ErrDataAppeared.
func (s *seeker) join(ctx context.Context) error {
	s.waiting.agent.Store(s.agent)
	if err := s.waiting.serve(); err != nil {
		return err
	}
	s.started(s.waiting, s.waiting.server.Addr())
	seat, err := s.agent.Join(ctx)
	if err != nil && errors.Is(err, ctx.Err()) {
		s.config.Log.Info("node is stopping")
		return nil
	}
	s.waiting.agent.Store(nil)
	if err != nil {
		return asConfigError(err)
	}
	if err = s.runAt(ctx, seat); !errors.Is(err, core.ErrCorrupt) {
		return err
	}
	if dir, ok := s.agent.LateDirectory(); ok { // nothing is damaged, so systemd may restart the node
		return fmt.Errorf("the node has joined its cluster before its volume was mounted, and has now "+
			"stopped; start it again, and it uses %s", dir)
	}
	return err
}

// open opens the agent, unless it is open.
func (s *seeker) open() error {
	if s.agent != nil {
		return nil
	}
	c := &s.config
	network, err := c.discoveryNetwork()
	if err != nil {
		return err
	}
	s.agent, err = discovery.Open(discovery.Config{
		Network: network, Names: c.Discovery.Names, Listen: c.Discovery.Listen,
		Address: string(c.discoveryAddress()), Cluster: c.Cluster, Store: c.Store.Name,
		Machine: c.Machine.Name, Addrs: c.peerAddresses(), API: c.clientsAt(), Zone: c.Zone,
		NeedsLogin: c.needsLogin, IsLearner: c.Discovery.Learner, ReplaceAfter: c.Discovery.ReplaceAfter,
		RemoveAfter: c.Development.RemoveAfter, ID: c.ID, Path: c.Dir, FS: c.fs(), Log: c.Log,
		BadScript: c.badScript,
	})
	return err
}

// runAt runs the node with the id, the directory and the peers of a seat.
func (s *seeker) runAt(ctx context.Context, seat discovery.Seat) error {
	c := s.config
	if c.ID == 0 {
		c.Log, c.isTransient = c.Log.With("node", uint64(seat.ID)), !c.Discovery.Learner
	}
	c.ID, c.Dir, c.Join, c.agent = seat.ID, seat.Dir, len(seat.Peers) > 0, s.agent
	for _, peer := range seat.Peers {
		c.Peers = append(c.Peers, Peer{ID: peer.ID, Addr: string(peer.Addr)})
	}
	if m, ok := c.Monitor.(identifiedMonitor); ok {
		if err := m.Identify(c.ID); err != nil {
			return err
		}
	}
	s.waiting.config.Store(&c)
	return runOnce(ctx, c, s.waiting, s.started)
}

// Close closes the discovery port.
func (s *seeker) Close() error {
	if s.agent == nil {
		return nil
	}
	return s.agent.Close()
}

// checkLog is checkMembers for a node with discovery, whose configuration names no members.
func checkLog(c Config, store core.Store) error {
	_, err := store.State(core.DefaultGroup)
	switch {
	case !errors.Is(err, core.ErrNoGroup):
		return err
	case len(c.Peers) == 0 && !c.agent.IsFounder():
		return errNoLog
	}
	return nil
}

// attend runs the discovery of a started node, if it has any, until stop is called.
func (p *parts) attend() (stop func()) {
	if p.config.agent == nil {
		return func() {}
	}
	n := discovery.Node{
		Raft:    func() raft.Status { return p.node.RaftStatus(core.DefaultGroup) },
		Status:  func() core.NodeStatus { return p.node.StatusOf(core.DefaultGroup) },
		Disk:    p.records.Identity().Disk,
		History: p.records.History,
		Zone: func(id core.NodeID) string {
			known, _ := p.cluster.Directory().Node(id)
			return known.Zone
		},
		Vacancy: func() roster.Vacancy {
			after := core.Instant(p.config.replaceReplicasAfter())
			return roster.Vacancy{After: after, Holders: p.cluster.Holders()}
		},
		IsNeeded: func(id core.NodeID) bool {
			known, _ := p.cluster.Directory().Node(id)
			return known.Draining || slices.Contains(p.cluster.Holders(), id)
		},
		Confirm: p.cluster.CatchUp, Change: p.changeMembers, Audit: p.guard.Audit,
		RecordFormed: p.records.RecordFormed, RecordRemoval: p.removed, IsRemoved: p.cluster.IsRemoved,
		AddAdmin: p.guard.AddAdmin, End: p.end, Clock: p.clock, Log: p.config.Log,
	}
	return background.Go(func(ctx context.Context) { p.config.agent.Attend(ctx, n) })
}

// changeMembers commits a change of the members, if this node leads.
func (p *parts) changeMembers(ctx context.Context, steps []core.ChangeStep) error {
	_, err := new(api.Sender).Do(ctx, p.guard.Trusted(), core.Request{
		Group: core.DefaultGroup, Kind: core.RequestChange, Local: true,
		Data: directory.Encode(core.Change{Steps: steps}),
	}, api.Retry{Busy: true, LastPause: 50 * time.Millisecond})
	return err
}

// refusal returns why discovery keeps the node from serving clients; empty: it does not.
func (p *parts) refusal() (cause, reason string) {
	if p.config.agent == nil {
		return "", ""
	}
	return p.config.agent.Refusal()
}

// addDiscovery adds discovery to a status.
func (p *parts) addDiscovery(s *core.NodeStatus) {
	if p.config.agent == nil {
		return
	}
	s.Discovery = p.config.agent.Status()
	s.Discovery.ReplacesNone = p.config.Discovery.ReplaceAfter < 0
	if f := p.follower.Load(); f != nil {
		s.Discovery.Silent = f.Silent()
	}
	if cause, reason := p.refusal(); cause != "" {
		for i := range s.Groups {
			s.Groups[i].UnreadyCause, s.Groups[i].Unready = cause, reason
		}
	}
}

// discoveryGate refuses requests while discovery has a reason.
type discoveryGate struct {
	core.Service
	agent *discovery.Agent
}

// gated returns a service behind a discoveryGate, if the node has discovery.
func (p *parts) gated(s core.Service) core.Service {
	if p.config.agent == nil {
		return s
	}
	return discoveryGate{s, p.config.agent}
}

// Submit implements core.Service.
func (g discoveryGate) Submit(requests []core.Request) {
	cause, reason := g.agent.Refusal()
	if cause == "" {
		g.Service.Submit(requests)
		return
	}
	for i := range requests {
		if one := requests[i : i+1]; g.admits(&one[0]) {
			g.Service.Submit(one)
		} else {
			answer.All(one, fmt.Errorf("%s: %w", reason, &core.NotLeaderError{}))
		}
	}
}

// admits reports whether a request passes all the same. An operator may change the members of a
// cluster that is forming, and may inspect and save what a history holds that has given way.
func (g discoveryGate) admits(r *core.Request) bool {
	switch {
	case g.agent.IsForming():
		return r.Kind == core.RequestChange
	case r.Kind == core.RequestDirectory:
		q, err := directory.DecodeRequest(r.Data)
		return err == nil && (q.Verb == directory.List || q.Verb == directory.Survey)
	}
	return r.Kind == core.RequestBackup || r.Kind == core.RequestLog
}
