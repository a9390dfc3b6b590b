package state

// These functions show the layout of a Space to the tests that run a machine.

// IsLocated reports whether a write finds the item of q without the index by hash.
func IsLocated(s *Space, q Sought) bool {
	q.hash = ^q.hash
	return s.locate(s.collections[q.Number], &q) != 0
}

// PairsInTails returns the number of pairs that have no item.
func PairsInTails(s *Space) (n int) {
	for _, c := range s.collections {
		if c.tail != nil {
			n += c.live - c.order.count()
		}
	}
	return n
}

// SpoilTallies adds a byte to the tally of each leaf of a collection, and returns their number.
func SpoilTallies(s *Space, number int) (leaves int64) {
	s.collections[number].order.root.visit(func(n *node) {
		if !n.isBranch() {
			n.tally.bytes++
			leaves++
		}
	})
	return leaves
}

// Layout describes a tree.
type Layout struct {
	By             string
	Slots, Entries int
	Ties           int // slots that their hints do not tell from another one
}

// LayoutsOf describes the tree by key of a collection, and those of its orders.
func LayoutsOf(s *Space, number int) (all []Layout) {
	c := s.collections[number]
	for _, o := range append([]*collection{c}, c.orders...) {
		l := Layout{By: o.by}
		o.order.root.visit(func(n *node) {
			for _, slot := range n.items() {
				l.Slots++
				if isEntry(slot.cell()) {
					l.Entries++
				}
				if lo, hi := n.narrow(o.order.key(new([rankRoom]byte), slot.cell())); hi-lo > 1 {
					l.Ties++
				}
			}
		})
		all = append(all, l)
	}
	return all
}

func (n *node) visit(f func(*node)) {
	f(n)
	if n.isBranch() {
		for _, kid := range n.branch().kids[:n.n] {
			kid.visit(f)
		}
	}
}
