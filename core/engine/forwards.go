package engine

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/fair"
	"github.com/tidelock-raft/tidelock/core/internal/ring"
)

// maxLargeForwards limits the bytes of unanswered requests beyond MaxMessageBytes. It is below the
// default queue of a transport, which would drop one silently: its caller would wait ForwardTicks.
const maxLargeForwards = 24 << 20

// minSharedForward is the size from which a request counts in its user's share of maxLargeForwards.
// Config.MaxForwards smaller ones fit the queue of a transport.
const minSharedForward = 1 << 10

// forwards holds the requests that were forwarded to a leader and are not answered yet.
//
// Invariants:
//  1. order ascends by token and has at most 2*limit elements; waiting has at most limit, or
//     1.5 times as many if groups share it.
//  2. Every element of waiting is in order. Answered ones may remain in order until they expire.
type forwards struct {
	limit   int
	clock   int // ticks so far
	waiting map[uint64]forwarded
	order   ring.Ring[deadline]
	awaited []awaited
	large   int // sum of forwarded.large in waiting

	groups int // number of groups that share the limits
	parts  map[core.GroupID]*forwardsPart

	users  map[string]int64 // the sum of forwarded.shared by user
	shared int64            // and of all users
}

// forwardsPart is what one group has in forwards.waiting.
type forwardsPart struct{ requests, large int }

// awaited is a forwarded command whose result this replica computes itself. Its token may have left
// forwards.waiting.
type awaited struct {
	group core.GroupID
	token uint64
	index core.Index
}

// forwarded is a request of a client that was forwarded.
type forwarded struct {
	group  core.GroupID
	to     core.NodeID // the leader that it was sent to
	token  uint64      // the token of the caller
	caller core.Caller
	large  int // see largeBytes
	part   *forwardsPart
	user   string
	shared int64 // see sharedBytes
}

type deadline struct {
	token uint64
	since int // tick
}

func newForwards(limit int) forwards {
	return forwards{
		limit: limit, waiting: make(map[uint64]forwarded), parts: make(map[core.GroupID]*forwardsPart),
		users: make(map[string]int64),
	}
}

// part returns the part of a group.
func (f *forwards) part(g core.GroupID) *forwardsPart {
	if f.parts[g] == nil {
		f.parts[g] = new(forwardsPart)
	}
	return f.parts[g]
}

// full reports whether there is no room for a request.
func (f *forwards) full(q *core.Request) bool {
	if n := sharedBytes(q); n > 0 && f.users[q.User] > 0 &&
		core.ExceedsShare(f.users[q.User]+n, f.shared+n, maxLargeForwards) {
		return true
	}
	own, size := f.part(q.Group), largeBytes(q)
	large := fair.Share(maxLargeForwards, f.large-own.large, f.groups)
	return own.requests >= fair.Share(f.limit, len(f.waiting)-own.requests, f.groups) ||
		f.large > 0 && size > max(0, maxLargeForwards-f.large) ||
		own.large > 0 && size > max(0, large-own.large)
}

// sharedBytes returns what a request counts in the share of its user.
func sharedBytes(q *core.Request) int64 {
	if q.User == "" || len(q.Data) < minSharedForward {
		return 0
	}
	return int64(len(q.Data))
}

// largeBytes returns what a request counts towards maxLargeForwards.
func largeBytes(q *core.Request) int {
	if len(q.Data) <= MaxMessageBytes {
		return 0
	}
	return len(q.Data)
}

func (f *forwards) add(token uint64, g core.GroupID, to core.NodeID, q *core.Request) {
	if f.order.Len() >= 2*f.limit {
		f.sweep()
	}
	own := f.part(g)
	f.waiting[token] = forwarded{g, to, q.Token, q.Caller, largeBytes(q), own, q.User, sharedBytes(q)}
	if n := sharedBytes(q); n > 0 {
		f.users[q.User] += n
		f.shared += n
	}
	own.requests, own.large = own.requests+1, own.large+largeBytes(q)
	f.large += largeBytes(q)
	f.order.Push(deadline{token, f.clock})
}

// sweep removes answered requests from order.
func (f *forwards) sweep() {
	for range f.order.Len() {
		d := f.order.Pop()
		if _, waits := f.waiting[d.token]; waits {
			f.order.Push(d)
		}
	}
}

func (f *forwards) take(token uint64, g core.GroupID) (forwarded, bool) {
	w, ok := f.waiting[token]
	if !ok || w.group != g {
		return forwarded{}, false
	}
	f.remove(token, &w)
	for f.order.Len() > 0 {
		if _, waits := f.waiting[f.order.First().token]; waits {
			break
		}
		f.order.Pop()
	}
	return w, true
}

func (f *forwards) remove(token uint64, w *forwarded) {
	delete(f.waiting, token)
	if w.shared > 0 {
		f.shared -= w.shared
		if f.users[w.user] -= w.shared; f.users[w.user] == 0 {
			delete(f.users, w.user)
		}
	}
	f.large -= w.large
	w.part.requests, w.part.large = w.part.requests-1, w.part.large-w.large
}

// await arranges for a command to be answered once this replica has applied its entry.
func (f *forwards) await(token uint64, g core.GroupID, index core.Index) {
	if w, ok := f.waiting[token]; ok && w.group == g && len(f.awaited) < f.limit {
		f.awaited = append(f.awaited, awaited{g, token, index})
	}
}

// applied answers the awaited commands of a group up to an index; see OwnResult.
func (f *forwards) applied(g core.GroupID, index core.Index, out *Effects) {
	f.awaited = slices.DeleteFunc(f.awaited, func(a awaited) bool {
		if a.group != g || a.index > index {
			return false
		}
		if w, ok := f.take(a.token, g); ok {
			reply := core.Reply{Index: a.index, Leader: w.to, Err: OwnResult{g}}
			out.Answers = append(out.Answers, Answer{w.token, w.caller, reply})
		}
		return true
	})
}

// lost answers the requests that were forwarded to an unreachable node, or to any node if to is
// zero.
func (f *forwards) lost(g core.GroupID, to core.NodeID, out *Effects) {
	if own := f.parts[g]; own == nil || own.requests == 0 {
		return
	}
	for i := range f.order.Len() {
		if w, ok := f.waiting[f.order.At(i).token]; ok && w.group == g && (w.to == to || to == 0) {
			f.giveUp(f.order.At(i).token, w, out)
		}
	}
}

// close answers and forgets the requests of a group.
func (f *forwards) close(g core.GroupID, out *Effects) {
	f.lost(g, 0, out)
	delete(f.parts, g)
	f.awaited = slices.DeleteFunc(f.awaited, func(a awaited) bool { return a.group == g })
}

func (f *forwards) giveUp(token uint64, w forwarded, out *Effects) {
	f.remove(token, &w)
	reply := core.Reply{Err: core.ErrUnknownOutcome}
	out.Answers = append(out.Answers, Answer{w.token, w.caller, reply})
}

// tick answers the requests that have waited for more than the given ticks: their outcome is
// unknown.
func (f *forwards) tick(ticks int, out *Effects) {
	f.clock++
	for f.order.Len() > 0 && f.clock-f.order.First().since > ticks {
		if w, ok := f.waiting[f.order.First().token]; ok {
			f.giveUp(f.order.First().token, w, out)
		}
		f.order.Pop()
	}
}
