// Package state stores the replicated state of a machine: ordered maps from keys to encoded values,
// in a Space with views, rollbacks, a digest and snapshots.
//
// A Space has one writer goroutine. Readers in other goroutines use Views. A View is made in
// constant time and shows the Space as it was then. Every item has the epoch of its last write.
// Making a View ends an epoch, and later writes keep the older value while a View needs it. Without
// Views, nothing is copied and no lock is taken.
//
//	collection ─ items   an index by the hash of the key, for speed
//	           ├ order   a B-tree of those that have a value, by key, for ranges
//	           ├ gone    a B-tree of those that only views show yet
//	           ├ tail    pairs without items, of a history; see Append
//	           └ orders  B-trees that sort the items in other ways; see Reorder
//	item       ─ key, val, epoch ─> past: val, epoch ─> …   newest first, only what Views need
//
// When a row expires and which entry wrote it last is stored in its item; see ExpiresColumn.
//
// Items, keys, values and past versions are in cells of a slab, which the garbage collector does
// not scan. Commit frees their memory. Until then, Rollback may need it, and the command may use
// the strings that it has read. Between commits, Memory.Compact moves rows to close gaps.
//
// Cut deletes many rows at once, and keeps next to nothing for each.
//
// Writes are journalled until Commit, for Rollback. Keys are made by StringKey and IntegerKey, and
// sort by their bytes. Values are encoded by package value. The package does not know Lua; package
// scripting defines what scripts see.
package state

