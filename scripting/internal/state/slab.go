package state

import (
	"math/bits"
	"unsafe"
)

// cell is the address of bytes in a slab and their length: number of the block, granule within it,
// length. Zero is no cell.
type cell uint64

const (
	lengthBits  = 23 // value.MaxLargeSize, and its hash
	granuleBits = 13
	granule     = 8 // bytes; cells begin at multiples of it

	firstBlock = 4 << 10                // bytes of a size's first block; later ones are twice that
	fullBlock  = granule << granuleBits // up to this
	classes    = 145                    // sizes that classOf makes, from 1

	// maxShared is the size beyond which a cell has a block of its own. The runtime gives such a
	// block its own pages. Smaller ones would leave gaps in its heap that nothing can close.
	maxShared = 32 << 10
)

func (c cell) len() int           { return int(c & (1<<lengthBits - 1)) }
func (c cell) withLen(n int) cell { return c&^(1<<lengthBits-1) | cell(n) }
func (c cell) granule() uint32    { return uint32(c>>lengthBits) & (1<<granuleBits - 1) }
func (c cell) block() int         { return int(c >> (lengthBits + granuleBits)) }

// slab allocates memory in blocks without pointers, which the garbage collector does not scan.
// Cells are freed explicitly, once they are unused. The collector reclaims empty blocks.
//
// Invariants: 1. a block is in one of the two lists of its class when it has room; 2. used counts
// the cells that were allocated and not freed; 3. a block that becomes empty is kept only if it is
// the only open one of its class.
type slab struct {
	blocks []block
	gone   []int32         // numbers of reclaimed blocks
	spent  int             // numbers in use without a block: see Space.Spend
	open   [classes]int32  // the first of the blocks with room, by number from 1; zero: none
	sparse [classes]int32  // likewise, of those that are being emptied; see markSparse
	made   [classes]uint32 // blocks in use

	held, inUse int64 // bytes of the blocks, and of the cells that are allocated
	freed       int64 // bytes of all cells that were ever freed in shared blocks

	loading bool // new blocks will be filled at once
}

type block struct {
	base       unsafe.Pointer // nil: it was reclaimed
	size       uint32         // cell size in granules; zero: the block is one cell
	class      uint16
	isSparse   bool // it is in slab.sparse
	used       uint32
	end, fresh uint32 // size in granules, and the first granule never used
	free       uint32 // a free cell, by granule from 1, whose first bytes name the next; zero: none
	next, prev int32  // links of the list
}

// classOf returns the class for n granules, and the size of its cells in granules: n up to 32, then
// at most a sixteenth more.
func classOf(n uint32) (class, size uint32) {
	if n <= 32 {
		return n, n
	}
	shift := uint32(bits.Len32(n-1)) - 5
	sixteenths := (n-1)>>shift + 1
	return 32 + 16*(shift-1) + sixteenths - 16, sixteenths << shift
}

func granules(bytes int) uint32 { return uint32(bytes+granule-1) / granule }

// at returns the address of a cell.
func (s *slab) at(c cell) unsafe.Pointer {
	return unsafe.Add(s.blocks[c.block()].base, c.granule()*granule)
}

// text returns the bytes of a cell as a string, which is valid until the cell is freed.
func (s *slab) text(c cell) string {
	if c == 0 {
		return ""
	}
	return unsafe.String((*byte)(s.at(c)), c.len())
}

// alloc returns a new cell of n bytes, at least 1. Its content is arbitrary.
func (s *slab) alloc(n int) cell {
	if n > maxShared {
		s.inUse += int64(granules(n)) * granule
		return cell(s.add(block{used: 1, end: granules(n)}, n))<<(lengthBits+granuleBits) | cell(n)
	}
	class, size := classOf(granules(n))
	if s.open[class] == 0 {
		s.provide(class, size)
	}
	i := s.open[class] - 1
	b := &s.blocks[i]
	at := b.fresh
	if b.free == 0 {
		b.fresh += size
	} else {
		at = b.free - 1
		b.free = *(*uint32)(unsafe.Add(b.base, at*granule))
	}
	b.used++
	s.inUse += int64(size) * granule
	if b.full() {
		s.unlink(i)
	}
	return cell(i)<<(lengthBits+granuleBits) | cell(at)<<lengthBits | cell(n)
}

