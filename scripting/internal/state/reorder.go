package state

import (
	"slices"
	"strings"
)

// Reorder gives each collection the orders that by lists for its number, in addition to that of its
// keys. It keeps existing ones, and sorts the items that they lack, in time proportional to their
// number. Later commits free the other orders in steps. Rollback reverts the items, and undo the
// rest; both come before the next Commit. Views remain valid.
func (s *Space) Reorder(by [][]string) (undo func()) { return s.reorder(by, true) }

// DropOrders is Reorder without sorting: it only drops the orders that by does not list.
func (s *Space) DropOrders(by [][]string) { s.reorder(by, false) }

func (s *Space) reorder(by [][]string, sorts bool) (undo func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, dropped := s.collections, len(s.dropped)
	was, sorted := make([][]*collection, len(all)), map[*collection]string{}
	for i, c := range all {
		var want []string
		was[i], c.orders = c.orders, nil
		if i < len(by) {
			want = by[i]
		}
		for _, o := range was[i] {
			sorted[o] = o.sorted
			if slices.Contains(want, o.by) {
				c.orders = append(c.orders, o)
			} else {
				s.dropped = append(s.dropped, o)
				if o.faults != nil {
					s.dropped = append(s.dropped, o.faults)
				}
			}
		}
		for _, name := range want {
			if sorts {
				s.sort(c, name, beyond)
			}
		}
	}
	return func() {
		for i, c := range all {
			c.orders = was[i]
		}
		for o, key := range sorted {
			o.sorted = key
		}
		s.dropped = s.dropped[:dropped]
	}
}

// Sort builds a part of an order, which it creates if necessary: from now on the order has the
// items with keys below end, and follows their writes. BehindRank completes it. An incomplete order
// must not be read. Sort commits, in pieces, so that the journal stays small. It builds a
// whole new order much faster, if the process has memory to spare; see sortAtOnce.
func (s *Space) Sort(o Order, end string) {
	c := s.collections[o.Number]
	if end == beyond && c.find(o.By) == nil && c.live > sortPiece && s.sortAtOnce(c, o.By) {
		return
	}
	for done := false; !done; s.Commit() {
		s.mu.Lock()
		to := end
		rank, _ := c.order.rank(s.orderBy(c, o.By).sorted)
		if at := (cursor{t: &c.order}); at.goTo(rank+sortPiece) && at.key() < end {
			to = at.key()
		}
		s.sort(c, o.By, to)
		done = to == end
		s.mu.Unlock()
	}
}

// sortPiece is the number of items that Sort enters between two commits.
const sortPiece = 1024

// sort enters the items with keys below end into an order.
func (s *Space) sort(c *collection, by, end string) {
	o := s.orderBy(c, by)
	s.Live().ascend(c, o.sorted, func(key string, at cell) bool {
		if key >= end || c.live == 0 {
			return false
		}
		if val := s.shown(c, at, liveEpoch); val != "" {
			s.move(o, at, "", val)
		}
		return true
	})
	o.sorted = max(o.sorted, strings.Clone(end))
}

// orderBy returns an order of a collection. It adds an empty one if there is none.
func (s *Space) orderBy(c *collection, by string) *collection {
	if o := c.find(by); o != nil {
		return o
	}
	o := s.newCollection("")
	o.by, o.order = by, s.newTree(by, liveEpoch)
	o.order.kept = true
	if isIndex(by) {
		o.faults = s.newCollection("")
		o.faults.by, o.isEach = by, isEach(by)
		o.hasItems = !o.isEach && c.host == nil
	}
	c.orders, c.order.age = append(c.orders, o), 0
	return o
}

// find returns an order of a collection, or nil.
func (c *collection) find(by string) *collection {
	for _, o := range c.orders {
		if o.by == by {
			return o
		}
	}
	return nil
}

// freeDropped frees about n entries and faults of dropped orders. It reads no key of an index,
// because the rows may have changed since the index was dropped.
func (s *Space) freeDropped(n int) {
	for n > 0 && len(s.dropped) > 0 {
		switch o := s.dropped[0]; {
		case len(o.remains) > 0:
			for _, slot := range o.remains[0].slots {
				s.retire(itemRef{o, slot.cell()})
			}
			n -= len(o.remains[0].slots)
			o.remains[0], o.remains = piece{}, o.remains[1:]
		case o.order.root == nil || o.order.hashed: // which has no items to free
			s.dropped = slices.Delete(s.dropped, 0, 1)
		case o.order.entries:
			o.remains = o.order.prune(0, o.order.count())
		default:
			key := raw(s.key(o.order.root.slots[0].cell()))
			s.setIn(o, &Sought{Key: key, hash: s.keyHash(key)}, nil)
			n--
		}
	}
}
