package machinesim

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// promises are what clients and the operator have been told about a group.
type promises struct {
	acknowledged []write
	isCondemned  bool // the operator has asked to drop or replace it
	isDropped    bool // in the directory
	hasEnded     bool // a drop has returned
}

// write is an item, and where a list has it.
type write struct {
	at   int
	item []byte
}

// drops records that the directory has dropped the group.
func (l *ledger) drops(mayServe bool) {
	if len(l.acknowledged) > 0 && !l.isCondemned {
		l.w.Fail(ruleWrites, "group %d has acknowledged writes, but is dropped without a request", l.id)
	}
	l.isDropped, l.hasEnded = true, !mayServe
}

// checkItems checks that a list has the first n acknowledged writes.
func (l *ledger) checkItems(items []byte, n int) {
	for _, wr := range l.acknowledged[:n] {
		if wr.at > len(items) || !bytes.HasPrefix(items[wr.at:], wr.item) {
			l.w.Fail(ruleWrites, "group %d lacks the write %x at %d, in %d bytes", l.id, wr.item, wr.at,
				len(items))
		}
	}
}

// request sends a write or a read of a random user to a random machine, through a random node. It
// favours nodes whose copy of the directory is behind.
func (w *world) request() {
	h := pick(w, w.hosts, func(h *host) bool {
		return h.isUp() && h.process.directory().Index < w.truth.Index
	})
	if h == nil || w.Chance(0.6) {
		h = pick(w, w.hosts, (*host).isUp)
	}
	if h == nil {
		return
	}
	if g := pick(w, h.process.directory().Groups, isReady); g != nil {
		h.process.ask(g, w.users.draw(w), w.Chance(0.7), nil)
	}
}

func isReady(g *directory.Group) bool { return g.State == directory.Ready }

// ask does what a server does with a request: it checks the user by its copy of the policy, and
// passes the request to a replica. carriedOut may be nil.
func (p *process) ask(g *directory.Group, user string, isWrite bool, carriedOut func()) {
	w, l, policy := p.w, p.w.ledger(g.ID), p.policy(core.DefaultGroup)
	if !policy.Enabled {
		user = ""
	} else if policy.User(user) == nil {
		return
	}
	isBarred, hasEnded, known := w.users.bars(user), l.hasEnded, len(l.acknowledged)
	w.countIf(askedAfterRevocation, isBarred())
	w.countIf(askedAfterDrop, hasEnded)
	r, item := w.newRequest(g.ID, access.Stamp{User: user, Checked: policy.Index}, isWrite)
	p.route(g, r, func(reply core.Reply) {
		isKeptByStrays := l.hasEnded && w.hasStrays()
		switch {
		case !succeeded(reply):
			return
		case isBarred() && !isKeptByStrays:
			w.Fail(ruleRevoked, "group %d serves user %q through node %d", g.ID, user, p.id)
		case hasEnded && l.hasEnded && !w.hasStrays():
			w.Fail(ruleDropped, "group %d serves a request through node %d", g.ID, p.id)
		case isWrite:
			w.count(written)
			at := int(binary.BigEndian.Uint64(reply.Result.Value))
			l.acknowledged = append(l.acknowledged, write{at, item})
		default:
			w.count(read)
			l.checkItems(reply.Result.Value, known)
		}
		if carriedOut != nil {
			carriedOut()
		}
	})
}

// newRequest returns a query, or a command and the new item that it appends.
func (w *world) newRequest(g core.GroupID, s access.Stamp, isWrite bool) (core.Request, []byte) {
	if !isWrite {
		return core.Request{
			Group: g, Kind: core.RequestQuery, Level: core.Linearizable, Data: []byte("all"),
			User: s.User, Checked: s.Checked,
		}, nil
	}
	w.writes++
	item := binary.BigEndian.AppendUint64(nil, w.writes)
	s.Content = access.OfCommand
	if s.User == "" {
		return core.Request{Group: g, Kind: core.RequestCommand, Data: item}, item
	}
	data := append(s.Append(nil), item...)
	return core.Request{Group: g, Kind: core.RequestStamped, Data: data}, item
}

// route submits a request to the replica of the node, or relays it to one that its directory names.
func (p *process) route(g *directory.Group, r core.Request, done func(core.Reply)) {
	if p.policy(g.ID) != nil {
		p.Submit(r, done)
		return
	}
	w := p.w
	to := pick(w, w.hosts, func(h *host) bool {
		return h.process != nil && slices.Contains(g.Holders, h.id) && w.Network.Links(p.id, h.id, g.ID)
	})
	if to != nil {
		w.count(relayed)
		replica := to.process
		replica.After(w.Delay(w.Chance(w.Network.Late)), func() { replica.Submit(r, done) })
	}
}

// hasStrays reports whether a node that was removed by force still runs. The directory does not
// wait for it to delete its replicas: "Neither a drop nor a later revocation waits for a node that
// was removed", says docs/operate/machines.md.
func (w *world) hasStrays() bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.isGone && h.process != nil })
}

func succeeded(r core.Reply) bool { return r.Err == nil && r.Result.Failure == nil }
