package state

// The order ByHash has no items of its own. The rank of a row follows from its key, so the tree of
// that order has the items of the collection itself, as the tree by key has, and computes a rank
// when its hints do not decide. A new row then costs the order one slot in a tree, without an
// entry.

// rankRoom is the length up to which a key in an order is built on the stack.
const rankRoom = 128

// key returns the key by which the tree sorts an item. It may use the memory of room.
func (t *tree) key(room *[rankRoom]byte, at cell) string {
	if t.hashed {
		return text(hashRank(room[:0], t.space.key(at)))
	}
	return t.keyIn(at)
}

// moveHashed adds an item to an order ByHash, or removes it.
func (s *Space) moveHashed(o *collection, at cell, had, has bool) {
	if had != has {
		s.journal.push(change{itemRef: itemRef{o, at}, enters: has})
		o.order.include(at, has)
	}
}

// include adds an item or an entry to a tree of any kind, or removes it.
func (t *tree) include(at cell, is bool) {
	var room [rankRoom]byte
	if key := t.key(&room, at); is {
		t.raise(t.insert(t.grow(), key, at, true))
	} else {
		t.delete(key)
	}
}
