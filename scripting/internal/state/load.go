package state

// loader fills a new Space with items in ascending order of their keys, without a journal. Each
// collection is complete when index has returned, and the Space when end has.
type loader struct {
	s       *Space
	stamped cursor // at the item that got the last stamp
}

// loadBatch is the number of items whose buckets are read together.
const loadBatch = 256

func newLoader(s *Space) *loader {
	s.slab.loading = true
	return &loader{s: s}
}

// add appends an item to its collection, and returns its key.
func (l *loader) add(c *collection, key, val []byte) string {
	s := l.s
	if c.host != nil {
		return l.stamp(c, key, val)
	}
	at := s.lay(key)
	p, it := itemRef{c, at}, s.item(at)
	it.flags = ordered
	s.assign(p, it, val)
	c.order.load(at)
	return s.key(at)
}

// stamp is add for a column. The value is an integer.
func (l *loader) stamp(c *collection, key, val []byte) string {
	s := l.s
	at := l.next(c.host, key)
	if at == 0 {
		at = s.insert(c.host, s.keyHash(key), key)
	}
	st, _ := parseStamp(val)
	s.restamp(c, at, st)
	s.settle(itemRef{c.host, at}, s.item(at))
	return s.key(at)
}

// next finds the item of a key in the host of a column. Most are the next one in its tree, and in
// memory too.
func (l *loader) next(host *collection, key []byte) cell {
	if at := &l.stamped; at.t == &host.order && at.move(forwards) && at.key() == text(key) {
		return at.item()
	}
	l.stamped.t = &host.order
	if l.stamped.seek(text(key), forwards) && l.stamped.key() == text(key) {
		return l.stamped.item()
	}
	return host.items.find(l.s.keyHash(key), text(key)) // it may have a stamp alone
}

// index makes the index by hash of a collection that has all its items. It has its final size at
// once, which the count in a snapshot cannot be trusted for.
func (l *loader) index(c *collection) {
	if c.host != nil {
		return
	}
	s, at := l.s, cursor{t: &c.order}
	c.items = newIndex(&s.slab, c.live)
	var room [loadBatch]uint64
	for in := at.seek("", forwards); in; {
		batch := room[:0]
		for ; in && len(batch) < loadBatch; in = at.move(forwards) {
			batch = append(batch, entryOf(s.keyHash(raw(at.key())), at.item()))
		}
		c.items.addAll(batch)
	}
}

// addAll adds entries. It first reads their buckets, so that the cache misses overlap, as in Warm.
// The result has no meaning.
//
//go:noinline
func (x *index) addAll(entries []uint64) (warmth byte) {
	for _, entry := range entries {
		warmth += byte(x.home(entry)[0])
	}
	for _, entry := range entries {
		x.add(entry, itemOf(entry))
	}
	return warmth
}

// end is called once, after errors too.
func (l *loader) end() { l.s.slab.loading = false }
