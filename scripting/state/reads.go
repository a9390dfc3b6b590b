package state

import (
	"encoding/binary"
	"slices"
)

// The limits of a Record.
const (
	// MaxRecordedBytes bounds Rows and Ranges together, with two bytes to tell them apart. Ranges are
	// widened until they fit.
	MaxRecordedBytes = 512
	recordRoom       = MaxRecordedBytes - 2
	// maxRecorded is the number of keys in Rows. Further ones are in Ranges.
	maxRecorded = 16
	// maxVisits is the number of reads after which each counts as one of its whole collection.
	maxVisits = 4096
)

// Reads is a set of collections. Collection n is bit n mod 64, so a set may include more
// collections than were read, but never fewer.
type Reads uint64

// Record is what was read through a View. All fields but All are valid after Finish.
type Record struct {
	All   Reads // the collections that were read in any way
	Whole Reads // those of which more was read than Rows and Ranges name
	// Rows has the keys that were looked up, whether or not they exist. Each is the number of its
	// collection as a uvarint, its length as another, and its bytes.
	Rows []byte
	// Ranges has the ranges that were read, for a Checker. Its length depends on the number and the
	// lengths of their bounds, but not on how they lie to each other.
	Ranges []byte

	unrecorded *View
	visits     []*Visit
	paged      *Visit // that of the last Page, or nil
	singles    []int  // the collections in which the empty string was looked up
	size       int    // of the bounds, if they had nothing in common
}

// Recording returns a View of the same state that adds each collection that it reads to r, unless
// that is nil. It is for one goroutine, is valid as long as v, and needs no Release.
func (v *View) Recording(r *Reads) *View {
	recording := &View{
		s: v.s, all: v.all, epoch: v.epoch, spans: v.spans, roots: v.roots, others: v.others,
		digest: v.digest, reads: r, isTentative: v.isTentative,
	}
	recording.released.Store(true)
	return recording
}

// RecordingRows is like Recording, but also records which rows and ranges are read.
func (v *View) RecordingRows(r *Record) *View {
	recording := v.Recording(&r.All)
	recording.rows, r.unrecorded = r, v.Recording(nil)
	return recording
}

// DigestOf returns a digest of the contents of some collections. It is equal on all replicas.
func (v *View) DigestOf(r Reads) (digest uint64) {
	for number, c := range v.all {
		switch {
		case r&bitOf(number) == 0:
		case v.spans == nil:
			digest += scramble(c.seed + c.sum)
		default:
			digest += scramble(c.seed + v.spans[number].sum)
		}
	}
	return digest
}

// DigestOfRows returns a digest of the values of rows, which must be the Rows of a Record. Its time
// does not depend on their sizes, unless they were written after the View was made.
func (v *View) DigestOfRows(rows []byte) (digest uint64) {
	v.lock()
	defer v.unlock()
	for len(rows) > 0 {
		number, n := binary.Uvarint(rows)
		length, m := binary.Uvarint(rows[n:])
		key := rows[n+m : n+m+int(length)]
		rows = rows[n+m+len(key):]
		if number < uint64(len(v.all)) { // else Arrange has dropped it
			c := v.all[number]
			digest = scramble(digest + c.seed + v.hashOf(c, key))
		}
	}
	return digest
}

// hashOf returns the hash of a key and its value, or zero if it has none.
func (v *View) hashOf(c *collection, key []byte) uint64 {
	at := v.find(c, key)
	if at == 0 {
		return 0
	}
	if c.host == nil {
		return v.s.hashOf(itemRef{c, at}, v.s.valueAt(at, v.epoch))
	}
	if val := v.s.shown(c, at, v.epoch); val != "" {
		return hash(c.seed, text(key), val)
	}
	return 0
}

// record notes that any part of a collection may be read.
func (v *View) record(number int) {
	if v.reads != nil {
		*v.reads |= bitOf(number)
		if v.rows != nil {
			v.rows.Whole |= bitOf(number)
		}
	}
}

// recordRow notes that a key is looked up.
func (v *View) recordRow(number int, key []byte) {
	if v.reads != nil {
		v.addRow(number, key)
	}
}

// addRow is apart so that recordRow, which every lookup calls, is inlined.
func (v *View) addRow(number int, key []byte) {
	*v.reads |= bitOf(number)
	if v.rows != nil {
		v.rows.addRow(number, key)
	}
}

// Finish computes Rows and Ranges, after the last read and while the View is valid. A few keys
// are put into Rows, because Ranges makes the writes to their collections more costly.
func (r *Record) Finish() {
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
func (r *Record) takeRows(byHolder [][]*Visit, room int) (rest []int) {
	r.Rows = nil
	left := maxRecorded
	for number, visits := range byHolder {
		rows, fits := r.Rows, len(visits) <= left
		for i := 0; fits && i < len(visits); i++ {
			x := visits[i]
			rows = binary.AppendUvarint(rows, uint64(x.order.Number))
			rows = append(binary.AppendUvarint(rows, uint64(len(x.lo))), x.lo...)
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
func (r *Record) takeRanges(byHolder [][]*Visit, numbers []int) {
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

func bitOf(number int) Reads { return 1 << (uint(number) % 64) }
