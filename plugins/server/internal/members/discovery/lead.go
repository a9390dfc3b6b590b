package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
)

// outlook is what a node says of the voters in its status. It must not be modified.
type outlook struct {
	unreplaced string
	successors map[core.NodeID]core.NodeID
	spreadOver []string
}

// lead makes the next change of the members, if this node leads.
func (m *member) lead(ctx context.Context) {
	if !m.beginChange(ctx) {
		return
	}
	defer m.endChange()
	m.mu.Lock()
	v, now := m.view(m.agent.last.Load()), m.Clock.Now()
	action := m.roster.Step(v, now)
	m.outlook.Store(&outlook{
		m.roster.Unreplaced(), m.roster.Successors(v, now), m.roster.SpreadOver(),
	})
	m.mu.Unlock()
	if len(action.Steps) == 0 || time.Since(m.refused) < changePause {
		return
	}
	limited, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	log := m.Log.With("reason", action.Reason, "change", describeSteps(action.Steps))
	err := m.Change(limited, action.Steps)
	if err == nil {
		m.refusal = ""
		log.Info("the leader has changed the members")
		return
	}
	m.refused = time.Now()
	if err.Error() != m.refusal && ctx.Err() == nil {
		m.refusal = err.Error()
		log.Warn("a change of the members has failed, and is tried again", "err", err)
	}
}

