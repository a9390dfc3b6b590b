package state

import "slices"

// Order is one of the orders of the items of a collection.
type Order struct {
	Number int    // the collection's number
	By     string // an order made by Reorder; empty: by key, which a column does not have
}

// root is the root of the tree of an order.
type root struct {
	of   Order
	node *node
}

// tree returns the tree of an order for the view. A View of uncommitted writes that were rolled
// back later must not be asked for ranks: the values by which its indexes were sorted are gone.
func (v *View) tree(o Order) tree {
	v.record(o.Number)
	t := v.s.newTree(o.By, v.epoch)
	switch c := v.all[o.Number]; {
	case o.By == "" && v.roots != nil:
		t.root = v.roots[o.Number]
	case o.By == "":
		t.root = c.order.root
	case v.roots != nil:
		if i := slices.IndexFunc(v.others, func(r root) bool { return r.of == o }); i >= 0 {
			t.root = v.others[i].node
		}
	default:
		i := slices.IndexFunc(c.orders, func(other *collection) bool { return other.by == o.By })
		t.root = c.orders[i].order.root
	}
	return t
}

// Count returns the number of items in an order.
func (v *View) Count(o Order) int {
	t := v.tree(o)
	return t.count()
}

// Place returns the number of items before a key, and whether an item has that key. In an order
// made by Reorder, the key is a result of RankOf. Place and Slice take logarithmic time.
func (v *View) Place(o Order, key string) (rank int, found bool) {
	v.lock()
	defer v.unlock()
	t := v.tree(o)
	return t.rank(key)
}

// Slice appends to dst up to n pairs from a rank on, or backwards from there.
func (v *View) Slice(dst []Pair, o Order, rank, n int, back bool) []Pair {
	v.lock()
	defer v.unlock()
	t, way := v.tree(o), forwards
	if back {
		way = backwards
	}
	c := cursor{t: &t}
	for in := c.goTo(rank); in && n > 0; {
		var room [2 * MaxWarm]cell
		rows := room[:0]
		for ; in && n > 0 && len(rows) < len(room); in, n = c.move(way), n-1 {
			rows = append(rows, c.item())
		}
		for i := 0; t.entries && i < len(rows); i++ {
			rows[i] = v.s.rowOf(rows[i])
		}
		v.s.warmRows(rows)
		for _, at := range rows {
			dst = append(dst, Pair{v.s.key(at), v.s.shown(v.all[o.Number], at, v.epoch)})
		}
	}
	return dst
}

// Least returns the least number in the order ByValue of a collection of numbers, if it has one. It
// allocates nothing.
func (v *View) Least(number int) (n float64, ok bool) {
	v.lock()
	defer v.unlock()
	t := v.tree(Order{number, ByValue})
	if t.root == nil {
		return 0, false
	}
	return numberOf(v.s.entryKey(t.root.slots[0].cell())), true
}

// rank returns the number of items with smaller keys, and whether an item has this key.
func (t *tree) rank(key string) (rank int, found bool) {
	n := t.root
	if n == nil {
		return 0, false
	}
	for n.isBranch() {
		b, i := n.branch(), t.kidFor(n, key)
		rank += sum(b.sizes[:i])
		n = b.kids[i]
	}
	i, found := t.find(n, key)
	return rank + i, found
}

// goTo moves to the item with so many before it, and reports whether there is one.
func (c *cursor) goTo(rank int) bool {
	c.depth = 0
	n := c.t.root
	if rank < 0 || rank >= c.t.count() {
		return false
	}
	for n.isBranch() {
		b, i := n.branch(), 0
		for ; rank >= b.sizes[i]; i++ {
			rank -= b.sizes[i]
		}
		c.push(n, i)
		n = b.kids[i]
	}
	c.push(n, rank)
	return true
}
