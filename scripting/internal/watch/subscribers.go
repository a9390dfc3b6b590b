package watch

import (
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const (
	// announceTime is how long a count holds, in nanoseconds.
	announceTime = names.AnnounceSeconds * 1e9
	// maxCounts limits the counts of all streams together. Further ones are not kept.
	maxCounts = 256 << 10
)

// Subscribers has the counts that servers announce; see reserved.Announce. The log only carries
// them to all nodes. A node that begins with a snapshot has them once they are announced again.
// The zero value is ready, and all methods may be called from any goroutine.
type Subscribers struct {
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

// Announced is a count in a call of reserved.Announce.
type Announced struct {
	IsPattern bool
	Name      string
	Count     uint32
}

// Announce records the counts that an entry carries for the stream holder. sequence orders the
// announcements of one stream.
func (s *Subscribers) Announce(e *core.Entry, holder, sequence float64, all []Announced) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweep(e.Time)
	for _, one := range all {
		s.set(e, holder, sequence, one)
	}
}

// Receivers returns the subscriptions of a topic at an entry, by name and by pattern.
func (s *Subscribers) Receivers(topic string, index core.Index, now int64) int64 {
	n := s.of(topic, index, now)
	for pattern, more := range s.all(byPattern, index, now) {
		if names.Matches(pattern, topic) {
			n += more
		}
	}
	return n
}

// Count returns the current subscriptions of a topic by name.
func (s *Subscribers) Count(topic string, now int64) int64 {
	return s.of(topic, math.MaxUint64, now)
}

// Subscribed returns the topics, or the patterns, that have subscriptions and match a filter, in
// order.
func (s *Subscribers) Subscribed(isPattern bool, filter string, now int64) []string {
	found := s.all(kindOf(isPattern), math.MaxUint64, now)
	maps.DeleteFunc(found, func(name string, _ int64) bool { return !names.Matches(filter, name) })
	return slices.Sorted(maps.Keys(found))
}

// The kinds of subscriptions, which index Subscribers.counts.
const (
	byName = iota
	byPattern
)

func kindOf(isPattern bool) int {
	if isPattern {
		return byPattern
	}
	return byName
}

// set records a count unless a later one is known. The caller holds mu, as for sweep.
func (s *Subscribers) set(e *core.Entry, holder, sequence float64, one Announced) {
	kind := kindOf(one.IsPattern)
	h := s.counts[kind][one.Name]
	c, isKnown := h[holder]
	if isKnown && c.sequence > sequence || !isKnown && s.n == maxCounts {
		return
	}
	if h == nil {
		if s.counts[kind] == nil {
			s.counts[kind] = map[string]holders{}
		}
		h = holders{}
		s.counts[kind][one.Name] = h
	}
	if !isKnown {
		s.n++
	}
	if c.now != one.Count {
		c.now, c.before, c.index = one.Count, c.now, e.Index
	}
	c.sequence, c.expires = sequence, e.Time+announceTime
	h[holder] = c
}

// sweep deletes the counts that have expired, at most once in a third of their time.
func (s *Subscribers) sweep(now int64) {
	if now-s.swept < announceTime/3 {
		return
	}
	s.swept, s.n = now, 0
	for _, counts := range s.counts {
		maps.DeleteFunc(counts, func(_ string, h holders) bool {
			maps.DeleteFunc(h, func(_ float64, c count) bool { return c.expires <= now })
			s.n += len(h)
			return len(h) == 0
		})
	}
}

// of returns the subscriptions by name of a topic at an entry.
func (s *Subscribers) of(topic string, index core.Index, now int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[byName][topic].at(index, now)
}

// all returns the names or patterns that have subscriptions at an entry, with their numbers.
func (s *Subscribers) all(kind int, index core.Index, now int64) map[string]int64 {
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
