package state

import "iter"

// A block is freed only when all its cells are. So compaction marks blocks as sparse, which takes
// them out of use, and moves their cells to the free cells of the other blocks of their class.

// stock describes the blocks with room of one class. Sizes are in granules.
type stock struct {
	size       uint32 // of a cell
	used, free int64  // of their cells
	isAll      bool   // no block of the class is full
}

// withRoom returns the numbers of the blocks of a class that have room. The caller may relink or
// drop the current one, if it is open.
func (s *slab) withRoom(class int) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for _, next := range [...]int32{s.open[class], s.sparse[class]} {
			for next != 0 {
				i := next - 1
				next = s.blocks[i].next
				if !yield(i) {
					return
				}
			}
		}
	}
}

// capacity returns the granules of all cells of a shared block.
func (b *block) capacity() int64 { return int64(b.end - b.end%b.size) }

func (s *slab) stockOf(class int) (k stock) {
	blocks := uint32(0)
	for i := range s.withRoom(class) {
		b := &s.blocks[i]
		used := int64(b.used * b.size)
		k.size, k.used, k.free, blocks = b.size, k.used+used, k.free+b.capacity()-used, blocks+1
	}
	k.isAll = blocks == s.made[class]
	return k
}

// smallBlock returns the bytes of one new block that is better for the whole class, or zero.
func (k stock) smallBlock() int {
	bytes := max(2*k.used*granule, firstBlock)
	if !k.isAll || bytes > fullBlock/2 || k.free*granule < 2*(bytes+int64(k.size)*granule) {
		return 0
	}
	return int(bytes)
}

// spare returns about the bytes that compaction can free.
func (s *slab) spare() (bytes int64) {
	for class := range classes {
		k := s.stockOf(class)
		stays := int64(fullBlock)
		if small := k.smallBlock(); small > 0 {
			stays = int64(small)
		}
		bytes += max((k.free-int64(k.size))*granule-stays, 0)
	}
	return bytes
}

// markSparse marks the blocks that are to be emptied: the emptiest of each class, as long as the
// others have room for their cells. The fullest of them come first in the list, for provide.
func (s *slab) markSparse() {
	const levels = 8
	for class := range classes {
		for s.sparse[class] != 0 {
			s.relink(s.sparse[class]-1, false)
		}
		k := s.stockOf(class)
		small := k.smallBlock()
		for level := range int64(levels + 1) {
			for i := range s.withRoom(class) {
				b := &s.blocks[i]
				if b.isSparse {
					break
				}
				if int64(b.used*b.size)*levels > level*b.capacity() || small == 0 && k.free < b.capacity() {
					continue
				}
				k.free -= b.capacity()
				if b.used == 0 {
					s.dropShared(i)
				} else {
					s.relink(i, true)
				}
			}
		}
		if small > 0 && k.used > 0 {
			s.addShared(uint32(class), k.size, small)
		}
	}
}

// isSparse reports whether a cell, which may be zero, is in a sparse block.
func (s *slab) isSparse(c cell) bool { return s.blocks[c.block()].isSparse }

// sizeOf returns the bytes that a cell takes in a shared block.
func (s *slab) sizeOf(c cell) int { return int(s.blocks[c.block()].size) * granule }

// copyOf returns a new cell with the bytes of one in a shared block.
func (s *slab) copyOf(c cell) cell {
	size := s.sizeOf(c)
	to := s.alloc(size)
	copy(raw(s.text(to)), s.text(c.withLen(size)))
	return to.withLen(c.len())
}
