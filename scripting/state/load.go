package state

// loader fills a new Space with items in ascending order of their keys, without a journal. The
// Space is complete when end has returned.
type loader struct {
	s       *Space
	batch   []laid
	stamped cursor // at the item that got the last stamp
}

// laid is an item that is not in the index yet.
type laid struct {
	itemRef
	hash uint64 // the hash of its key
}

const loadBatch = 256

func newLoader(s *Space) *loader {
	s.slab.loading = true
	return &loader{s: s, batch: make([]laid, 0, loadBatch)}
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
	if l.batch = append(l.batch, laid{p, s.keyHash(key)}); len(l.batch) == loadBatch {
		l.enter()
	}
	return s.key(at)
}

// stamp is add for a column. The value is an integer.
func (l *loader) stamp(c *collection, key, val []byte) string {
	if len(l.batch) > 0 {
		l.enter()
	}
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

// end enters the remaining items. It is called once, after errors too.
func (l *loader) end() {
	l.enter()
	l.s.slab.loading = false
}

// enter adds items to the index. It first reads their buckets, so that the cache misses overlap, as
// in Warm. The result has no meaning.
//
//go:noinline
func (l *loader) enter() (warmth byte) {
	for i := range l.batch {
		warmth += byte(l.batch[i].in.items.home(l.batch[i].hash)[0])
	}
	for i := range l.batch {
		l.batch[i].in.items.add(l.batch[i].hash, l.batch[i].at)
	}
	l.batch = l.batch[:0]
	return warmth
}
