package state

// loader fills a new Space with items in ascending order of their keys, without a journal. The
// Space is complete when end has returned.
type loader struct {
	s     *Space
	batch []laid
}

// laid is an item that is not in the index yet.
type laid struct {
	place
	hash uint64 // of its key
}

const loadBatch = 256

func newLoader(s *Space) *loader {
	s.slab.loading = true
	return &loader{s: s, batch: make([]laid, 0, loadBatch)}
}

// add appends an item to its collection, and returns its key.
func (l *loader) add(c *collection, key, val []byte) string {
	s := l.s
	at := s.lay(key)
	p, it := place{c, at}, s.item(at)
	it.flags = ordered
	s.assign(p, it, s.slab.put(val))
	c.order.load(at)
	if l.batch = append(l.batch, laid{p, s.keyHash(key)}); len(l.batch) == loadBatch {
		l.enter()
	}
	return s.key(at)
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
