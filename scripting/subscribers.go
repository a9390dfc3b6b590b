package scripting

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const (
	// announceTime is how long a count holds, in nanoseconds.
	announceTime = names.AnnounceSeconds * 1e9
	// maxCounts limits the counts of all streams together. Further ones are not kept.
	maxCounts = 256 << 10
)

// subscribers has the counts that servers announce; see reserved.Announce. The log only carries
// them to all nodes. A node that begins with a snapshot has them once they are announced again.
type subscribers struct {
	mu     sync.Mutex
	counts [2]map[string]holders // by name, and by pattern
	n      int                   // total number of counts
	swept  int64                 // when expired counts were last deleted
}

// holders has the counts of one name or pattern, by the stream that has announced them.
type holders map[float64]count

// count is a number of subscriptions. One of zero is kept too, to outdate late announcements.
type count struct {
	now, before uint32     // from index on, and before it
	index       core.Index // the index of the last change
	sequence    float64
	expires     int64
}

// at returns the subscriptions at an entry, unless they have expired by now.
func (h holders) at(index core.Index, now int64) (n int64) {
	for _, c := range h {
		switch {
		case c.expires <= now:
		case c.index > index:
			n += int64(c.before)
		default:
			n += int64(c.now)
		}
	}
	return n
}

// announced is a count in a call of reserved.Announce.
type announced struct {
	kind  int
	name  string
	count uint32
}

func kindOf(isPattern bool) int {
	if isPattern {
		return 1
	}
	return 0
}

// announce executes reserved.Announce. Its result depends on the arguments alone.
func (o *observers) announce(e *core.Entry, a *arguments) core.Result {
	topic := a.text(effects.MaxTopic)
	holder, sequence := a.next(value.Number).Number, a.next(value.Number).Number
	a.openArray()
	var all []announced
	for a.left > 0 && a.problem == "" {
		one := announced{kindOf(a.next(value.Bool).Bool), a.text(effects.MaxTopic), a.whole()}
		if a.problem == "" && topic != "" && (one.kind != 0 || one.name != topic) {
			a.problem = "a stream of one topic has no other subscribers"
		}
		all = append(all, one)
	}
	if _, ok := value.Integer(holder); !ok && a.problem == "" {
		a.problem = "the holder is not an integer"
	}
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	s := &o.subscribers
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweep(e.Time)
	for _, one := range all {
		s.set(e, holder, sequence, one)
	}
	return core.Result{Value: o.writer.Nothing}
}

// openArray reads the head of an array. Its elements are the next arguments.
func (a *arguments) openArray() {
	head := a.next(value.Array)
	a.left += head.Len
}

// set records a count unless a later one is known. The caller holds mu, as for sweep.
func (s *subscribers) set(e *core.Entry, holder, sequence float64, one announced) {
	h := s.counts[one.kind][one.name]
	c, isKnown := h[holder]
	if isKnown && c.sequence > sequence || !isKnown && s.n == maxCounts {
		return
	}
	if h == nil {
		if s.counts[one.kind] == nil {
			s.counts[one.kind] = map[string]holders{}
		}
		h = holders{}
		s.counts[one.kind][one.name] = h
	}
	if !isKnown {
		s.n++
	}
	if c.now != one.count {
		c.now, c.before, c.index = one.count, c.now, e.Index
	}
	c.sequence, c.expires = sequence, e.Time+announceTime
	h[holder] = c
}

// sweep deletes the counts that have expired, at most once in a third of their time.
func (s *subscribers) sweep(now int64) {
	if now-s.swept < announceTime/3 {
		return
	}
	s.swept, s.n = now, 0
	for _, byName := range s.counts {
		maps.DeleteFunc(byName, func(_ string, h holders) bool {
			maps.DeleteFunc(h, func(_ float64, c count) bool { return c.expires <= now })
			s.n += len(h)
			return len(h) == 0
		})
	}
}

// of returns the subscriptions by name of a topic at an entry.
func (s *subscribers) of(topic string, index core.Index, now int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[0][topic].at(index, now)
}

// all returns the names or patterns that have subscriptions at an entry, with their numbers.
func (s *subscribers) all(kind int, index core.Index, now int64) map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := map[string]int64{}
	for name, h := range s.counts[kind] {
		if n := h.at(index, now); n > 0 {
			found[name] = n
		}
	}
	return found
}

// counting returns the time for a query of subscribers whose arguments have been read, or why it
// fails. Without lua.Rules.Additions, nothing is announced.
func (v *view) counting(a *arguments) (now int64, f *core.Failure) {
	if !lua.RulesOf(v.installed.Language).Additions {
		return 0, script.Failed(UnknownQuery,
			fmt.Sprintf("%s needs version 7 of the language", a.c.Name)).Failure
	}
	clock := queryClock(&v.last, v.wall, 0)
	return clock.Now(), a.end()
}

// receivers answers reserved.Receivers.
func (v *view) receivers(a *arguments) core.Result {
	topic := a.text(effects.MaxTopic)
	index := core.Index(max(0, min(a.next(value.Number).Number, value.MaxInteger)))
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	if v.hides(topic) {
		return core.Result{Value: value.AppendNumber(nil, 0)}
	}
	n := v.subscribers.of(topic, index, now)
	for pattern, more := range v.subscribers.all(1, index, now) {
		if names.Matches(pattern, topic) {
			n += more
		}
	}
	return core.Result{Value: value.AppendNumber(nil, float64(n))}
}

// countSubscribers answers reserved.Subscribers.
func (v *view) countSubscribers(a *arguments) core.Result {
	var topics []string
	for a.openArray(); a.left > 0 && a.problem == ""; {
		topics = append(topics, script.Text(a.next(value.String).Bytes))
	}
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	dst := value.AppendArray(nil, len(topics))
	for _, topic := range topics {
		dst = value.AppendNumber(dst, float64(v.subscribers.of(topic, math.MaxUint64, now)))
	}
	return core.Result{Value: dst}
}

// subscribed answers reserved.Subscribed.
func (v *view) subscribed(a *arguments) core.Result {
	kind, pattern := kindOf(a.next(value.Bool).Bool), a.text(effects.MaxTopic)
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	found := v.subscribers.all(kind, math.MaxUint64, now)
	maps.DeleteFunc(found, func(name string, _ int64) bool { return !names.Matches(pattern, name) })
	dst := value.AppendArray(nil, len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		dst = value.AppendString(dst, name)
	}
	return core.Result{Value: dst}
}
