package state

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// One field of an index may be a list. The index then has an entry for each distinct element, which
// stands in the place of the field. In the name of the order, a second zero byte follows the name
// of that field.

// MaxEach is the maximum length of a list in an order by ByEach.
const MaxEach = 256

// ByEach is ByFields for an index whose field number each, from 0, is a list. Fault reports an item
// whose field is anything but a list of at most MaxEach values that have a rank. RankOf does not
// apply to such an order; see RankFrom.
func ByEach(fields []string, each int, isUnique bool) string {
	return ByFields(slices.Insert(slices.Clone(fields), each+1, ""), isUnique)
}

func isEach(by string) bool {
	return isIndex(by) && strings.Contains(by[len(byIndex):], "\x00\x00")
}

// EachSize returns upper bounds for the number of entries that an item has in an order, and for the
// bytes of their keys. Both are zero unless the order is by ByEach.
func EachSize(by, key, val string) (entries, size int) {
	if !isEach(by) {
		return 0, 0
	}
	p := spreadOf(by, key, val)
	return p.n, p.n*(len(p.head)+len(p.tail)+len("rank of a number")) + 2*min(len(val), p.n*MaxRanked)
}

// RankFrom appends the end of the keys of an item in an order by ByEach: the ranks of the fields
// from number first on, which all follow the list, and the item's own key. It returns false if the
// item has no such end.
func RankFrom(dst []byte, by string, first int, key, val string) ([]byte, bool) {
	names := strings.FieldsFunc(by[len(byIndex):], func(r rune) bool { return r == 0 })
	f := fits
	if first < len(names) {
		dst, f = rankFields(dst, ByFields(names[first:], false), val)
	}
	_, key = splitRow(key)
	return append(dst, key...), f == fits && val != ""
}

// spread is an item in an order by ByEach. Each entry is head, the rank of an element, and tail.
type spread struct {
	head, tail []byte
	list       value.Reader // at the first element
	n          int          // elements; zero if the field is no list, or too long
	fit        fit          // without regard to the elements
}

func spreadOf(by, key, val string) (p spread) {
	if val == "" {
		return spread{fit: lacks}
	}
	before, after, _ := strings.Cut(by[len(byIndex):], "\x00\x00")
	start := strings.LastIndexByte(before, 0) + 1
	row, key := splitRow(key)
	var headFit, tailFit fit
	p.head, headFit = rankFields([]byte(row), byIndex+before[:start], val)
	p.tail, tailFit = rankFields(nil, byIndex+after, val)
	p.tail = append(p.tail, key...)
	p.list = value.NewReader(raw(val))
	switch t := readField(&p.list, before[start:]); {
	case t.Kind == value.Nil, t.Kind >= value.Array && t.Len == 0:
		p.fit = lacks
	case t.Kind == value.Array && t.Len <= MaxEach:
		p.n = t.Len
	default:
		p.fit = breaks
	}
	p.fit = max(p.fit, headFit, tailFit)
	return p
}

// entriesOf returns the distinct keys of an item in an order by ByEach, in ascending order.
func entriesOf(by, key, val string) (entries [][]byte, _ fit) {
	p := spreadOf(by, key, val)
	for range p.n {
		t, _ := p.list.Next() // what is stored has been checked
		entry := append(make([]byte, 0, len(p.head)+len(t.Bytes)+9+len(p.tail)), p.head...)
		entry, ok := RankField(entry, t)
		if !ok {
			return nil, breaks
		}
		entries = append(entries, append(entry, p.tail...))
	}
	if p.fit != fits {
		return nil, p.fit
	}
	slices.SortFunc(entries, bytes.Compare)
	return slices.CompactFunc(entries, bytes.Equal), fits
}

// moveEach is move for an order by ByEach. It leaves the entries that both values have.
func (s *Space) moveEach(o *collection, at cell, old, val string) {
	key := s.key(at)
	was, _ := entriesOf(o.by, key, old)
	now, f := entriesOf(o.by, key, val)
	for _, entry := range was {
		if _, stays := slices.BinarySearchFunc(now, entry, bytes.Compare); !stays {
			s.leave(o, entry, at)
		}
	}
	for _, entry := range now {
		if _, had := slices.BinarySearchFunc(was, entry, bytes.Compare); !had {
			s.enter(o, entry, at)
		}
	}
	s.noteFault(o, unfitFault, key, f == breaks)
}

// sameEntries is SamePlace for an order by ByEach.
func sameEntries(by, key, a, b string) bool {
	x, fitA := entriesOf(by, key, a)
	y, fitB := entriesOf(by, key, b)
	return (fitA == breaks) == (fitB == breaks) && slices.EqualFunc(x, y, bytes.Equal)
}
