package discovery

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
)

const (
	// stepPeriod is the time between two looks at the status of the node.
	stepPeriod = 250 * time.Millisecond
	// calmPeriod is the time between two surveys while all members answer.
	calmPeriod = 5 * time.Second
	// hurryTime is how long surveys are frequent after a member has stopped answering.
	hurryTime = time.Minute
	// silentTime is the time without a message after which a member does not answer. Members report
	// to each other every second.
	silentTime = 2 * time.Second
	// changePause is the time after a refused change before the next.
	changePause = 2 * time.Second
)

// ErrRemovedEarlier ends a node that learns only after its start that it was removed before.
var ErrRemovedEarlier = errors.New("this node was removed from its cluster while it was stopped; " +
	"start it again, and it joins under a new id")

// Node is a running node, as far as discovery needs it. All fields are required.
type Node struct {
	Disk    core.DiskID
	Raft    func() raft.Status     // of core.DefaultGroup
	Status  func() core.NodeStatus // for Peers and UptimeMS
	History func() core.History
	Zone    func(core.NodeID) string // from the machine directory; empty: unknown
	Vacancy func() roster.Vacancy

	IsNeeded func(core.NodeID) bool // see roster.View

	// Confirm waits until a majority has confirmed the leader.
	Confirm func(context.Context) error
	// Change commits a change of the members, if this node leads.
	Change func(context.Context, []core.ChangeStep) error
	// Audit adds a note to the audit trail.
	Audit func(note string) error
	// AddAdmin gives a new cluster its admin, and turns access control on.
	AddAdmin func(ctx context.Context, tokenHash []byte) error

	RecordFormed  func() error // clears nodedir.Identity.Forming
	RecordRemoval func()
	IsRemoved     func() bool
	End           func(reason error) // stops the node

	Clock core.Clock
	Log   *slog.Logger
}

// member is the discovery of a running node.
type member struct {
	Node
	agent *Agent

	status  atomic.Pointer[raft.Status]            // at the last step; never nil
	outlook atomic.Pointer[outlook]                // never nil
	zones   atomic.Pointer[map[core.NodeID]string] // as members have last told them; never nil
	hurry   chan struct{}                          // ends the pause between two surveys

	// Only follow uses these.
	firstCommit core.Index // when Attend began
	wasLed      bool       // it has known a leader since
	troubles    int        // members whose recorded addresses fail
	troubled    time.Time  // when their number last rose

	mu     channelLock // guards roster; not held during a change
	roster *roster.Roster

	// changing is full while a change is decided and committed. It guards the fields below. It is no
	// mutex, because its holder waits for other nodes, and a request must end at its time limit.
	changing chan struct{}
	refused  time.Time // when the last change was refused
	refusal  string    // why
}

// channelLock is a mutex whose holder may wait for the event loop. With a sync.Mutex, a loop that
// hangs would stop the virtual time of testing/synctest. Its capacity is one.
type channelLock chan struct{}

// Lock implements sync.Locker.
func (l channelLock) Lock() { l <- struct{}{} }

// Unlock implements sync.Locker.
func (l channelLock) Unlock() { <-l }

// Attend heals the addresses of a running node and, while it leads, changes the members, until ctx
// ends.
func (a *Agent) Attend(ctx context.Context, n Node) {
	m := &member{
		Node: n, agent: a, hurry: make(chan struct{}, 1), mu: make(channelLock, 1),
		roster: roster.New(roster.Config{
			ReplaceAfter: core.Instant(a.config.ReplaceAfter),
			RemoveAfter:  core.Instant(a.config.RemoveAfter),
		}),
		changing: make(chan struct{}, 1),
	}
	m.status.Store(new(n.Raft()))
	m.firstCommit = m.status.Load().Commit
	m.outlook.Store(new(outlook))
	m.zones.Store(&map[core.NodeID]string{})
	a.member.Store(m)
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { m.keepSurveying(ctx) })                // ends with ctx
	running.Go(func() { repeat(ctx, func() { m.lead(ctx) }) }) // ends with ctx
	repeat(ctx, m.follow)
}

// repeat calls step every stepPeriod, until ctx ends.
func repeat(ctx context.Context, step func()) {
	ticker := time.NewTicker(stepPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			step()
		}
	}
}

// keepSurveying surveys every calmPeriod, and every waitPeriod while follow asks for it.
func (m *member) keepSurveying(ctx context.Context) {
	for {
		m.agent.survey(ctx)
		if sleep.For(ctx, waitPeriod) != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-m.hurry:
		case <-time.After(calmPeriod - waitPeriod):
		}
	}
}

// describe adds what the running node knows.
func (m *member) describe(d *description) {
	s := m.status.Load()
	history := m.History()
	d.History, d.After, d.Earlier, d.Disk = history.ID, history.After, history.Earlier, m.Disk
	d.Leader, d.Leads, d.Zones = s.Leader, s.Role == raft.Leader, *m.zones.Load()
	for _, one := range s.Membership.Members {
		d.Members = append(d.Members, Peer{one.ID, one.Addr})
		if one.ID == s.ID {
			d.Addr = m.addressOf(d, one.Addr)
		}
	}
	if s.Settled {
		d.Retired = retired(s.Membership.Retired)
	}
	if m.IsRemoved() {
		d.State = core.DiscoveryRemoved
	}
}