import (
	"errors"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

// Space is a list of collections. The package comment says which goroutines may call what.
type Space struct {
	Cuts Cutter // of this Space

	collections []*collection
	slab
	journal  stack[change]
	dead     []cell // cells of rolled back writes, to be freed by Commit
	dying    stack[itemRef]
	dropped  []*collection // orders whose entries and faults Commit has yet to free
	cuts     []cut         // those with items to free, oldest first
	detached int           // the number of these items
	digest   uint64        // sum of the hashes of all collections and items
	epoch    uint64        // the epoch of new writes; no view has this number yet
	random   maphash.Seed
	spread   uint64 // the bits of a key's hash that are used; tests use few

	mu    sync.RWMutex // held by readers, and by the writer while there are views
	views []uint64     // epochs of views, ascending, possibly repeated
	count atomic.Int32 // len(views); the writer takes no lock while it is zero
	aged  int64        // see Memory.Past; used only by the writer
	stale queue        // items with a past, and retired entries, by epoch; used only by the writer

	compaction compaction // used only by the writer

	moves  uint64  // number of items added, removed and moved
	latest itemRef // the row that the writer last found or added; see recall

	hook hook // see OnCommit

	isDiscarded bool // see Memory.Discard; guarded by mu
}

type collection struct {
	name  string
	seed  uint64
	items index
	order tree
	gone  tree
	tail  *tail  // nil: Append was never called
	live  int    // items with a value, and pairs of the tail
	sum   uint64 // the sum of the hashes of the items
	bytes int64  // the keys and values of the items, with rowBytes for each; see Size

	detached int    // items that Cut has deleted, and that are not freed yet
	lastCut  uint64 // the epoch of the newest cut

	hasStamps bool // its name is that of a column, whether or not it has a host

	log writeLog // of it and its columns

	orders []*collection // each has only a tree, of items or of entries that stand for them

	// Only for a column, which has no items of its own.
	host *collection
	slot int // the index in stamps

	// Only for a collection that is an order. It is not part of the digest.
	by     string
	sorted string      // the items with smaller keys are in the order; see Sort
	faults *collection // for an order by ByFields; see Fault
	isEach bool        // it is by ByEach

	hasItems bool    // its tree may have items beside entries; see needsEntry
	arrival  []byte  // the key of the item that is between depart and arrive
	remains  []piece // of its tree, once it is dropped; see freeDropped
}

// itemRef is an item and its collection.
type itemRef struct {
	in *collection
	at cell
}

// change is the state of an item before a write. In an order it has only itemRef and enters. With
// a place in Space.dying it takes 64 bytes, which is what scripts are charged for a write.
type change struct {
	itemRef // with the column, if that was written
	val     cell
	was     uint64 // in a column, the stamp; for a cut, its index in Space.cuts
	epoch   uint64
	kept    bool // that version is kept as the newest past one
	frees   bool // Commit frees val
	enters  bool // the item was added to the order, not removed
	cuts    bool // it stands for a cut, and has no item
}

// row returns the item of a change with the collection that holds it.
func (ch *change) row() itemRef { return itemRef{ch.in.holder(), ch.at} }

// leftToPast returns the length of the replaced value if only past versions have it now, else zero.
func (ch *change) leftToPast() int64 {
	if ch.frees {
		return 0
	}
	return int64(ch.val.len())
}

// New returns a Space with empty collections of these names.
func New(names []string) *Space {
	s := &Space{epoch: 1, random: maphash.MakeSeed(), spread: ^uint64(0)}
	s.Cuts = Cutter{s}
	for _, name := range names {
		s.add(name)
	}
	return s
}

// add adds an empty collection.
func (s *Space) add(name string) *collection {
	c := s.newCollection(name)
	c.findHost(s.collections)
	s.collections = append(s.collections, c)
	s.digest += scramble(c.seed + uint64(len(s.collections)))
	return c
}

func (s *Space) newCollection(name string) *collection {
	c := &collection{
		name: name, seed: hash(0, name, ""), items: newIndex(&s.slab, 0),
		order: tree{space: s, kept: true, age: 1}, gone: tree{space: s},
		hasStamps: strings.HasSuffix(name, ExpiresColumn) || strings.HasSuffix(name, ChangedColumn),
	}
	c.order.of = c
	return c
}

func (s *Space) keyHash(key []byte) uint64 { return maphash.Bytes(s.random, key) & s.spread }

// insert adds a blank item for a key with this hash.
func (s *Space) insert(c *collection, hash uint64, key []byte) cell {
	s.moves++
	if c.detached > 0 {
		s.Cuts.evict(c, hash, text(key))
	}
	at := s.lay(key)
	c.items.add(hash, at)
	if c.by == "" {
		s.latest = itemRef{c, at}
	}
	return at
}

// lay allocates a blank item, which is not in the index yet.
func (s *Space) lay(key []byte) cell {
	at := s.slab.alloc(keyOffset + len(key)).withLen(0) // as itemOf makes it
	head := s.slab.at(at)
	*(*item)(head) = item{length: uint16(len(key))}
	(*item)(head).setEpoch(s.epoch)
	copy(unsafe.Slice((*byte)(unsafe.Add(head, keyOffset)), len(key)), key)
	return at
}

// remove removes a blank item.
func (s *Space) remove(p itemRef) {
	s.moves++
	s.latest = itemRef{}
	if s.item(p.at).flags&evicted == 0 {
		p.in.items.remove(s.keyHash(raw(s.key(p.at))), p.at)
	}
	s.slab.free(p.at)
}

// raw converts a string to read-only bytes without a copy, and text converts bytes to a string.
func raw(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Set writes a value. Key and value are copied; an empty value deletes.
func (s *Space) Set(number int, key, val []byte) {
	q := Sought{Number: number, Key: key}
	if s.isLatest(s.collections[number].holder(), key) {
		q.at, q.moves = s.latest.at, s.moves // so locate needs no hash
	} else {
		q.hash = s.keyHash(key)
	}
	s.SetSought(&q, val)
}

// SetSought is Set for a key that was passed to Warm.
func (s *Space) SetSought(q *Sought, val []byte) {
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.set(q, val)
}

func (s *Space) set(q *Sought, val []byte) {
	s.noteWrite(q, val)
	if c := s.collections[q.Number]; c.host != nil {
		s.setColumn(c, q, val)
	} else {
		s.setIn(c, q, val)
	}
}

// setIn writes to a collection that is not a column, and returns the item, if there is one.
func (s *Space) setIn(c *collection, q *Sought, val []byte) cell {
	at := s.locate(c, q)
	if len(val) == 0 && (at == 0 || s.item(at).val == 0) {
		s.noteMiss(c, q.Key)
		return at
	}
	if at == 0 {
		at = s.insert(c, q.hash, q.Key)
	}
	p, it := itemRef{c, at}, s.item(at)
	for _, o := range c.orders {
		if s.key(at) < o.sorted {
			s.depart(o, at, s.slab.text(it.val), text(val))
		}
	}
	ch := s.journal.push(change{itemRef: p, val: it.val, epoch: it.epoch()})
	s.keepPast(ch, it)
	ch.frees = it.val != 0 && !s.sharesValue(it)
	s.aged += ch.leftToPast()
	it.setEpoch(s.epoch)
	s.assign(p, it, val)
	s.settle(p, it)
	for _, o := range c.orders {
		s.arrive(o, at)
	}
	return at
}

// assign gives an item a copy of a value.
func (s *Space) assign(p itemRef, it *item, val []byte) {
	to, h := cell(0), uint64(0)
	if len(val) > 0 {
		to, h = s.store(p, s.slab.alloc(it.cellBytes(len(val))), val)
	}
	s.become(p.in, it, to, h-s.hashOf(p, it.val))
}

// become changes the value of an item, updates the counts, and adds change to the digests.
func (s *Space) become(c *collection, it *item, val cell, change uint64) {
	if it.flags&tallied != 0 {
		it.flags &^= tallied
		if val != 0 && c.order.age != 0 { // a deletion voids only one tally
			c.order.age++
		}
	}
	c.sum += change
	s.digest += change
	c.bytes += int64(val.len() - it.val.len())
	if it.val != 0 {
		c.live, c.bytes = c.live-1, c.bytes-rowBytes-int64(it.length)
	}
	if val != 0 {
		c.live, c.bytes = c.live+1, c.bytes+rowBytes+int64(it.length)
	}
	it.val = val
}

// settle moves an item to the tree for its state. Commit removes a blank one.
func (s *Space) settle(p itemRef, it *item) {
	was, now := it.flags&(ordered|faded), flags(0)
	switch {
	case it.val != 0:
		now = ordered
	case !it.blank():
		now = faded
	}
	if was != now {
		if tree := p.in.tree(was); tree != nil {
			tree.delete(s.key(p.at), p.at)
		}
		if tree := p.in.tree(now); tree != nil {
			tree.setAs(p.at, s.key(p.at))
		}
		it.flags ^= was | now
	}
	if now == 0 && it.flags&dying == 0 {
		it.flags |= dying
		s.dying.push(p)
	}
}

// tree returns the tree of items with this flag, or nil.
func (c *collection) tree(f flags) *tree {
	switch f {
	case ordered:
		return &c.order
	case faded:
		return &c.gone
	}
	return nil
}

// Mark returns the position in the journal, for Rollback.
func (s *Space) Mark() int { return s.journal.len() }

// Rollback undoes every write since mark.
func (s *Space) Rollback(mark int) {
	if s.journal.len() == mark {
		return
	}
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	for i := s.journal.len() - 1; i >= mark; i-- {
		s.undo(s.journal.at(i))
	}
	s.journal.truncate(mark)
}

func (s *Space) undo(ch *change) {
	if ch.cuts {
		s.Cuts.undoCut()
		return
	}
	if ch.in.order.hashed {
		ch.in.order.include(ch.at, !ch.enters)
		return
	}
	if ch.in.order.entries {
		s.undoEntry(ch)
		return
	}
	it := s.item(ch.at)
	if ch.in.host != nil {
		s.restamp(ch.in, ch.at, stamp(ch.was))
	} else {
		if it.val != 0 {
			s.dead = append(s.dead, it.val)
		}
		s.aged -= ch.leftToPast()
		s.become(ch.in, it, ch.val, s.hashOf(ch.itemRef, ch.val)-s.hashOf(ch.itemRef, it.val))
	}
	if ch.kept {
		s.forgetPast(it)
	}
	it.setEpoch(ch.epoch)
	s.settle(ch.row(), it)
}

// Commit makes all writes since the last Commit final, and frees the memory that is no longer
// needed.
func (s *Space) Commit() {
	s.callHook()
	if s.settled() {
		return
	}
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.commit(0)
}

// settled reports whether there is nothing to commit.
func (s *Space) settled() bool {
	return s.journal.len()+len(s.dead)+s.dying.len()+len(s.dropped)+len(s.cuts)+s.stale.n == 0
}

// commit takes so many more steps than usual to free memory.
func (s *Space) commit(more int) {
	if len(s.dropped) > 0 {
		s.freeDropped(sweepPerCommit + s.journal.len() + more)
	}
	writes := s.journal.len()
	for i := range writes {
		ch := s.journal.at(i)
		if ch.cuts {
			continue
		}
		if ch.in.order.entries {
			if !ch.enters {
				s.retire(ch.itemRef)
			}
			continue
		}
		if ch.frees {
			s.slab.free(ch.val)
		}
		if it := s.item(ch.at); it.newestPast() != 0 && !ch.in.order.hashed {
			s.prune(ch.row(), it)
		}
	}
	for _, c := range s.dead {
		s.slab.free(c)
	}
	s.sweep(sweepPerCommit + sweepPerWrite*writes + more)
	for i := range s.dying.len() {
		p := *s.dying.at(i)
		it := s.item(p.at)
		if it.flags &^= dying; it.blank() && it.flags&queued == 0 {
			s.remove(p)
		}
	}
	s.journal.truncate(0)
	s.dying.truncate(0)
	s.dead = emptied(s.dead)
	if len(s.cuts) > 0 {
		s.Cuts.freeCuts(freePerCommit + sweepPerWrite*writes + more)
	}
}

// maxIdle is the maximum capacity that a list keeps for the next command.
const maxIdle = 4 << 10

func emptied[T any](list []T) []T {
	if cap(list) > maxIdle {
		return nil
	}
	return list[:0]
}

// Digest returns a digest of the contents, which does not depend on how they came about. It is
// never zero.
func (s *Space) Digest() uint64 { return max(1, scramble(s.digest)) }

// Parts calls f with the name of each collection and a digest of its items, in order.
func (s *Space) Parts(f func(name string, digest uint64)) {
	for _, c := range s.collections {
		f(c.name, scramble(c.seed+c.sum))
	}
}

// SpareBlocks is the minimum number of free blocks of memory in a Space that is not Full. A block
// has one key or value of more than 32 KiB, or 64 KiB of shorter ones.
const SpareBlocks = 1 << 20

// ErrFull is returned for a Space that is full.
var ErrFull = errors.New("state: the machine has used up all the memory that it can address")

// Full reports whether the next command might exceed the memory of a Space. It then uses at least
// about 2 TiB. The memory in use depends on history and views and differs between replicas, so a
// replica stops instead of refusing the command. A Space is also full after 2^47 Views, before its
// epochs overflow.
func (s *Space) Full() bool { return s.slab.left() < SpareBlocks || s.epoch > maxEpoch/2 }

// Spend reduces the number of free blocks, for tests of full Spaces.
func (s *Space) Spend(blocks int) { s.slab.spent += blocks }

// Names returns the names of the collections.
func (s *Space) Names() []string {
	names := make([]string, len(s.collections))
	for i, c := range s.collections {
		names[i] = c.name
	}
	return names
}

// shared reports whether other goroutines may read.
func (s *Space) shared() bool { return s.count.Load() > 0 }

// viewed reports whether a view may show a version from this epoch.
func (s *Space) viewed(epoch uint64) bool {
	return len(s.views) > 0 && s.views[len(s.views)-1] >= epoch
}

// hasViewBefore reports whether a view is older than an epoch.
func (s *Space) hasViewBefore(epoch uint64) bool { return len(s.views) > 0 && s.views[0] < epoch }

// needed reports whether a view shows a version written in epoch lo and replaced in epoch hi.
func (s *Space) needed(lo, hi uint64) bool {
	i, _ := slices.BinarySearch(s.views, lo)
	return i < len(s.views) && s.views[i] < hi
}
