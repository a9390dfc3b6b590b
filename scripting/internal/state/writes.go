package state

import (
	"encoding/binary"
	"hash/maphash"
	"sync"
	"sync/atomic"
)

// While ranges of a collection are followed, it keeps the keys of its newest writes: that of the
// row, and those that the row had and has in each order. A range is unchanged if none of the keys
// since it was read is in it. Nothing of this is replicated, and whatever is not known counts as
// changed. A write that was rolled back stays among the keys.

const (
	// A batch is full with so many keys or bytes. A collection keeps the two newest.
	batchKeys  = 16 << 10
	batchBytes = 512 << 10
	// maxKeptKey is the length to which a key is cut, with the mark of its order. No bound of a range
	// is longer, so a key that was in a range still is.
	maxKeptKey = 200
	// maxNotedCut is the number of rows beyond which a Cut counts as a write to all keys.
	maxNotedCut = 1024
	// maxChecked is the number of entries of each map of checked.
	maxChecked = 64 << 10
	// markBytes is the length of the mark of an order, which precedes its keys.
	markBytes = 2
)

// writeLog is the record of the writes to a collection and its columns.
type writeLog struct {
	writes               // used only by the writer
	isOn     bool        // keys are kept; used only by the writer
	isWanted atomic.Bool // a range was recorded or checked since the last turn or noteUnknown
	checked  checked
}

// writes are the newest keys of a log. Their positions count from its beginning. The writer only
// appends to the batches, so a copy needs no lock.
type writes struct {
	end  uint64   // the position of the next key
	kept *batches // nil: none
}

// batches has the keys before writes.end, without a gap.
type batches struct{ older, newer batch }

// batch is a list of keys.
type batch struct {
	ends  []uint32 // of each key in bytes
	bytes []byte
}

func (b *batch) isFull() bool { return len(b.ends) == batchKeys || len(b.bytes) >= batchBytes }

func (b *batch) key(i int) string {
	if i == 0 {
		return text(b.bytes[:b.ends[0]])
	}
	return text(b.bytes[b.ends[i-1]:b.ends[i]])
}

// len returns the number of kept keys.
func (w writes) len() int {
	if w.kept == nil {
		return 0
	}
	return len(w.kept.older.ends) + len(w.kept.newer.ends)
}

// key returns the key that was written so many keys before the newest.
func (w writes) key(age int) string {
	b := &w.kept.newer
	if age >= len(b.ends) {
		b, age = &w.kept.older, age-len(b.ends)
	}
	return b.key(len(b.ends) - 1 - age)
}

// frozen returns a copy for a View.
func (w writes) frozen() writes {
	if w.kept != nil {
		w.kept = new(*w.kept)
	}
	return w
}

// writesOf returns the writes to a collection that a View has seen.
func writesOf(v *View, number int) writes {
	if v.spans == nil {
		return v.all[number].log.writes
	}
	return v.spans[number].writes
}

// originOf returns what is added to the positions of a log in Trace.Ranges. It is random, so that
// they are not valid in another log, and do not count its writes.
func originOf(v *View, number int) uint64 { return maphash.String(v.s.random, v.all[number].name) }

// appendMark appends the mark of an order. Orders that share one see each other's keys as writes.
func appendMark(dst []byte, by string) []byte {
	return binary.BigEndian.AppendUint16(dst, uint16(hash(0, by, ""))>>1) // so it has a successor
}

// want makes the writer keep keys, from its next write on.
func (l *writeLog) want() {
	if !l.isWanted.Load() {
		l.isWanted.Store(true)
	}
}

// noteWrite is called before a key of a collection or a column gets a value, or is deleted.
func (s *Space) noteWrite(q *Sought, val []byte) {
	if l := &s.collections[q.Number].holder().log; l.isOn || l.isWanted.Load() {
		l.note(s, q, val)
	} else {
		l.end++
	}
}

// notePut is noteWrite for PutStamped, which may change stamps although the value stays.
func (s *Space) notePut(q *Sought, val []byte, to Stamping) {
	s.noteWrite(q, val)
	if l := &s.collections[q.Number].log; l.isOn && to != (Stamping{}) {
		l.add("", text(q.Key))
	}
}

func (l *writeLog) note(s *Space, q *Sought, val []byte) {
	l.isOn = true
	if old, _ := s.Live().Get(q.Number, q.Key); old != text(val) {
		l.addRow(s.collections[q.Number], text(q.Key), old, text(val))
	}
}

// noteCut is called before the rows of a range are deleted.
func (s *Space) noteCut(r Range) {
	c := s.collections[r.Number]
	l := &c.holder().log
	if l.isOn = l.isOn || l.isWanted.Load(); !l.isOn || r.Hi-r.Lo > maxNotedCut {
		l.noteUnknown()
		return
	}
	for _, row := range s.Live().Slice(nil, r.Order, r.Lo, r.Hi-r.Lo, false) {
		l.addRow(c, row.Key, row.Val, "")
	}
}

// noteUnknown counts as a write to all keys. Like turn, it stops keeping keys if nobody has asked.
func (l *writeLog) noteUnknown() {
	l.writes = writes{end: l.end + 1}
	if l.isOn {
		l.isOn = l.isWanted.Swap(false)
		l.checked.turn()
		l.checked.turn()
	}
}

// addRow adds the keys of a row whose value changes.
func (l *writeLog) addRow(c *collection, key, old, val string) {
	l.add("", key)
	if c.host != nil { // ranges of its orders are not recorded
		return
	}
	for _, o := range c.orders {
		was := keysIn(o.by, key, old)
		for _, entry := range was {
			l.add(o.by, text(entry))
		}
		for i, entry := range keysIn(o.by, key, val) {
			if i >= len(was) || text(was[i]) != text(entry) {
				l.add(o.by, text(entry))
			}
		}
	}
}

// add adds a key of an order.
func (l *writeLog) add(by, key string) {
	if l.kept != nil && l.kept.newer.isFull() {
		l.turn()
	}
	l.end++
	if !l.isOn {
		return
	}
	if l.kept == nil {
		l.kept = new(batches)
	}
	b := &l.kept.newer
	b.bytes = append(appendMark(b.bytes, by), key[:min(len(key), maxKeptKey-markBytes)]...)
	b.ends = append(b.ends, uint32(len(b.bytes)))
}

// turn begins a batch. If nobody has asked during the last one, it stops keeping keys.
func (l *writeLog) turn() {
	*l.kept = batches{older: l.kept.newer}
	l.checked.turn()
	if l.isOn = l.isWanted.Swap(false); !l.isOn {
		l.kept = nil
		l.checked.turn()
	}
}

// checked remembers up to which position sets of ranges were found unchanged, by their hashes. So a
// set that is checked regularly meets each key once, and outlives the keys that are dropped.
type checked struct {
	mu           sync.Mutex
	older, newer map[uint64]uint64
}

// get returns the position for a set, or zero.
func (c *checked) get(set uint64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if position, ok := c.newer[set]; ok {
		return position
	}
	return c.older[set]
}

func (c *checked) put(set, position uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.newer) == maxChecked {
		c.older, c.newer = c.newer, nil
	}
	if c.newer == nil {
		c.newer = map[uint64]uint64{}
	}
	c.newer[set] = position
}

// turn forgets the sets that were not checked since the last call.
func (c *checked) turn() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.older, c.newer = c.newer, nil
}
