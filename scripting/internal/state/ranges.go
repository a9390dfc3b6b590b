package state

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"slices"
	"strings"
)

// Trace.Ranges has a part for each collection, and then zeros:
//
//	0   the length of the rest of the part   2 bytes, big endian
//	2   the number of the collection         2
//	4   the position in its log              8; see originOf
//	12  bounds, ascending: lo and hi of each range. A bound is the mark of an order and a key:
//	    0  how many bytes it shares with the bound before   1
//	    1  how many follow                                  1
//	    2  those bytes
const (
	partHead   = 12
	boundBytes = 2 + markBytes + 1 // beside its key, at most; the last is for a zero behind it
)

// keyRange is a range of keys with the marks of their order.
type keyRange struct{ lo, hi string }

// rangesOf returns the ranges that were read, by their lower bounds.
func rangesOf(visits []*Visit) (all []keyRange) {
	for _, x := range visits {
		if lo, hi := x.bounds(); lo < hi {
			mark := text(appendMark(nil, x.order.By))
			all = append(all, keyRange{mark + lo, mark + hi})
		}
	}
	slices.SortFunc(all, func(a, b keyRange) int { return strings.Compare(a.lo, b.lo) })
	return all
}

// widened returns a range that includes r, with bounds of at most n bytes.
func (r keyRange) widened(n int) keyRange {
	if len(r.hi) > n {
		hi := []byte(r.hi[:n])
		for hi[len(hi)-1] == 0xff {
			hi = hi[:len(hi)-1]
		}
		hi[len(hi)-1]++
		r.hi = text(hi)
	}
	return keyRange{r.lo[:min(len(r.lo), n)], r.hi}
}

// appendPart appends the part of a collection, with bounds of at most n bytes. It may stop once dst
// is longer than MaxRecordedBytes.
func appendPart(dst []byte, v *View, number int, ranges []keyRange, n int) []byte {
	start, before := len(dst), ""
	dst = binary.BigEndian.AppendUint16(append(dst, 0, 0), uint16(number))
	dst = binary.BigEndian.AppendUint64(dst, originOf(v, number)+writesOf(v, number).end)
	for len(ranges) > 0 && len(dst) <= MaxRecordedBytes {
		r := ranges[0].widened(n)
		for ranges = ranges[1:]; len(ranges) > 0; ranges = ranges[1:] {
			next := ranges[0].widened(n)
			if next.lo > r.hi {
				break
			}
			r.hi = max(r.hi, next.hi)
		}
		dst, before = appendBound(appendBound(dst, before, r.lo), r.lo, r.hi), r.hi
	}
	binary.BigEndian.PutUint16(dst[start:], uint16(len(dst)-start-2))
	return dst
}

func appendBound(dst []byte, before, bound string) []byte {
	n := 0
	for n < min(len(before), len(bound)) && before[n] == bound[n] {
		n++
	}
	return append(append(dst, byte(n), byte(len(bound)-n)), bound[n:]...)
}

// Checker finds out whether recorded ranges were written to. It reads no rows, and becomes faster
// as it checks more of them. It is for one View and one goroutine. The zero value is ready.
type Checker struct {
	newest map[int]*sortedKeys // by the number of the collection
	keys   []byte              // the memory of ranges
	ranges []keyRange
}

// IsUntouched reports whether it is certain that no key of some ranges was written between their
// recording and the View. They must be the Ranges of a Trace.
func (k *Checker) IsUntouched(v *View, ranges []byte) bool {
	for len(ranges) >= partHead && binary.BigEndian.Uint16(ranges) > 0 {
		end := 2 + binary.BigEndian.Uint16(ranges)
		if !k.isPartUntouched(v, ranges[:end]) {
			return false
		}
		ranges = ranges[end:]
	}
	return true
}

func (k *Checker) isPartUntouched(v *View, part []byte) bool {
	number := int(binary.BigEndian.Uint16(part[2:]))
	if number >= len(v.all) {
		return false
	}
	l, w := &v.all[number].log, writesOf(v, number)
	since := binary.BigEndian.Uint64(part[4:]) - originOf(v, number)
	l.want()
	if since >= w.end {
		return since == w.end
	}
	set := maphash.Bytes(v.s.random, part)
	if since = max(since, l.checked.get(set)); since >= w.end {
		return true
	}
	if w.end-since > uint64(w.len()) {
		return false
	}
	if k.newest == nil {
		k.newest = map[int]*sortedKeys{}
	}
	if s := k.newest[number]; s == nil || s.of.end != w.end { // a Live sees further writes
		k.newest[number] = &sortedKeys{of: w}
	}
	if k.newest[number].hasAny(k.decode(part[partHead:]), int(w.end-since)) {
		return false
	}
	l.checked.put(set, w.end)
	return true
}

// decode returns the ranges of a part. They are valid until the next call.
func (k *Checker) decode(bounds []byte) []keyRange {
	k.keys, k.ranges = k.keys[:0], k.ranges[:0]
	var bound []byte
	next := func() string {
		start, end := len(k.keys), 2+int(bounds[1])
		k.keys = append(append(k.keys, bound[:bounds[0]]...), bounds[2:end]...)
		bound, bounds = k.keys[start:], bounds[end:]
		return text(bound)
	}
	for len(bounds) > 0 {
		k.ranges = append(k.ranges, keyRange{next(), next()})
	}
	return k.ranges
}

// sortAfter is how often the newest keys are scanned before they are sorted, which costs about as
// much.
const sortAfter = 8

// sortedKeys searches the newest keys of a log.
type sortedKeys struct {
	of      writes
	ages    []int32 // from zero to its length, in the order of their keys
	scanned int     // keys, since ages was made
}

// hasAny reports whether one of the n newest keys is in one of some ascending ranges.
func (s *sortedKeys) hasAny(ranges []keyRange, n int) bool {
	if n > len(s.ages) && s.scanned >= sortAfter*n {
		s.sort(n)
	}
	if n > len(s.ages) {
		s.scanned += n
		return s.scan(ranges, n)
	}
	older := 0
	for _, r := range ranges {
		i, _ := slices.BinarySearchFunc(s.ages, r.lo, func(age int32, lo string) int {
			return cmp.Compare(s.of.key(int(age)), lo)
		})
		for ; i < len(s.ages) && s.of.key(int(s.ages[i])) < r.hi; i++ {
			if int(s.ages[i]) < n {
				return true
			}
			if older++; older > n {
				return s.scan(ranges, n)
			}
		}
	}
	return false
}

func (s *sortedKeys) sort(n int) {
	for age := len(s.ages); age < n; age++ {
		s.ages = append(s.ages, int32(age))
	}
	slices.SortFunc(s.ages, func(a, b int32) int {
		return strings.Compare(s.of.key(int(a)), s.of.key(int(b)))
	})
	s.scanned = 0
}

// scan is hasAny without ages.
func (s *sortedKeys) scan(ranges []keyRange, n int) bool {
	for age := range n {
		key := s.of.key(age)
		i, isLo := slices.BinarySearchFunc(ranges, key, func(r keyRange, key string) int {
			return strings.Compare(r.lo, key)
		})
		if isLo || i > 0 && key < ranges[i-1].hi {
			return true
		}
	}
	return false
}