// beginChange waits until it holds changing, and reports false if ctx ends first.
func (m *member) beginChange(ctx context.Context) bool {
	select {
	case m.changing <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (m *member) endChange() { <-m.changing }

func describeSteps(steps []core.ChangeStep) (text string) {
	for _, s := range steps {
		if text != "" {
			text += ", "
		}
		text += fmt.Sprintf("%s %d", s.Op, s.Node)
		switch {
		case s.By != 0:
			text += fmt.Sprintf(" by %d", s.By)
		case s.Addr != "":
			text += " " + string(s.Addr)
		}
	}
	return text
}

// view returns the input of the roster. The caller holds changing.
func (m *member) view(s *survey) roster.View {
	a, own := m.agent, m.agent.describe()
	v := roster.View{
		Raft: m.Raft(), Found: map[core.NodeID]roster.Found{}, IsForming: a.IsForming(),
		IsNeeded: m.IsNeeded,
	}
	zones := map[core.NodeID]string{own.Node: own.Zone}
	found := membersIn(s, own)
	v.Moved = m.moved(&v.Raft, found)
	for id, n := range found {
		recorded, _ := v.Raft.Membership.Find(id)
		addr := m.addressOf(n.description, cmp.Or(recorded.Addr, n.Addr))
		v.Found[id] = roster.Found{Addr: addr, Disk: n.Disk, IsLearner: n.Learner}
		zones[id] = n.Zone
	}
	for _, p := range v.Raft.Peers {
		if _, isKnown := zones[p.ID]; isKnown {
			continue
		}
		zones[p.ID] = cmp.Or(own.Zones[p.ID], m.Zone(p.ID))
		for _, n := range found { // this node may have started after that member has stopped
			zones[p.ID] = cmp.Or(zones[p.ID], n.Zones[p.ID])
		}
	}
	v.Zones = zones
	m.zones.Store(&zones)
	return v
}

// moved returns roster.View.Moved.
func (m *member) moved(s *raft.Status, found map[core.NodeID]*node) map[core.NodeID]core.Addr {
	moved, own := map[core.NodeID]core.Addr{}, m.agent.config.Addrs
	for id, one := range m.agent.redirects.all() {
		// An operator may have changed the address since the redirect began.
		if recorded, _ := s.Membership.Find(id); recorded.Addr == one.from && one.to != one.from {
			moved[id] = one.to
		}
	}
	self, _ := s.Membership.Find(s.ID)
	name, _ := self.Addr.Split()
	if len(s.Peers) == 1 { // there is nobody to confirm its address
		moved[s.ID] = own.inPlaceOf(self.Addr, own)
	}
	for _, n := range found {
		switch reached := n.Moved[s.ID]; {
		case reached == "" || !own.has(reached):
		case name == "": // only the other node knows whether a bare address does for it
			moved[s.ID] = reached
		default: // the log of the other node may lack a change of the transport
			moved[s.ID] = own.inPlaceOf(self.Addr, own)
		}
	}
	return moved
}

// answerJoin gives a waiting node an id, if this node leads.
func (a *Agent) answerJoin(ctx context.Context, from string, q joinRequest) (joinAnswer, error) {
	m := a.member.Load()
	if m == nil || !a.describe().Leads {
		return joinAnswer{}, roster.ErrNotReady
	}
	defer m.surveySoon()
	if err := m.checkJoiner(ctx, q); err != nil {
		return joinAnswer{}, err
	}
	if !m.beginChange(ctx) {
		return joinAnswer{}, roster.ErrNotReady
	}
	defer m.endChange()
	if err := m.Confirm(ctx); err != nil {
		return joinAnswer{}, fmt.Errorf("no majority confirms the leader: %w", err)
	}
	addr, err := joinAddress(q.Addresses, a.config.Addrs, m.Raft())
	if err != nil {
		return joinAnswer{}, err
	}
	request := roster.Request{
		Addr: addr, Want: q.Want, Above: q.Above, Zone: q.Zone, IsLearner: q.IsLearner,
		Vacancy: m.Vacancy(),
	}
	m.mu.Lock()
	grant, err := m.roster.Admit(m.view(a.last.Load()), request, m.Clock.Now())
	m.mu.Unlock()
	if err != nil {
		return joinAnswer{}, err
	}
	if len(grant.Steps) > 0 {
		if err := m.Change(ctx, grant.Steps); err != nil {
			return joinAnswer{}, err
		}
		m.mu.Lock()
		m.roster.Added(grant.Node, m.Clock.Now())
		m.mu.Unlock()
	}
	note := fmt.Sprintf("cluster join node %d at %s, from %s", grant.Node, addr, from)
	if len(grant.Steps) > 1 {
		dead := grant.Steps[0].Node
		m.Log.Warn("the cluster has the most members, so a join has removed a dead learner",
			"removed", uint64(dead), "joined", uint64(grant.Node))
		note += fmt.Sprintf(", removing node %d", dead)
	}
	if err := m.Audit(note); err != nil {
		return joinAnswer{}, err
	}
	granted := joinAnswer{Node: grant.Node, History: m.History(), IsForming: a.IsForming()}
	for _, one := range m.Raft().Membership.Members {
		if one.ID != grant.Node {
			granted.Peers = append(granted.Peers, Peer{one.ID, one.Addr})
		}
	}
	return granted, nil
}

// joinAddress returns the address under which a leader admits a node: that of the newest member at
// one of its addresses, or else the one with the transport of the leader's own.
func joinAddress(joiner, leader Addresses, s raft.Status) (core.Addr, error) {
	self, _ := s.Membership.Find(s.ID)
	addr, ok := joiner.like(self.Addr, leader)
	if !ok {
		name, _ := self.Addr.Split()
		return "", fmt.Errorf("it runs transport %.64s, but the cluster uses %s; start it with the "+
			"--transport and --listen of the members", strings.Join(joiner.transports(), ","),
			cmp.Or(name, leader.first()))
	}
	for _, one := range s.Membership.Members {
		if same, _ := joiner.like(one.Addr, leader); joiner.has(one.Addr) && same != "" {
			addr = same
		}
	}
	if err := addr.Check(); err != nil {
		return "", fmt.Errorf("its peer address %.300q %w", addr, err)
	}
	return addr, nil
}

// checkJoiner returns an error unless a node fits the cluster, and waits at the address that it
// advertises. Otherwise it would be a member that nobody reaches.
func (m *member) checkJoiner(ctx context.Context, q joinRequest) error {
	c, history := &m.agent.config, m.History().ID
	switch invalid := q.Addr.Check(); {
	case invalid != nil:
		return fmt.Errorf("its peer address %.300q %w", q.Addr, invalid)
	case history == 0:
		return errors.New("the cluster has no history yet; if that lasts, run tidelock cluster " +
			"upgrade")
	case q.Cluster != c.Cluster || q.History != history:
		return errors.New("the leader belongs to another cluster")
	case q.Machine != c.Machine:
		return fmt.Errorf("it runs machine %.64s, but the cluster runs machine %s", q.Machine, c.Machine)
	}
	there, err := m.agent.client.describe(ctx, q.Address, describeRequest{})
	if err == nil && (there.Process != q.Process || there.Addr != q.Addr || !there.isWaiting()) {
		err = errors.New("another node answers there")
	}
	if err != nil {
		return fmt.Errorf("the leader does not reach it at %.300s (%w); set --advertise to an address "+
			"that the other nodes reach", q.Address, err)
	}
	return nil
}