// addressOf returns the address at which this node reaches one that is recorded at an address.
func (m *member) addressOf(d *description, recorded core.Addr) core.Addr {
	return d.Addresses.inPlaceOf(recorded, m.agent.config.Addrs)
}

// follow acts on the status of the node and on the last survey, whatever the node's role.
func (m *member) follow() {
	a, s := m.agent, m.observe()
	m.status.Store(&s)
	own, last := a.describe(), a.last.Load()
	m.noticeRemoval(&s, isRemovedIn(last, own))
	found := membersIn(last, own)
	if a.IsForming() && (roster.IsFormed(s) || hasFormedLeader(found)) {
		m.endForming()
	}
	m.heal(&s, found)
	if !m.IsRemoved() && (m.hasNewTrouble(&s) || s.Leader == 0 || a.IsForming()) {
		m.surveySoon()
	}
}

// noticeRemoval records a removal that only discovery has seen. A node that was removed before this
// start, and could not learn it then, ends: it would otherwise stay out until somebody restarts it.
func (m *member) noticeRemoval(s *raft.Status, isRetired bool) {
	if isRetired && !m.IsRemoved() {
		m.Log.Warn("this node was removed from its cluster; it joins under a new id at its next start")
		m.RecordRemoval()
	}
	m.wasLed = m.wasLed || s.Leader != 0 || s.Commit != m.firstCommit
	if m.IsRemoved() && !m.wasLed && !m.agent.hasJoined.Load() {
		m.End(ErrRemovedEarlier)
	}
}

// hasNewTrouble reports whether a member's recorded address has begun to fail within hurryTime.
func (m *member) hasNewTrouble(s *raft.Status) bool {
	r, own, troubles := &m.agent.redirects, m.agent.config.Addrs, 0
	for _, one := range s.Membership.Members {
		_, isRedirected := m.agent.Redirect(one.ID)
		hasMoved := one.ID == s.ID && own.inPlaceOf(one.Addr, own) != one.Addr
		if isRedirected || r.hasFailed(one.Addr) || hasMoved {
			troubles++
		}
	}
	if troubles > m.troubles {
		m.troubled = time.Now()
	}
	m.troubles = troubles
	return troubles > 0 && time.Since(m.troubled) < hurryTime
}

// observe returns the status of the node, which the roster sees also while lead waits for a change.
func (m *member) observe() raft.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.Raft()
	m.roster.Observe(s, m.Clock.Now())
	return s
}

// surveySoon shortens the pause before the next survey.
func (m *member) surveySoon() {
	select {
	case m.hurry <- struct{}{}:
	default: // already signalled
	}
}

// membersIn returns the other nodes of a node's history that answer at the addresses that they
// advertise. It leaves out an id that two processes claim.
func membersIn(s *survey, own *description) map[core.NodeID]*node {
	found, twice := map[core.NodeID]*node{}, []core.NodeID{own.Node}
	for _, n := range s.nodes {
		if !n.isOf(own.Cluster, own.History) || !n.isReachable {
			continue
		}
		if found[n.Node] != nil {
			twice = append(twice, n.Node)
		}
		found[n.Node] = n
	}
	for _, id := range twice {
		delete(found, id)
	}
	return found
}

func hasFormedLeader(found map[core.NodeID]*node) bool {
	for _, n := range found {
		if n.Leads && n.State == core.DiscoveryMember {
			return true
		}
	}
	return false
}

// endForming lets the node serve clients, once that is durable.
func (m *member) endForming() {
	if err := m.RecordFormed(); err != nil {
		m.Log.Warn("the node cannot save that the cluster has formed; it retries, and serves no "+
			"clients until then", "error", err)
		return
	}
	m.agent.isForming.Store(false)
	m.Log.Info("the cluster has formed, and serves clients")
}

// heal redirects the messages for members that have moved.
func (m *member) heal(s *raft.Status, found map[core.NodeID]*node) {
	r := &m.agent.redirects
	before, next := r.all(), map[core.NodeID]redirect{}
	for i := range s.Peers {
		p := &s.Peers[i]
		n := found[p.ID]
		if n == nil {
			continue
		}
		one := redirect{p.Member.Addr, m.addressOf(n.description, p.Member.Addr)}
		if one.to.Check() != nil {
			continue
		}
		if before[p.ID] == one || one.from == one.to {
			next[p.ID] = one
		} else if m.hasLeft(s, p) {
			next[p.ID] = one
			m.Log.Info("a member is found at a new address", "peer", uint64(p.ID), "was", one.from,
				"addr", one.to)
		}
	}
	for id, n := range found { // a leader or a candidate may be missing from an outdated log
		to := m.addressOf(n.description, n.Addr)
		if _, isMember := s.Membership.Find(id); !isMember && to.Check() == nil {
			next[id] = redirect{to, to}
		}
	}
	r.byNode.Store(&next)
}

// hasLeft reports whether a member does not answer at its recorded address. While it does, a
// process with its id at another address is a copy.
func (m *member) hasLeft(s *raft.Status, p *raft.Peer) bool {
	if m.agent.redirects.hasFailed(p.Member.Addr) || s.Counted && !p.Active {
		return true
	}
	status := m.Status() // a transport need not report its failures
	silentMS := status.UptimeMS
	at := slices.IndexFunc(status.Peers, func(peer core.PeerStatus) bool { return peer.Node == p.ID })
	if at >= 0 && status.Peers[at].HeardMS >= 0 {
		silentMS = status.Peers[at].HeardMS
	}
	return silentMS >= silentTime.Milliseconds()
}
