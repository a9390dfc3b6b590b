package state

// The order ByHash has no items of its own. The rank of a row follows from its key, so the tree of
// that order has the items of the collection itself, as the tree by key has, and computes a rank
// when its hints do not decide. A new row then costs the order one slot in a tree, without an
// entry.

// moveHashed adds an item to an order ByHash, or removes it.
func (s *Space) moveHashed(o *collection, at cell, had, has bool) {
	if had != has {
		s.journal.push(change{itemRef: itemRef{o, at}, enters: has})
		o.order.include(at, has)
	}
}

// include adds an item or an entry to a tree of any kind, or removes it.
func (t *tree) include(at cell, is bool) {
	if is {
		t.set(at)
		return
	}
	var room [rankRoom]byte
	t.delete(t.key(&room, at), at)
}
