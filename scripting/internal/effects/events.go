package effects

import (
	"encoding/binary"
	"fmt"
	"iter"
	"unsafe"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Event is an event that a command emitted. All replicas have the same events in the same order.
type Event struct {
	Index  core.Index // the log index of the command
	Number uint32     // within the entry, from 0
	Topic  string
	Value  []byte // in the canonical encoding of package value; read-only
}

// isFull reports whether the current command may have no further effect.
func (s *Store) isFull() bool { return s.Mark() >= s.most.effects }

func (s *Store) fullError() error {
	return fmt.Errorf("more than %d events and timers set or cancelled in one command",
		s.most.effects)
}

// Emit adds an event; val is the encoded [topic, value].
func (s *Store) Emit(val []byte) error {
	last := s.lastMade()
	size := last.size + len(val)
	switch {
	case s.isFull():
		return s.fullError()
	case len(val) > s.most.event:
		return fmt.Errorf("an event of more than %d bytes", s.most.event)
	case size-s.held.size > s.most.emitted:
		return fmt.Errorf("more than %d bytes of events in one command", s.most.emitted)
	}
	weight := last.weight + weightOf(uint32(s.events+len(s.made)), val)
	s.made = append(s.made, made{s.uncommitted(), size, weight})
	s.pending = append(s.pending, val...)
	return nil
}

// weightOf returns 1 if an encoded event with this number counts towards MaxKept, and otherwise 0.
// One without a value only wakes waiting commands, and should not push the others out. Nor should
// the events of an entry push each other out before a client could read them. Before version 7 of
// the language, the limit for all events is MaxKept too, so weights have no effect.
func weightOf(number uint32, val []byte) int {
	if number >= MaxEffects {
		return 0
	}
	if val[len(val)-1] != encodedNil {
		return 1
	}
	r := value.NewReader(val)
	_, _ = r.Next() // the array
	_, _ = r.Next() // the topic
	if t, err := r.Next(); err == nil && t.Kind == value.Nil {
		return 0
	}
	return 1
}

// encodedNil is the encoding of nil.
const encodedNil = 0xc0

// OnEvents has Notify call f with the events committed since its last call.
func (s *Store) OnEvents(f func([]Event)) { s.onEvent = f }

// Notify calls the function passed to OnEvents if there are new events.
func (s *Store) Notify() {
	if len(s.batch) > 0 {
		s.onEvent(s.batch)
		s.batch = nil
	}
}

// Events yields the events in a view from a position on, each with the bytes of its topic and
// value. The view may be nil.
func Events(v *state.View, index core.Index, number uint32) iter.Seq2[Event, int] {
	return func(yield func(Event, int) bool) {
		lo := string(appendEventKey(nil, index, number))
		for more := v != nil; more; {
			page := v.Page(nil, eventsAt, lo, "", pageSize)
			for _, p := range page {
				if !yield(eventOf(p), len(p.Val)) {
					return
				}
			}
			if more = len(page) == pageSize; more {
				lo = page[pageSize-1].Key + "\x00"
			}
		}
	}
}

// First returns the index from which on a view has all events. The view may be nil.
func First(v *state.View) core.Index {
	first := core.Index(1)
	if v == nil {
		return first
	}
	if val, ok := v.Get(eventsAt, lostKey()); ok {
		r := value.NewReader(raw(val))
		lost, _ := r.Next()
		first += core.Index(lost.Number)
	}
	return first
}

// lostKey returns the key of the index of the newest dropped event.
func lostKey() []byte { return state.IntegerKey(nil, 0) }

// eventKey returns the key of an event of this entry. It is valid until the next call.
func (s *Store) eventKey(number int) []byte {
	s.key = appendEventKey(s.key[:0], s.index, uint32(number))
	return s.key
}

func appendEventKey(dst []byte, index core.Index, number uint32) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, firstString...), uint64(index))
	return binary.BigEndian.AppendUint32(dst, number)
}

// eventOf decodes a pair that Emit made, or that was checked.
func eventOf(p state.Pair) Event {
	r := value.NewReader(raw(p.Val))
	_, _ = r.Next() // the array
	topic, _ := r.Next()
	return Event{
		Index:  indexOf(p.Key),
		Number: numberOf(p.Key),
		Topic:  unsafe.String(unsafe.SliceData(topic.Bytes), len(topic.Bytes)),
		Value:  raw(p.Val)[r.Pos():],
	}
}

// indexOf and numberOf decode the key of an event.
func indexOf(key string) core.Index { return core.Index(binary.BigEndian.Uint64(raw(key[1:]))) }

func numberOf(key string) uint32 { return binary.BigEndian.Uint32(raw(key[9:])) }

// raw converts a string to bytes without a copy. They are read-only.
func raw(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }
