package state

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"
)

// View shows a Space as it was when the View was made or, from Space.Live, as it is. The methods of
// a View may be called from any goroutine, those of a Live only from the writer's.
type View struct {
	s        *Space
	all      []*collection // a copy, because Arrange may change the collections of the Space
	epoch    uint64
	spans    []span  // one per collection; nil: those of the Space
	roots    []*node // the root of each collection's tree by key
	others   []root  // the roots of the other trees
	digest   uint64
	reads    *Reads  // see Recording; nil: reads are not recorded
	rows     *Record // see RecordingRows; if it is not nil, reads is its field All
	trace    *Trace  // see Tracing; if it is not nil, rows is its Record
	released atomic.Bool

	isTentative bool // it has uncommitted writes
}

// span has the number of items of a collection, and the range of their keys.
type span struct {
	live        int
	sum         uint64 // see collection
	first, last string // the first and last keys of the items
	tail        *tail
	writes      writes
}

// beyond is greater than any key.
const beyond = "\xff"

func (c *collection) span() span {
	first, last := cursor{t: &c.order}, cursor{t: &c.order}
	if !first.seek("", forwards) || !last.seek(beyond, backwards) {
		return span{first: beyond}
	}
	return span{first: first.key(), last: last.key()}
}

// liveEpoch is later than every write.
const liveEpoch = math.MaxUint64

// Live returns a View of the present state for the writer. It is valid until the next Arrange, and
// needs no Release.
func (s *Space) Live() *View { return &View{s: s, all: s.collections, epoch: liveEpoch} }

// View returns a View of the present state. Only the writer calls it. It includes uncommitted
// writes, until they are rolled back.
func (s *Space) View() *View {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := &View{
		s: s, all: s.collections, epoch: s.epoch, spans: make([]span, len(s.collections)),
		roots: make([]*node, len(s.collections)), digest: s.Digest(), isTentative: s.Mark() > 0,
	}
	for i, c := range s.collections {
		v.spans[i] = span{last: beyond}
		if s.journal.len() == 0 && c.host == nil { // what is not committed may be rolled back
			v.spans[i] = c.span()
		}
		v.spans[i].live, v.spans[i].sum, v.roots[i] = c.live, c.sum, c.order.root
		v.spans[i].tail = c.tail.frozen()
		v.spans[i].writes = c.log.frozen()
		for _, other := range c.orders {
			v.others = append(v.others, root{Order{i, other.by}, other.order.root})
		}
	}
	s.views = append(s.views, s.epoch)
	s.epoch++
	s.count.Add(1)
	return v
}

// Release ends the View; further calls do nothing. Later commits free the memory that only this
// View needed.
func (v *View) Release() {
	if v.epoch == liveEpoch || v.released.Swap(true) {
		return
	}
	s := v.s
	s.mu.Lock()
	defer s.mu.Unlock()
	i, _ := slices.BinarySearch(s.views, v.epoch)
	s.views = slices.Delete(s.views, i, i+1)
	s.Memory().freeDiscarded()
	s.count.Add(-1) // last: from here on the writer may go without the lock
}

// Get returns the value of a key. The string is valid until Release or, for a Live, until the next
// Commit.
func (v *View) Get(number int, key []byte) (val string, ok bool) {
	v.recordRow(number, key)
	v.lock()
	defer v.unlock()
	c := v.all[number]
	at := v.find(c, key)
	if at == 0 {
		return "", false
	}
	val = v.s.shown(c, at, v.epoch)
	return val, val != ""
}

// find returns the item of a key, or zero.
func (v *View) find(c *collection, key []byte) cell {
	if c.holder().detached > 0 {
		return v.findAmongDetached(c, key)
	}
	items := &c.holder().items
	if items.n == 0 || v.epoch == liveEpoch && c.live == 0 { // only the writer may read c.live
		return 0
	}
	if v.epoch == liveEpoch {
		return v.s.recall(c.holder(), key)
	}
	return items.find(v.s.keyHash(key), text(key))
}

// GetAll is Get for up to MaxWarm keys, whose cache misses overlap, as in Warm.
func (v *View) GetAll(sought []Sought) {
	v.lock()
	defer v.unlock()
	v.s.warm(v.all, sought)
	for i := range sought {
		q := &sought[i]
		if q.Key == nil {
			continue
		}
		v.recordRow(q.Number, q.Key)
		c := v.all[q.Number]
		var at cell
		if c.holder().detached > 0 {
			at = v.findAmongDetached(c, q.Key)
		} else {
			at = v.s.locate(c.holder(), q)
		}
		if at != 0 {
			q.Val = v.s.shown(c, at, v.epoch)
		}
	}
}

// shown returns the value of an item of c in a view of this epoch, or an empty string.
func (s *Space) shown(c *collection, at cell, epoch uint64) string {
	if c.host != nil {
		return s.stampsAt(at, epoch)[c.slot].String()
	}
	return s.slab.text(s.valueAt(at, epoch))
}

// valueAt returns the value of an item in a view of this epoch.
func (s *slab) valueAt(at cell, epoch uint64) cell {
	it := s.item(at)
	if it.epoch() <= epoch {
		return it.val
	}
	return s.pastAt(it, epoch).val
}

