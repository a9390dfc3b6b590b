package state

import "slices"

// The limits of a Trace.
const (
	// recordRoom bounds Rows and Ranges together, and leaves two bytes for the length of Rows. Ranges
	// are widened until they fit.
	recordRoom = MaxRecordedBytes - 2
	// After so many reads, or bytes of their keys, a read counts as one of its whole collection.
	maxVisits     = 4096
	maxVisitBytes = 1 << 20
)

// Trace is a Record that also has ranges. Whole has only the collections that Rows and Ranges
// together do not describe. All fields but All are valid after Finish.
type Trace struct {
	Record
	// Ranges has the ranges that were read and the keys that Rows has no room for; see Checker. Its
	// length depends on the number and the lengths of their bounds, but not on their bytes.
	Ranges []byte

	unrecorded *View
	visits     []*Visit
	paged      *Visit // that of the last Page, or nil
	singles    []int  // the collections in which the empty string was looked up
	size       int    // of the bounds in Ranges, if they had nothing in common
	visitBytes int    // of the bounds in visits
}

// Tracing is like View.RecordingRows, but also records which ranges are read.
func Tracing(v *View, r *Trace) *View {
	tracing := v.RecordingRows(&r.Record)
	tracing.trace, r.unrecorded = r, v.Recording(nil)
	return tracing
}

// Finish computes Rows and Ranges, after the last read and while the View is valid. It prefers
// Rows, because a collection in Ranges has to keep the keys of its writes.
func (r *Trace) Finish() {
	v := r.unrecorded
	if v.isTentative || v.spans == nil && v.s.Mark() > 0 { // no log has the keys of a Rollback
		r.Whole = r.All
		return
	}
	byHolder := make([][]*Visit, len(v.all))
	for _, x := range r.visits {
		if r.Whole&bitOf(x.order.Number) != 0 && !x.hasRows {
			continue
		}
		at := x.order.Number
		if host := v.all[at].host; host != nil {
			at = slices.Index(v.all, host)
		}
		if at < 0 { // Arrange has dropped the host
			r.Whole |= bitOf(x.order.Number)
		} else {
			byHolder[at] = append(byHolder[at], x)
		}
	}
	rest := r.takeRows(byHolder, recordRoom)
	if len(rest) > 0 {
		r.takeRanges(byHolder, r.takeRows(byHolder, recordRoom/2))
	}
}

// takeRows sets Rows to at most room bytes, and returns the collections that it leaves out.
func (r *Trace) takeRows(byHolder [][]*Visit, room int) (rest []int) {
	r.Rows = nil
	left := maxRecorded
	for number, visits := range byHolder {
		rows, fits := r.Rows, len(visits) <= left
		for i := 0; fits && i < len(visits); i++ {
			x := visits[i]
			rows = appendKeyOf(rows, x.order.Number, x.lo)
			fits = x.isRow && len(rows) <= room
		}
		if fits {
			r.Rows, left = rows, left-len(visits)
		} else {
			rest = append(rest, number)
		}
	}
	return rest
}

// takeRanges sets Ranges to those of some collections. If they do not fit, it sets Whole.
func (r *Trace) takeRanges(byHolder [][]*Visit, numbers []int) {
	v, room := r.unrecorded, recordRoom-len(r.Rows)
	ranges := make([][]keyRange, len(numbers))
	for i, number := range numbers {
		ranges[i] = rangesOf(byHolder[number])
		for _, x := range byHolder[number] {
			r.size += min(len(x.stop), maxKeptKey)
		}
	}
	for n := maxKeptKey; n >= markBytes; n -= 1 + n/16 {
		r.Ranges = r.Ranges[:0]
		for i, number := range numbers {
			r.Ranges = appendPart(r.Ranges, v, number, ranges[i], n)
		}
		if len(r.Ranges) > room {
			continue
		}
		padding := min(room, r.size+partHead*len(numbers)) - len(r.Ranges)
		r.Ranges = append(r.Ranges, make([]byte, max(padding, 0))...)
		for _, number := range numbers {
			v.all[number].log.want()
		}
		return
	}
	r.Whole, r.Ranges = r.All, nil
}
