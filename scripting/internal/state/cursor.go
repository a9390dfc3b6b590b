package state

import "strings"

// cursor is a position in a tree, at an item or at none. The tree must not change meanwhile.
type cursor struct {
	t     *tree
	path  [maxDepth]step // from the root to a leaf
	depth int            // zero: the cursor is at no item
}

type step struct {
	n *node
	i int
}

// The directions of a cursor.
const (
	forwards  = 1
	backwards = -1
)

func (c *cursor) item() cell { s := &c.path[c.depth-1]; return s.n.slots[s.i].cell() }

// key returns the key of the item, in a tree by key.
func (c *cursor) key() string { return c.t.space.key(c.item()) }

// begins reports whether the key by which the tree sorts the item begins with a prefix.
func (c *cursor) begins(prefix string) bool {
	var room [rankRoom]byte
	s := &c.path[c.depth-1]
	return s.n.mayBegin(s.i, prefix) && strings.HasPrefix(c.t.key(&room, c.item()), prefix)
}

func (c *cursor) push(n *node, i int) {
	c.path[c.depth] = step{n, i}
	c.depth++
}

// seek moves to the item of a key or, if there is none, to the next one in this direction, and
// reports whether there is one.
func (c *cursor) seek(key string, way int) bool {
	c.depth = 0
	n := c.t.root
	if n == nil {
		return false
	}
	for ; n.isBranch(); n = n.branch().kids[c.path[c.depth-1].i] {
		c.push(n, c.t.kidFor(n, key))
	}
	i, found := c.t.find(n, key)
	if !found && way == backwards {
		i--
	}
	c.push(n, i)
	if i < 0 || i == n.len() {
		return c.move(way)
	}
	return true
}

// move moves to the next item, and reports whether there is one.
func (c *cursor) move(way int) bool {
	for ; c.depth > 0; c.depth-- {
		s := &c.path[c.depth-1]
		if s.i += way; 0 <= s.i && s.i < s.n.len() {
			c.descend(way)
			return true
		}
	}
	return false
}

// descend moves down to the first item in this direction.
func (c *cursor) descend(way int) {
	for s := &c.path[c.depth-1]; s.n.isBranch(); s = &c.path[c.depth-1] {
		n, i := s.n.branch().kids[s.i], 0
		if way == backwards {
			i = n.len() - 1
		}
		c.push(n, i)
	}
}
