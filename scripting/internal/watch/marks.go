package watch

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"maps"
	"slices"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A mark stands for a topic or a prefix of keys. Only a client that may watch it gets its mark, and
// nobody can compute one, so a query with marks needs no further right.
//
//	0  class      1 byte   allTopics, oneTopic, or firstPrefix plus the length of the prefix
//	1  checksum   4 bytes  CRC-32 of the topic or prefix, by which a mark is found
//	5  signature  7 bytes  of the policy, the class and the topic or prefix
const (
	allTopics = iota
	oneTopic
	firstPrefix

	headBytes = 5
)

// maxMarkedPrefix is the length of the longest prefix that has a mark.
const maxMarkedPrefix = 255 - firstPrefix

// maxLookups bounds the work of one query for news.
const maxLookups = 1 << 14

// Marker makes the marks of one epoch, which ends when either of its fields changes.
type Marker struct {
	Sign   func(text []byte) []byte // with a secret of this replica
	Policy core.Index               // that has allowed the query
}

// Answer returns the answer to reserved.Mark.
func (m Marker) Answer(isKeys bool, name string) []byte {
	class := byte(oneTopic)
	switch {
	case isKeys && len(name) > maxMarkedPrefix:
		return value.AppendNil(nil)
	case isKeys:
		class = firstPrefix + byte(len(name))
	case name == "":
		class = allTopics
	}
	return value.AppendString(m.appendEpoch(value.AppendArray(nil, 2)), m.mark(class, name))
}

// appendEpoch appends the signature of no class, which is no part of a mark.
func (m Marker) appendEpoch(dst []byte) []byte {
	return value.AppendString(dst, m.Sign(binary.BigEndian.AppendUint64(nil, uint64(m.Policy)))[:8])
}

func (m Marker) mark(class byte, name string) []byte {
	head, signed := headOf(class, name), binary.BigEndian.AppendUint64(nil, uint64(m.Policy))
	return append(head[:], m.Sign(append(append(signed, class), name...))...)[:reserved.MarkBytes]
}

func headOf(class byte, name string) (head [headBytes]byte) {
	head[0] = class
	binary.BigEndian.PutUint32(head[1:], crc32.ChecksumIEEE(script.Raw(name)))
	return head
}

// News is one query reserved.News. Events and Changes find the news, and Answer lists them.
type News struct {
	Marker
	Marks []byte     // in ascending order
	After core.Index // only later entries count

	places    map[subject]int // in Marks, of the subjects whose heads are there; -1: it is not
	newest    map[int]position
	lookups   int
	isUnknown bool
}

type subject struct {
	class byte
	name  string
}

// position is that of an event or a change.
type position struct {
	index  core.Index
	number uint32
}

// Events finds the marks of topics with an event. first is the index since which none was dropped.
func (q *News) Events(all iter.Seq2[effects.Event, int], first core.Index) {
	if len(q.Marks) == 0 || q.Marks[0] >= firstPrefix {
		return
	}
	q.isUnknown = q.isUnknown || first > q.After+1
	for e := range all {
		if q.isUnknown {
			return
		}
		q.note(subject{allTopics, ""}, position{e.Index, e.Number})
		q.note(subject{oneTopic, e.Topic}, position{e.Index, e.Number})
	}
}

// Changes finds the marks of prefixes with a change. now is the index of the last applied entry.
func (q *News) Changes(r *Recent, now core.Index) {
	var classes []byte
	for i := q.search([]byte{firstPrefix}); i < q.len(); {
		class := q.at(i)[0]
		classes = append(classes, class)
		i = sort.Search(q.len(), func(j int) bool { return q.at(j)[0] > class })
	}
	if classes == nil {
		return
	}
	kept, first, ok := r.peek(q.After+1, 0, now)
	q.isUnknown = q.isUnknown || !ok || first > q.After+1
	for i := 0; i < len(kept) && kept[i].index <= now && !q.isUnknown; i++ {
		key := fmt.Sprint(kept[i].Key)
		for _, class := range classes {
			n := int(class - firstPrefix)
			if n > len(key) {
				q.countLookup()
				break
			}
			q.note(subject{class, key[:n]}, position{kept[i].index, kept[i].number})
		}
	}
}

// Answer returns the answer to the query.
func (q *News) Answer() []byte {
	dst := q.appendEpoch(value.AppendArray(nil, 2))
	if q.isUnknown {
		return value.AppendBool(dst, false)
	}
	dst = value.AppendArray(dst, 3*len(q.newest))
	for _, place := range slices.Sorted(maps.Keys(q.newest)) {
		p := q.newest[place]
		for _, n := range [...]float64{float64(place), float64(p.index), float64(p.number)} {
			dst = value.AppendNumber(dst, n)
		}
	}
	return dst
}

// note records news of a subject, if the query has its mark.
func (q *News) note(s subject, at position) {
	q.countLookup()
	if head := headOf(s.class, s.name); q.find(head[:]) < 0 {
		return
	}
	place, ok := q.places[s]
	if !ok {
		if q.places == nil {
			q.places, q.newest = map[subject]int{}, map[int]position{}
		}
		place = q.find(q.mark(s.class, s.name))
		q.places[s] = place
	}
	if place >= 0 {
		q.newest[place] = at
	}
}

func (q *News) countLookup() {
	q.lookups++
	q.isUnknown = q.isUnknown || q.lookups > maxLookups
}

// find returns the place of the first mark with a prefix, or -1.
func (q *News) find(prefix []byte) int {
	if i := q.search(prefix); i < q.len() && bytes.HasPrefix(q.at(i), prefix) {
		return i
	}
	return -1
}

// search returns the number of marks that sort before a text.
func (q *News) search(text []byte) int {
	return sort.Search(q.len(), func(i int) bool { return bytes.Compare(q.at(i), text) >= 0 })
}

func (q *News) len() int { return len(q.Marks) / reserved.MarkBytes }

func (q *News) at(i int) []byte { return q.Marks[i*reserved.MarkBytes:][:reserved.MarkBytes] }
