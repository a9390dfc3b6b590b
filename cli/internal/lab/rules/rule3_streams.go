package rules

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

func streamRule() rule {
	return rule{
		name: "3 streams", check: checkStreams,
		says: "A stream has a position from its first message on, and misses nothing without saying " +
			"lost. In a cluster that works, it delivers a write within half a second.",
	}
}

const (
	// keptEvents is how many events every node keeps.
	keptEvents = 4096
	// learnTime is how long a node runs until a gateway has made it keep the changes of keys.
	learnTime = 2 * time.Second
	// deliveryTime bounds the time from the acknowledgement of a write to its message.
	deliveryTime = 500 * time.Millisecond
)

func checkStreams(h *History, v *Verdict) {
	acks := h.acks()
	for _, s := range h.Streams {
		r := reader{History: h, v: v, acks: acks, stream: s}
		for _, c := range s.Connections {
			if s.Via == Native || s.Via == Redis { // they continue nowhere
				r.last, r.next, r.heard = Record{}, 0, time.Time{}
			}
			r.conn = c
			for _, m := range c.Messages {
				r.checkMessage(m)
			}
			r.checkEnd()
			r.checkDelays()
		}
		if h.Last.Outcome == Done && s.Via != Native { // which rule 6 judges
			v.judge("streams that catch up", s.hasReached(h.Last), h.Last.End, "%v has not reached %v", s,
				h.Last.Record)
		}
	}
}

// reader follows the messages of one stream.
type reader struct {
	*History
	v      *Verdict
	acks   []acks
	stream *Stream
	conn   *Connection

	last  Record     // the last News, unless Lost has followed it
	next  core.Index // the stream must deliver all writes from this index on; zero: unknown
	heard time.Time  // when the position was last confirmed
}

func (r *reader) judge(kind string, holds bool, at time.Time, format string, args ...any) {
	r.v.judge(kind, holds, at, "%v at %v "+format, append([]any{r.stream, r.conn.At}, args...)...)
}

func (r *reader) checkMessage(m Message) {
	position, err := api.ParsePlace(m.ID)
	if r.stream.Subject == Answers {
		_, err = api.ParseVersion(m.ID)
	}
	if via := r.stream.Via; via == HTTP || via == Batch || via == GRPC {
		r.judge("positions", err == nil, m.At, "says %s with the id %q", m.Kind, m.ID)
	}
	switch m.Kind {
	case News:
		r.checkNews(m)
	case Alive:
		r.checkAlive(m, position.Index)
	case Lost:
		r.judge("losses", r.mayLose(m), m.At, "says lost without a reason")
		r.last, r.next = Record{}, position.Index
	}
	if m.Kind != Begun {
		r.heard = m.At
	}
}

func (r *reader) checkNews(m Message) {
	got := m.Record
	switch _, isOneHistory := r.epoch(Span{r.conn.Begin, m.At}); {
	case r.stream.Subject == Answers:
		if isOneHistory && !r.heard.Before(r.conn.Begin) {
			r.judge("answers", got.Number > r.last.Number, m.At, "goes from %v to %v", r.last, got)
		}
	case r.last.ID != "":
		r.judge("events", got.Before == r.last.ID && got.BeforeIndex == r.last.Index, m.At,
			"goes from %v to %v, which follows %s", r.last, got, got.Before)
	case r.next != 0:
		r.judge("events", got.BeforeIndex < r.next && r.next <= got.Index, m.At,
			"continues at entry %d with %v, which follows entry %d", r.next, got, got.BeforeIndex)
	}
	r.last, r.next = got, got.Index+1
}

