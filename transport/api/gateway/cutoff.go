package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxPollGap is the most that counts of the time between two polls, so that a gateway which was
// paused itself does not blame the nodes.
const maxPollGap = api.CutOffTime / 4

// reach is what a gateway remembers of the answers to its polls. Times are poller.watched of the
// default machine, which is polled without a break.
type reach struct {
	now      time.Duration
	answered map[core.NodeID]time.Duration // when each node last answered, within api.CutOffTime
	led      time.Duration                 // when a node that knows a leader last answered
	voters   []core.NodeID                 // of the machine, as last reported
	isOpen   bool                          // access control was off at the last answer
}

// advance returns a copy for a later time.
func (r reach) advance(now time.Duration) reach {
	answered := map[core.NodeID]time.Duration{}
	for id, at := range r.answered {
		if now-at < api.CutOffTime {
			answered[id] = at
		}
	}
	r.now, r.answered = now, answered
	return r
}

// record records that a node answers.
func (r *reach) record(s *core.NodeStatus) {
	r.answered[s.Node], r.isOpen = r.now, !s.Access
	if g, _ := s.Group(core.DefaultGroup); g.Leader != 0 {
		r.led = r.now
	}
}

// learnVoters keeps the voters that a status names. Its public part has no roles, so there all
// members count.
func (r *reach) learnVoters(s *core.NodeStatus) {
	var voters []core.NodeID
	g, _ := s.Group(core.DefaultGroup)
	for _, m := range g.Members {
		if m.Role == "voter" || m.Role == "" {
			voters = append(voters, m.ID)
		}
	}
	if len(voters) > 0 {
		r.voters = voters
	}
}

// hasAnswered reports whether a node has answered within api.CutOffTime.
func (r *reach) hasAnswered(id core.NodeID) bool {
	_, ok := r.answered[id]
	return ok
}

// hostView returns the view of the default machine.
func (g *Gateway) hostView() *view { return cmp.Or(g.host, g).view.Load() }

// isAlone reports whether no node has answered the gateway for api.CutOffTime.
func (g *Gateway) isAlone() bool {
	all := &g.hostView().reach
	return len(all.answered) == 0 && all.now >= api.CutOffTime
}

// isCutOff reports whether, for api.CutOffTime, the gateway has reached neither a node that knows
// the leader of its machine nor a majority of the voters.
func (g *Gateway) isCutOff() bool {
	v, all := g.view.Load(), &g.hostView().reach
	wasLed := all.now-v.reach.led < api.CutOffTime
	return !wasLed && !slices.ContainsFunc(v.following, all.hasAnswered) && g.missesMajority()
}

// missesMajority reports whether too few voters have answered within api.CutOffTime.
func (g *Gateway) missesMajority() bool {
	voters, all := g.view.Load().reach.voters, &g.hostView().reach
	missing := 0
	for _, id := range voters {
		if !all.hasAnswered(id) {
			missing++
		}
	}
	return missing > 0 && 2*missing >= len(voters)
}

// refusalOf returns an api.ErrCutOff if it is no use to try a request, and else nil.
func (g *Gateway) refusalOf(r *core.Request) error {
	switch {
	case g.isAlone():
		return errAlone()
	case g.isCutOff() && needsLeader(r):
		return refusal("has not reached a majority of the voters")
	}
	return nil
}

// errAlone returns the refusal of a gateway that isAlone.
func errAlone() error { return refusal("has reached no node") }

func refusal(why string) error {
	return fmt.Errorf("%w: %w", &core.NotLeaderError{}, api.CutOff("the gateway %s for %v; use "+
		"another address, or run tidelock cluster why", why, api.CutOffTime))
}

// needsLeader reports whether a request is a call of the machine that no node can answer after
// api.CutOffTime without a leader. A call for one node gets the answer of that node.
func needsLeader(r *core.Request) bool {
	switch {
	case r.Node != 0:
		return false
	case r.Kind != core.RequestQuery:
		return r.Kind.IsCommand()
	case r.Level == core.Bounded:
		return r.MaxStale < int64(api.CutOffTime)
	}
	return r.Level != core.Stale
}
