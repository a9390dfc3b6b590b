package state

import "iter"

// Deletions and changes of length leave gaps in the slab, in trees and in hash tables. A compaction
// closes them: in small steps between commits, it passes once over all collections. It changes no
// content, size or digest, so each replica compacts when it needs to.
//
// A pass takes time for each row, so it begins only when the gaps are a fixed part of the memory.

const (
	// A pass begins when it can free 1/gapShare of the bytes in use, and at least minGaps. When
	// memory is short, both are divided by shortRatio.
	gapShare   = 16
	minGaps    = 256 << 10
	shortRatio = 4

	// minUnswept is the number of deleted rows and past versions that are worth a step.
	minUnswept = 4096
)

// The work of a step is counted in the time that it takes to look at a row.
const (
	sweepWork    = 4   // to free a deleted row or a past version
	shrinkWork   = 2   // for one bucket
	moveWork     = 4   // to move a cell
	bytesPerWork = 256 // of that cell, in addition
	seekWork     = 16  // to find a row in an order or a hash table
)

// phase is what a compaction does next. Those from shrinking to moving repeat for each collection.
type phase uint8

const (
	resting   phase = iota
	marking         // the sparse blocks
	shrinking       // a hash table
	packing         // the leaves of a tree
	moving          // the rows or entries of a tree
	ending          // when the views that hold cells of sparse blocks have ended
)

// compaction is the progress of a pass.
type compaction struct {
	phase phase
	part  int    // the position in Space.parts
	rank  int    // of the next item, while packing
	key   string // of the next item, while moving

	vacated vacated
	// skippedAt is the epoch in which a row was last left in a sparse block because it has past
	// versions; zero: none was.
	skippedAt uint64

	// From the last survey.
	freedAt int64 // slab.freed then
	spare   int64 // bytes that a pass would free
	stays   int64 // bytes of the gaps in the slab that it would leave
	slack   int64 // bytes that it has yet to free in trees and hash tables; zero while resting
}

// Plan begins a compaction if that is worth its time, or with isShort if it frees anything much. It
// returns how much of held - inUse Compact is going to free, and whether Compact has work. Most
// calls take constant time.
func (m Memory) Plan(isShort bool) (gaps int64, hasWork bool) {
	s, c := m.s, &m.s.compaction
	least := max(s.inUse/gapShare, minGaps)
	if isShort {
		least /= shortRatio
	}
	if c.phase == resting && (s.freed-c.freedAt >= least/4 || c.spare >= least || c.skippedAt != 0) {
		s.survey(least)
	}
	if c.phase != resting {
		return max(s.held-s.inUse-c.stays, 0) + c.slack, true
	}
	return 0, s.aged >= minGaps || s.stale.n >= minUnswept || len(s.cuts)+len(s.dropped) > 0
}

// survey measures the gaps, and begins a pass if it can free least bytes.
func (s *Space) survey(least int64) {
	cells, slack := s.slab.spare(), int64(0)
	for c := range s.parts() {
		slack += c.items.spare() + c.order.root.spareLeaves()*leafBytes
	}
	s.compaction = compaction{freedAt: s.freed, spare: cells + slack}
	if c := &s.compaction; c.spare >= least {
		c.phase, c.spare, c.stays, c.slack = marking, 0, s.held-s.inUse-cells, slack
	}
}

// parts returns the collections, each with its orders and their faults.
func (s *Space) parts() iter.Seq[*collection] {
	return func(yield func(*collection) bool) {
		for _, c := range s.collections {
			if !yield(c) {
				return
			}
			for _, o := range c.orders {
				if !yield(o) || o.faults != nil && !yield(o.faults) {
					return
				}
			}
		}
	}
}

// Compact takes one step to free memory: of deleted rows and past versions that no View needs, and
// then of the gaps that Plan has found. The step takes about as long as a look at so many rows.
// Compact reports whether the next one can follow at once; otherwise it is done, or waits for Views
// to end. It does nothing while there are uncommitted writes.
//
// Like Commit, it invalidates the strings that a Live has returned.
func (m Memory) Compact(work int) (canContinue bool) {
	s, c := m.s, &m.s.compaction
	if s.journal.len() > 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	unfreed := s.Cuts.Unfreed()
	s.commit(work / sweepWork)
	work -= sweepWork*max(unfreed-s.Cuts.Unfreed(), 0) + s.freeVacated(work)
	switch {
	case work <= 0:
		return true
	case c.phase == resting || s.holdsTooManyVacated():
		return false
	case c.phase == marking:
		s.markSparse()
		c.phase = shrinking
	case c.phase == ending:
		if c.vacated.cells > 0 || s.hasViewBefore(c.skippedAt) {
			return false
		}
		c.phase = resting
	default:
		s.advance(work)
	}
	return true
}

// advance continues the pass. If collections or orders have changed since the last step, it may
// miss some rows.
func (s *Space) advance(work int) {
	c, i := &s.compaction, -1
	for part := range s.parts() {
		if i++; i < c.part {
			continue
		}
		for i == c.part {
			if work <= 0 {
				return
			}
			work -= s.advanceIn(part, work)
		}
	}
	c.phase, c.slack = ending, 0
}

// advanceIn continues the current phase in a collection, and returns the work that it has done.
func (s *Space) advanceIn(in *collection, work int) (done int) {
	switch c := &s.compaction; c.phase {
	case shrinking:
		spare := in.items.spare()
		for ; done < work && in.items.spare() > 0; done += shrinkWork {
			in.items.shrink()
		}
		c.slack = max(c.slack-spare+in.items.spare(), 0)
		if done < work {
			c.phase, c.rank = packing, 0
		}
	case packing:
		next, freed := in.order.pack(c.rank)
		c.slack, done = max(c.slack-freed*leafBytes, 0), seekWork
		if freed > 0 {
			done += next - c.rank
		}
		c.rank = next
		if next >= in.order.count() {
			c.phase, c.key = moving, ""
		}
	default:
		if done, c.key = s.moveFrom(in, c.key, work); c.key == "" {
			c.phase, c.part = shrinking, c.part+1
		}
	}
	return done
}