// provide opens a block for a class that has none. It prefers a sparse block to a new one, so that
// compaction never raises the memory in use.
func (s *slab) provide(class, size uint32) {
	if i := s.sparse[class]; i != 0 {
		s.relink(i-1, false)
	} else {
		s.addShared(class, size, firstBlock<<min(s.made[class], 4))
	}
}

// addShared opens a block of about so many bytes, at most fullBlock. The last of its cells may end
// beyond them, if cells are large.
func (s *slab) addShared(class, size uint32, bytes int) {
	if each := int(size) * granule; each > firstBlock {
		bytes = (bytes + each - 1) / each * each
	}
	s.made[class]++
	s.link(int32(s.add(block{size: size, class: uint16(class), end: uint32(bytes / granule)}, bytes)))
}

// free frees a cell.
func (s *slab) free(c cell) {
	i := int32(c.block())
	b := &s.blocks[i]
	if b.size == 0 {
		s.inUse -= int64(b.end) * granule
		s.drop(i)
		return
	}
	s.inUse, s.freed = s.inUse-int64(b.size)*granule, s.freed+int64(b.size)*granule
	if b.full() {
		s.link(i)
	}
	*(*uint32)(s.at(c)) = b.free
	b.free = c.granule() + 1
	if b.used--; b.used == 0 && (b.next != 0 || b.prev != 0 || b.isSparse) {
		s.dropShared(i)
	}
}

func (s *slab) dropShared(i int32) {
	s.unlink(i)
	s.made[s.blocks[i].class]--
	s.drop(i)
}

func (b *block) full() bool { return b.free == 0 && b.fresh+b.size > b.end }

// add allocates a block of so many bytes.
func (s *slab) add(b block, bytes int) int {
	memory := make([]byte, bytes)
	s.held += int64(b.end) * granule
	if s.loading && bytes >= fullBlock {
		populate(memory)
	}
	b.base = unsafe.Pointer(unsafe.SliceData(memory))
	if n := len(s.gone); n > 0 {
		i := s.gone[n-1]
		s.gone = s.gone[:n-1]
		s.blocks[i] = b
		return int(i)
	}
	if len(s.blocks) == 0 {
		s.blocks = append(s.blocks, block{}) // so that no cell is zero
	}
	if s.left() <= 0 {
		panic("state: more blocks than an index can tell apart") // the writer checks Full before
	}
	s.blocks = append(s.blocks, b)
	return len(s.blocks) - 1
}

// left returns the number of blocks that can still be added.
func (s *slab) left() int { return maxBlocks - len(s.blocks) + len(s.gone) - s.spent }

func (s *slab) drop(i int32) {
	s.held -= int64(s.blocks[i].end) * granule
	s.blocks[i] = block{}
	s.gone = append(s.gone, i)
}

// list returns the head of the list for a block.
func (s *slab) list(b *block) *int32 {
	if b.isSparse {
		return &s.sparse[b.class]
	}
	return &s.open[b.class]
}

// relink moves a block that has room to the front of one of the lists of its class.
func (s *slab) relink(i int32, isSparse bool) {
	s.unlink(i)
	s.blocks[i].isSparse = isSparse
	s.link(i)
}

// link puts a block at the front of its list.
func (s *slab) link(i int32) {
	b := &s.blocks[i]
	b.next = *s.list(b)
	if b.next != 0 {
		s.blocks[b.next-1].prev = i + 1
	}
	*s.list(b) = i + 1
}

func (s *slab) unlink(i int32) {
	b := &s.blocks[i]
	if b.prev != 0 {
		s.blocks[b.prev-1].next = b.next
	} else {
		*s.list(b) = b.next
	}
	if b.next != 0 {
		s.blocks[b.next-1].prev = b.prev
	}
	b.next, b.prev = 0, 0
}
