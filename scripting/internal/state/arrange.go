package state

import (
	"errors"
	"slices"
)

// ErrCrowded is returned by Arrange for more than MaxCollections.
var ErrCrowded = errors.New("state: too many collections")

// Arrange renumbers the collections for another version of a script. The collections of these names
// come first, in this order; missing ones are created. The other collections that are not empty
// follow in their former order, and empty ones are dropped. The names must differ.
//
// Arrange does not change items, and is not journalled: undo reverts it, and Rollback does not.
// Views remain valid, except for a Live.
func (s *Space) Arrange(names []string) (undo func(), err error) {
	was := s.collections
	now := make([]*collection, 0, len(names))
	for _, name := range names {
		if i := slices.IndexFunc(was, hasName(name)); i >= 0 {
			now = append(now, was[i])
			continue
		}
		c := s.newCollection(name)
		c.findHost(now)
		now = append(now, c)
	}
	for _, c := range was {
		if c.live > 0 && !slices.Contains(now, c) {
			now = append(now, c)
		}
	}
	if len(now) > MaxCollections {
		return nil, ErrCrowded
	}
	change := order(now) - order(was)
	s.collections, s.digest = now, s.digest+change
	return func() { s.collections, s.digest = was, s.digest-change }, nil
}

// order is the contribution of the names and numbers of collections to the digest.
func order(all []*collection) (sum uint64) {
	for i, c := range all {
		sum += scramble(c.seed + uint64(i+1))
	}
	return sum
}

// Copy returns a new Space with the contents of the view.
func (v *View) Copy() *Space {
	s := New(nil)
	l := newLoader(s)
	defer l.end()
	var page []Pair
	for i, c := range v.all {
		in := s.add(c.name)
		for lo := ""; ; lo = page[len(page)-1].Key + "\x00" {
			if page = v.Page(page[:0], i, lo, "", pageSize); len(page) == 0 {
				break
			}
			for _, p := range page {
				l.add(in, raw(p.Key), raw(p.Val))
			}
		}
		l.index(in)
	}
	return s
}

// Sizes returns the number of items of each collection, by name.
func (v *View) Sizes() map[string]int {
	sizes := make(map[string]int, len(v.all))
	for i, c := range v.all {
		sizes[c.name] = v.Len(i)
	}
	return sizes
}
