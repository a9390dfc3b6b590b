package state

import "unsafe"

// stale is an item with versions from before an epoch. They are dropped when no view is older than
// that. An item is queued at most once, and is not removed while it is queued. It may also be
// an entry that left its order in that epoch; see retire.
type stale struct {
	itemRef
	epoch uint64
}

// The steps of sweep in each commit, and for each of its writes.
const (
	sweepPerCommit = 8
	sweepPerWrite  = 2
)

// freePerCommit is the number of detached items that each commit frees.
const freePerCommit = 256

// past is a version of an item that a view may show.
type past struct {
	val    cell
	epoch  uint64
	older  cell
	stamps stamps

	present stamps // those of the item, while this is its newest past version
}

const pastBytes = int64(unsafe.Sizeof(past{}))

func (s *slab) past(at cell) *past { return (*past)(s.at(at)) }

// keepPast is called before an item is written. It keeps the present version if a view needs it.
func (s *Space) keepPast(ch *change, it *item) {
	if it.epoch() == s.epoch || !s.needed(it.epoch(), s.epoch) {
		return
	}
	at, r := s.slab.alloc(int(pastBytes)), s.rareOf(it)
	*s.past(at) = past{val: it.val, epoch: it.epoch(), older: r.past, stamps: r.stamps}
	s.setRare(it, rare{at, r.stamps})
	s.aged, ch.kept = s.aged+pastBytes, true
	if it.flags&queued == 0 {
		it.flags |= queued
		s.stale.push(stale{ch.row(), s.epoch})
	}
}

// forgetPast reverts keepPast.
func (s *Space) forgetPast(it *item) {
	r := s.rareOf(it)
	s.dead, s.aged = append(s.dead, r.past), s.aged-pastBytes
	s.setRare(it, rare{s.past(r.past).older, r.stamps})
}

// sharesValue reports whether the newest past version of an item has the cell of its value. Only
// versions that follow each other share one.
func (s *slab) sharesValue(it *item) bool {
	at := it.newestPast()
	return at != 0 && s.past(at).val == it.val
}

// prune drops the past versions of an item that no view needs.
func (s *Space) prune(p itemRef, it *item) {
	hi, newer, r := it.epoch(), it.val, s.rareOf(it)
	for link := &r.past; *link != 0; {
		older := s.past(*link)
		needed := s.needed(older.epoch, hi)
		hi = older.epoch
		if needed {
			link, newer = &older.older, older.val
			continue
		}
		at := *link
		*link, s.aged = older.older, s.aged-pastBytes
		isShared := older.val == newer || *link != 0 && older.val == s.past(*link).val
		if older.val != 0 && !isShared {
			s.aged -= int64(older.val.len())
			s.slab.free(older.val)
		}
		s.slab.free(at)
	}
	s.setRare(it, r)
	s.settle(p, it)
}

// sweep drops versions that no view needs, in at most so many steps.
func (s *Space) sweep(steps int) {
	for ; steps > 0 && s.stale.n > 0; steps-- {
		st := s.stale.first()
		if s.hasViewBefore(st.epoch) {
			break
		}
		if s.stale.done%MaxWarm == 0 {
			s.warmStale(s.stale.chunks[0][s.stale.done:])
		}
		s.stale.pop()
		if st.in.order.entries {
			s.slab.free(st.at)
			continue
		}
		it := s.item(st.at)
		s.prune(st.itemRef, it)
		if it.newestPast() != 0 {
			s.stale.push(stale{st.itemRef, s.epoch})
			continue
		}
		it.flags &^= queued
		s.settle(st.itemRef, it)
	}
}

// queue is a FIFO queue. It grows and shrinks by chunks, so that the time of a step does not depend
// on its length.
type queue struct {
	chunks [][]stale // all but the last are full
	done   int       // consumed elements of the first chunk
	n      int
}

const chunkSize = 1 << 10

func (q *queue) push(st stale) {
	last := len(q.chunks) - 1
	if last < 0 || len(q.chunks[last]) == chunkSize {
		q.chunks = append(q.chunks, make([]stale, 0, chunkSize))
		last++
	}
	q.chunks[last] = append(q.chunks[last], st)
	q.n++
}

func (q *queue) first() stale { return q.chunks[0][q.done] }

func (q *queue) pop() {
	q.done++
	q.n--
	if q.done == chunkSize {
		q.chunks[0] = nil
		q.chunks, q.done = q.chunks[1:], 0
	}
}
