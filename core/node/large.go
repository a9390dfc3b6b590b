package node

import (
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

const (
	// maxSentResult is the largest result that a leader sends to the node that has forwarded the
	// command. A larger one would delay appends and heartbeats, and that node computes it anyway.
	maxSentResult = engine.MaxMessageBytes

	// A node keeps larger results until the leader names their callers, within these limits, and
	// within half of Config.MaxRequestBytes.
	maxLargeBytes = 128 << 20
	maxLargeTime  = 5 * time.Second
)

// largeResults holds the newest results beyond maxSentResult, the oldest first. The workers of the
// machines add them, and the handler takes them.
type largeResults struct {
	mu   sync.Mutex
	kept []largeResult
}

type largeResult struct {
	group core.GroupID
	index core.Index
	since core.Instant
	value []byte
}

// add keeps a result, and drops older ones beyond maxBytes.
func (l *largeResults) add(r largeResult, maxBytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first, bytes := len(l.kept), len(r.value)
	for first > 0 && bytes+len(l.kept[first-1].value) <= maxBytes {
		first--
		bytes += len(l.kept[first].value)
	}
	l.kept = append(slices.Delete(l.kept, 0, first), r)
}

// expire drops the results that are older than maxLargeTime.
func (l *largeResults) expire(now core.Instant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = slices.DeleteFunc(l.kept, func(r largeResult) bool {
		return time.Duration(now-r.since) > maxLargeTime
	})
}

// complete replaces an engine.OwnResult by the result. The outcome is unknown if that was dropped,
// or if the entry came in a snapshot.
func (l *largeResults) complete(g core.GroupID, reply core.Reply) core.Reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.kept, func(r largeResult) bool {
		return r.group == g && r.index == reply.Index
	})
	if i < 0 {
		return core.Reply{Leader: reply.Leader, Err: core.ErrUnknownOutcome}
	}
	reply.Result.Value, reply.Err = l.kept[i].value, nil
	l.kept = slices.Delete(l.kept, i, i+1)
	return reply
}

// keepLarge keeps the large results of commands that no caller waits for here.
func (m *machine) keepLarge(commands []core.Entry, calls []engine.Call) {
	for i := range m.results {
		value, index := m.results[i].Value, commands[i].Index
		if len(value) > maxSentResult &&
			!slices.ContainsFunc(calls, func(c engine.Call) bool { return c.Index == index }) {
			c := &m.handler.config
			m.handler.large.add(largeResult{m.group, index, c.Clock.Now(), value},
				min(maxLargeBytes, c.MaxRequestBytes/2))
		}
	}
}

// forwardedReply returns the data of the reply to a forwarded command.
func forwardedReply(c *engine.Call, result core.Result) []byte {
	if len(result.Value) > maxSentResult {
		return engine.AppendApplied(nil, c.Index)
	}
	return engine.AppendReply(nil, c.Index, result)
}
