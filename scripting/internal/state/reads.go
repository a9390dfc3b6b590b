package state

import "encoding/binary"

// The limits of the rows in a Record. Further ones count as reads of their whole collections.
const (
	maxRecorded      = 16
	MaxRecordedBytes = 512
)

// Reads is a set of collections. Collection n is bit n mod 64, so a set may include more
// collections than were read, but never fewer.
type Reads uint64

// Record is what was read through a View.
type Record struct {
	All   Reads // the collections that were read in any way
	Whole Reads // those of which more was read than Rows names
	// Rows has the keys that were looked up, whether or not they exist. Each is the number of its
	// collection as a uvarint, its length as another, and its bytes.
	Rows []byte

	rows int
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

// RecordingRows is like Recording, but also records which rows are looked up.
func (v *View) RecordingRows(r *Record) *View {
	recording := v.Recording(&r.All)
	recording.rows = r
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
	if v.trace != nil {
		v.trace.addRow(number, key)
	} else if v.rows != nil {
		v.rows.addRow(number, key)
	}
}

func (r *Record) addRow(number int, key []byte) {
	const headBytes = 2 * binary.MaxVarintLen32
	if r.rows == maxRecorded || len(r.Rows)+headBytes+len(key) > MaxRecordedBytes {
		r.Whole |= bitOf(number)
	}
	if r.Whole&bitOf(number) == 0 {
		r.Rows, r.rows = appendKeyOf(r.Rows, number, text(key)), r.rows+1
	}
}

// appendKeyOf appends a key to Record.Rows.
func appendKeyOf(rows []byte, number int, key string) []byte {
	rows = binary.AppendUvarint(binary.AppendUvarint(rows, uint64(number)), uint64(len(key)))
	return append(rows, key...)
}

func bitOf(number int) Reads { return 1 << (uint(number) % 64) }
