package discovery

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// failureTime is how long a failure to reach an address counts. It is longer than the time between
// two attempts of a transport to connect.
const failureTime = 5 * time.Second

// redirect sends the messages for a member to the address at which it was found. from is its
// recorded address, and may be the same.
type redirect struct{ from, to core.Addr }

// redirects are the members that discovery has found. Its methods may be called from several
// goroutines.
type redirects struct {
	byNode atomic.Pointer[map[core.NodeID]redirect] // nil: none

	mu     sync.Mutex
	failed map[core.Addr]time.Time // when the transport last failed to reach an address
}

func (r *redirects) all() map[core.NodeID]redirect {
	if all := r.byNode.Load(); all != nil {
		return *all
	}
	return nil
}

// moved returns the new address of each member; nil if there is none.
func (r *redirects) moved() (moved map[core.NodeID]core.Addr) {
	for id, one := range r.all() {
		if one.from == one.to {
			continue
		}
		if moved == nil {
			moved = map[core.NodeID]core.Addr{}
		}
		moved[id] = one.to
	}
	return moved
}

func (r *redirects) noteFailure(at core.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed == nil || len(r.failed) >= maxAddresses {
		r.failed = map[core.Addr]time.Time{}
	}
	r.failed[at] = time.Now()
}

// hasFailed reports whether the transport has recently failed to reach an address.
func (r *redirects) hasFailed(at core.Addr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, hasFailed := r.failed[at]
	return hasFailed && time.Since(last) < failureTime
}

// Redirect returns the address to which the messages for a member go in place of its recorded one,
// and whether there is one.
func (a *Agent) Redirect(id core.NodeID) (core.Addr, bool) {
	one := a.redirects.all()[id]
	return one.to, one.from != one.to
}

// Transport returns a transport that sends to the addresses of Redirect. It is a core.Diagnoser.
func (a *Agent) Transport(next core.Transport) core.Transport {
	return redirectedTransport{next, a}
}

type redirectedTransport struct {
	core.Transport
	agent *Agent
}

// Send implements core.Transport. It goes by the id, whatever the address: members may have the
// same recorded one, and a follower answers to the one in the log of its leader, which may be
// outdated too.
func (t redirectedTransport) Send(to core.Addr, msgs []core.Message) {
	all := t.agent.redirects.all()
	if len(all) == 0 {
		t.Transport.Send(to, msgs)
		return
	}
	for len(msgs) > 0 {
		n, addr := 1, to
		for n < len(msgs) && msgs[n].To == msgs[0].To {
			n++
		}
		if one, ok := all[msgs[0].To]; ok {
			addr = one.to
		}
		t.Transport.Send(addr, msgs[:n])
		msgs = msgs[n:]
	}
}

// Unwrap is for core.As.
func (t redirectedTransport) Unwrap() core.Transport { return t.Transport }

// Inbox returns the inbox for the transport below Transport. It reports a failure under the
// recorded address.
func (a *Agent) Inbox(next core.Inbox) core.Inbox { return redirectedInbox{next, a} }

type redirectedInbox struct {
	core.Inbox
	agent *Agent
}

// Unreachable implements core.Inbox.
func (in redirectedInbox) Unreachable(to core.Addr) {
	in.agent.redirects.noteFailure(to)
	for _, one := range in.agent.redirects.all() {
		if one.to == to && one.from != to {
			to = one.from
			break
		}
	}
	in.Inbox.Unreachable(to)
}