// checkAlive checks that a stream that is at the entry next has passed no write, that there is no
// newer one, and that its node can know that.
func (r *reader) checkAlive(m Message, next core.Index) {
	owed := r.next
	if r.last.ID == "" && r.next == 0 {
		r.next = next
	}
	asked := Span{m.At.Add(-api.DefaultTimeout - r.Slack), m.At} // when the proof was made
	if asked.Begin.Before(r.conn.Begin) {
		asked.Begin = r.conn.Begin
	}
	if t, ok := r.steady(Span{m.At, m.At}); ok {
		r.judge("signs of life under faults", !t.mustFail(r.conn.At.ID), m.At, "says alive in %v", t)
	}
	n, ok := r.epoch(Span{r.conn.Begin, m.At})
	if !ok || r.ever(asked, func(t Truth) bool { return t.state(r.conn.At.ID) == Silent }) {
		return // the message may have been under way for long
	}
	newest := r.acks[n].before(asked.Begin)
	if r.stream.Subject == Answers {
		r.judge("signs of life", r.last.Number >= newest.Number, m.At,
			"says alive after %v, although %v was acknowledged", r.last, newest)
		return
	}
	r.judge("signs of life", newest.Index < next, m.At,
		"says alive at entry %d, although %v was acknowledged", next, newest)
	if missed, found := r.acks[n].within(owed, next); found && owed != 0 {
		r.judge("signs of life", false, m.At, "says alive at entry %d without %v", next, missed)
	}
}

// mayLose reports whether there is a reason for Lost. Otherwise a stream could say it at will.
func (r *reader) mayLose(m Message) bool {
	since := Span{r.heard, m.At}
	if r.heard.IsZero() { // it has asked for all since the first entry
		return r.stream.Subject == Keys || r.acks[len(r.acks)-1].before(m.At).Number >= keptEvents ||
			len(r.Restores) > 0
	}
	since.Begin = since.Begin.Add(-quietTime - r.Slack) // a message may be as old
	n, ok := r.epoch(since)
	switch {
	case !ok || r.acks[n].before(m.At).Number-r.acks[n].before(since.Begin).Number >= keptEvents:
		return true
	case r.stream.Subject != Keys:
		return false
	case !r.stream.AtGateway && r.stream.Via != Native:
		return true // each node keeps its own changes
	}
	return !r.wereRestartsOrderly(since)
}

// wereRestartsOrderly reports whether nodes were only stopped in order and one at a time, each a
// while after the one before was started.
func (h *History) wereRestartsOrderly(s Span) bool {
	periods := h.during(s)
	for i, p := range periods {
		if !p.isOrderly() ||
			i > 0 && !p.IsWhole() && p.Since.Sub(periods[i-1].Since) < learnTime+h.Slack {
			return false
		}
	}
	return true
}

// checkDelays checks that a connection which has caught up gets each write in time, while its node
// works. The gateway and raft-client watch may be reading any node.
func (r *reader) checkDelays() {
	c := r.conn
	n, isOneHistory := r.epoch(c.Span)
	if !isOneHistory || len(c.Messages) == 0 {
		return
	}
	for _, w := range r.acks[n] {
		due := w.End.Add(deliveryTime + r.Slack)
		t, ok := r.steady(Span{w.Begin, due})
		isDirect := !r.stream.AtGateway && r.stream.Via != Native
		if !ok || w.Begin.Before(c.Messages[0].At.Add(deliveryTime)) || c.End.Before(due) ||
			!t.mustWork(c.At.ID) || !isDirect && !t.IsWhole() || r.isRepeated(w.Call) {
			continue
		}
		r.judge("delays", slices.ContainsFunc(c.Messages, func(m Message) bool {
			return !m.At.Before(w.Begin) && !m.At.After(due) &&
				(m.Kind == Lost || m.Kind == News && m.Record.Number >= w.Record.Number)
		}), due, "lacks %v, %v after its acknowledgement", w.Record, due.Sub(w.End))
	}
}

// isRepeated reports whether an earlier call may have carried out the same write.
func (h *History) isRepeated(c *Call) bool {
	return slices.ContainsFunc(h.Calls, func(o Call) bool {
		return o.ID == c.ID && o.Begin.Before(c.Begin)
	})
}

// checkEnd checks that a connection has not stayed open at a node without a leader.
func (r *reader) checkEnd() {
	c := r.conn
	if r.stream.Via == Native || len(c.Messages) == 0 {
		return
	}
	periods := r.during(c.Span)
	for i, p := range periods {
		until := c.End
		if i+1 < len(periods) {
			until = periods[i+1].Since
		}
		if p.IsVague || p.state(c.At.ID) != Running || !p.mustFail(c.At.ID) {
			continue
		}
		since := slices.MaxFunc([]time.Time{p.Since, c.Messages[0].At}, time.Time.Compare)
		r.judge("streams without a leader", until.Sub(since) <= endTime+time.Second+r.Slack, until,
			"is open for %v in %v", until.Sub(since), p.Truth)
	}
}
