package state

import "slices"

// rowBytes is what an item counts beyond its key and value: about the memory of its head and of its
// places in the index and the tree. It decides which commands fail, so it must never change.
const rowBytes = 96

// Size returns the size of the items in bytes, with their items in the orders that by lists for the
// number of each collection, as for Reorder. Equal contents have equal sizes, so it leaves out what
// depends on the layout in memory or on views: columns and their orders, and past versions. The
// Space must have no pairs of Append.
func (s *Space) Size(by [][]string) (bytes int64) {
	for i, c := range s.collections {
		if c.hasStamps {
			continue
		}
		bytes += c.bytes
		if len(c.orders) > 0 && i < len(by) {
			bytes += c.orderBytes(by[i])
		}
	}
	return bytes
}

// SizeWith is Size for one collection, and those of its orders that by lists.
func (s *Space) SizeWith(number int, by []string) int64 {
	c := s.collections[number]
	return c.bytes + c.orderBytes(by)
}

// orderBytes returns the size of those orders that by lists. Most commands ask several times, so it
// compares no names for an empty order.
func (c *collection) orderBytes(by []string) (bytes int64) {
	for _, o := range c.orders {
		if o.bytes != 0 && slices.Contains(by, o.by) {
			bytes += o.bytes
		}
	}
	return bytes
}

// SizeOf is Size for the items of one collection.
func (s *Space) SizeOf(number int) int64 { return s.collections[number].bytes }