// stampsAt is valueAt for the stamps.
func (s *slab) stampsAt(at cell, epoch uint64) stamps {
	it := s.item(at)
	if it.epoch() <= epoch {
		return s.rareOf(it).stamps
	}
	return s.pastAt(it, epoch).stamps
}

// pastAt returns the version that a view shows of an item that was written or moved after it.
func (s *slab) pastAt(it *item, epoch uint64) past {
	if it.flags&moved != 0 {
		return past{val: s.valueAt(it.val, epoch), stamps: s.stampsAt(it.val, epoch)}
	}
	for older := it.newestPast(); older != 0; older = s.past(older).older {
		if p := s.past(older); p.epoch <= epoch {
			return *p
		}
	}
	return past{}
}

// Len returns the number of items of a collection.
func (v *View) Len(number int) int {
	v.record(number)
	if v.spans == nil {
		return v.all[number].live
	}
	return v.spans[number].live
}

func (v *View) span(number int) span {
	if v.spans == nil {
		return span{last: beyond, tail: v.all[number].tail}
	}
	return v.spans[number]
}

// Pair is a key and its value, both valid as long as a result of Get.
type Pair struct{ Key, Val string }

// maxVisit is the maximum number of items that are visited under one lock.
const maxVisit = 1024

// Page appends to dst the first n pairs with lo <= key, and key < hi unless hi is empty.
func (v *View) Page(dst []Pair, number int, lo, hi string, n int) []Pair {
	if v.trace != nil {
		return v.trace.page(dst, number, lo, hi, n)
	}
	v.record(number)
	if v.all[number].host != nil && v.Len(number) == 0 {
		return dst // without a look at every item of the host
	}
	all := v.span(number)
	for from, more := max(lo, all.first), true; more && n > 0; {
		had := len(dst)
		dst, from, more = v.page(dst, number, from, hi, n)
		n -= len(dst) - had
	}
	if all.tail != nil {
		return all.tail.page(dst, lo, hi, n)
	}
	return dst
}

// page visits at most maxVisit items, and returns the key to continue from.
func (v *View) page(dst []Pair, number int, lo, hi string, n int) ([]Pair, string, bool) {
	v.lock()
	defer v.unlock()
	visits, more := 0, false
	v.ascend(v.all[number], lo, func(key string, at cell) bool {
		if hi != "" && key >= hi {
			return false
		}
		if visits++; n == 0 || visits > maxVisit {
			lo, more = strings.Clone(key), n > 0 // its item may be gone when the lock is taken again
			return false
		}
		if val := v.s.shown(v.all[number], at, v.epoch); val != "" {
			dst = append(dst, Pair{key, val})
			n--
		}
		return true
	})
	return dst, lo, more
}

// ascend visits the items that the view may have, from the key lo on.
func (v *View) ascend(c *collection, lo string, visit func(key string, at cell) bool) {
	t := v.treeByKey(c)
	a, b := cursor{t: &t}, cursor{t: &c.holder().gone}
	inA, inB := a.seek(lo, forwards), v.showsGone(c) && b.seek(lo, forwards)
	for more := true; more && (inA || inB); {
		if inA && (!inB || a.key() < b.key()) {
			more = visit(a.key(), a.item())
			inA = a.move(forwards)
		} else {
			more = visit(b.key(), b.item())
			inB = b.move(forwards)
		}
	}
}

// showsGone reports whether the view may show items of c that have no value now.
func (v *View) showsGone(c *collection) bool {
	return (v.spans != nil || c.host != nil) && !v.precedesCut(c)
}

// treeByKey returns the tree that has the other items of c that the view may show.
func (v *View) treeByKey(c *collection) tree {
	if v.precedesCut(c) {
		return v.ownTree(c)
	}
	return c.holder().order
}

// Last returns the pair with the greatest key.
func (v *View) Last(number int) (p Pair, ok bool) {
	if v.trace != nil {
		return v.trace.last(number)
	}
	v.record(number)
	v.lock()
	defer v.unlock()
	c, from := v.all[number], v.span(number).last
	t := v.treeByKey(c)
	p, ok = v.lastOf(c, &t, from)
	if v.showsGone(c) {
		if gone, is := v.lastOf(c, &c.holder().gone, from); is && gone.Key > p.Key {
			return gone, true
		}
	}
	return p, ok
}

func (v *View) lastOf(of *collection, t *tree, from string) (p Pair, ok bool) {
	c := cursor{t: t}
	for in := c.seek(from, backwards); in; in = c.move(backwards) {
		if val := v.s.shown(of, c.item(), v.epoch); val != "" {
			return Pair{c.key(), val}, true
		}
	}
	return p, false
}

// lock locks out the writer, unless the writer itself reads.
func (v *View) lock() {
	if v.epoch != liveEpoch {
		v.s.mu.RLock()
	}
}

func (v *View) unlock() {
	if v.epoch != liveEpoch {
		v.s.mu.RUnlock()
	}
}

// Names returns the names of the collections, in the order of their numbers.
func (v *View) Names() []string {
	names := make([]string, len(v.all))
	for i, c := range v.all {
		names[i] = c.name
	}
	return names
}
