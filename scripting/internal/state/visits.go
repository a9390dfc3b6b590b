package state

import (
	"bytes"
	"slices"
	"strings"
)

// Visit is a range of an order that a Trace has as read. It begins with all that may be read, and
// its methods narrow it. They do nothing for nil, which stands for a read that is not recorded.
type Visit struct {
	of      *Trace
	order   Order
	lo, hi  string
	isRow   bool // only the key lo was looked up
	hasRows bool // it also stands for lookups of its keys, in its collection or a column

	stop   string // the last key that was read; empty: the range was read to its end
	isBack bool   // it was read from hi downwards
}

// Unrecorded returns a View of the same state for the reads that a Visit describes.
func Unrecorded(v *View) *View {
	if v.trace == nil {
		return v
	}
	return v.trace.unrecorded
}

// VisitRange records that the keys from lo to before hi of an order are read, or all from lo on if
// hi is empty.
func VisitRange(v *View, o Order, lo, hi string) *Visit {
	if v.trace == nil {
		return nil
	}
	x := Visit{order: o, lo: strings.Clone(lo), hi: beyond}
	if hi != "" {
		x.hi = strings.Clone(hi)
	}
	return v.trace.add(x)
}

// VisitPrefix is VisitRange for the keys that begin with an owner's prefix, or with ranks.
func VisitPrefix(v *View, o Order, prefix string) *Visit {
	if v.trace == nil {
		return nil
	}
	return VisitRange(v, o, prefix, prefix+beyond)
}

// From leaves out the keys before one.
func (x *Visit) From(key []byte) {
	if x != nil {
		x.lo = max(x.lo, string(key))
		x.of.keep(text(key))
	}
}

// To leaves out the keys from one on.
func (x *Visit) To(key []byte) {
	if x != nil {
		x.hi = min(x.hi, string(key))
		x.of.keep(text(key))
	}
}

// StopAt says that the range was read from one end up to and including a key. It replaces the key
// of an earlier call. With an empty key, all was read.
func (x *Visit) StopAt(key string, isBack bool) {
	if x != nil {
		x.stop, x.isBack = strings.Clone(key), isBack
	}
}

// StopAfter is StopAt for the nth row of a range that has the ranks from lo to before hi. If the
// range has fewer rows, all of it counts as read.
func (x *Visit) StopAfter(n, lo, hi int, isBack bool) {
	if x == nil || n > hi-lo {
		return
	}
	if n == 0 {
		x.hi = x.lo
		return
	}
	rank := lo + n - 1
	if isBack {
		rank = hi - n
	}
	row := x.of.unrecorded.Slice(nil, x.order, rank, 1, false)[0]
	for _, key := range keysIn(x.order.By, row.Key, row.Val) {
		if x.lo <= text(key) && text(key) < x.hi { // only one entry of a list is in the range
			x.StopAt(text(key), isBack)
		}
	}
}

// bounds returns the range that was read.
func (x *Visit) bounds() (lo, hi string) {
	switch {
	case x.isRow:
		return x.lo, x.lo + "\x00"
	case x.stop == "":
		return x.lo, x.hi
	case x.isBack:
		return max(x.lo, x.stop), x.hi
	}
	return x.lo, min(x.hi, x.stop+"\x00")
}

// keysIn returns the keys that a row has in an order.
func keysIn(by, key, val string) [][]byte {
	if by == "" {
		return [][]byte{bytes.Clone(raw(key))}
	}
	if isEach(by) {
		keys, _ := entriesOf(by, key, val)
		return keys
	}
	if rank, ok := RankOf(nil, by, key, val); ok {
		return [][]byte{rank}
	}
	return nil
}

// add records a read. It returns nil if the whole collection counts as read.
func (r *Trace) add(x Visit) *Visit {
	bit, c := bitOf(x.order.Number), r.unrecorded.all[x.order.Number]
	r.All |= bit
	isFull := len(r.visits) == maxVisits || r.visitBytes >= maxVisitBytes
	if isFull || c.host != nil && x.order.By != "" { // no log has the keys of a column's orders
		r.Whole |= bit
	}
	if r.Whole&bit != 0 {
		return nil
	}
	r.keep(x.lo)
	r.keep(x.hi)
	x.of, r.visits = r, append(r.visits, &x)
	return &x
}

// keep is count for a bound that a Visit holds.
func (r *Trace) keep(key string) {
	r.visitBytes += len(key)
	r.count(key)
}

// count adds a bound to the length that Ranges is padded to.
func (r *Trace) count(key string) { r.size += boundBytes + min(len(key), maxKeptKey) }

// addRow records a lookup. Rows of the last page need no Visit, however many there are. Only the
// empty string, which is the key of a single value, is recorded once: for other keys, the length of
// a tag would show whether two are equal.
func (r *Trace) addRow(number int, key []byte) {
	if len(key) == 1 && key[0] == stringKey {
		if slices.Contains(r.singles, number) {
			return
		}
		r.singles = append(r.singles, number)
	}
	all := r.unrecorded.all
	if p := r.paged; p != nil && all[p.order.Number].holder() == all[number].holder() &&
		p.lo <= text(key) && text(key) < p.hi {
		r.All, p.hasRows = r.All|bitOf(number), true
		r.count(text(key))
		r.count("")
		return
	}
	r.add(Visit{order: Order{Number: number}, lo: string(key), isRow: true})
}

// page is View.Page, and records what it has read.
func (r *Trace) page(dst []Pair, number int, lo, hi string, n int) []Pair {
	had := len(dst)
	dst = r.unrecorded.Page(dst, number, lo, hi, n)
	if n <= 0 {
		return dst
	}
	if len(dst)-had == n {
		hi = dst[len(dst)-1].Key + "\x00"
	} else if hi == "" {
		hi = beyond
	}
	if p := r.paged; p != nil && p.order.Number == number && p.hi == lo && lo < hi {
		p.hi = strings.Clone(hi)
		r.count(lo)
		r.count(hi)
	} else {
		from, to := strings.Clone(lo), strings.Clone(hi)
		r.paged = r.add(Visit{order: Order{Number: number}, lo: from, hi: to})
	}
	return dst
}

// last is View.Last, and records what it has read.
func (r *Trace) last(number int) (p Pair, ok bool) {
	p, ok = r.unrecorded.Last(number)
	r.add(Visit{order: Order{Number: number}, lo: strings.Clone(p.Key), hi: beyond})
	return p, ok
}
