package state

import "strings"

// Write is one write in the journal. Its strings are valid until the next Commit.
type Write struct {
	Collection, Key string
	Before          string // the value that it has replaced; empty: none
}

// Writes calls f for each write since a mark, in order, without those rolled back. Unlike Written,
// it reports a key as often as it was written, and the rows and stamps of every cut.
func (s *Space) Writes(mark int, f func(Write)) { s.writes(mark, true, f) }

// WritesWithoutCuts is Writes without the rows of cuts, whose number no limit of a call bounds.
func (s *Space) WritesWithoutCuts(mark int, f func(Write)) { s.writes(mark, false, f) }

func (s *Space) writes(mark int, withCuts bool, f func(Write)) {
	for i := mark; i < s.journal.len(); i++ {
		switch ch := s.journal.at(i); {
		case ch.in.by != "":
		case ch.cuts && !withCuts:
		case ch.cuts:
			s.cutWrites(s.cuts[ch.was].shares, f)
		case ch.in.host != nil:
			f(Write{ch.in.name, s.key(ch.at), stamp(ch.was).String()})
		default:
			f(Write{ch.in.name, s.key(ch.at), s.slab.text(ch.val)})
		}
	}
}

// cutWrites is Writes for the shares of a cut, whose items are unchanged.
func (s *Space) cutWrites(shares []share, f func(Write)) {
	rows := &shares[0]
	for at := range rows.all() {
		it := s.item(at)
		for _, h := range shares[1:] {
			if h.of.host == nil {
				break // the orders follow the columns
			}
			if st := s.rareOf(it).stamps[h.of.slot]; st != 0 {
				f(Write{h.of.name, s.key(at), st.String()})
			}
		}
		f(Write{rows.of.name, s.key(at), s.slab.text(it.val)})
	}
}

// hook has what OnCommit sets up.
type hook struct {
	beforeCommit func() // nil: none
	misses       []Write
}

// OnCommit has f called before each commit, until it is called with nil. f must not write to the
// Space. While there is a function, the Space also notes Misses, and the caller must not use Put or
// PutStamped, which bypass the journal.
func (s *Space) OnCommit(f func()) { s.hook = hook{beforeCommit: f} }

// IsHooked reports whether OnCommit has set a function.
func (s *Space) IsHooked() bool { return s.hook.beforeCommit != nil }

// Misses returns the deletions since the last Commit that have found no row. They are not in the
// journal, so Rollback keeps them.
func (s *Space) Misses() []Write { return s.hook.misses }

// KeepMisses forgets all Misses but the first n.
func (s *Space) KeepMisses(n int) {
	if len(s.hook.misses) > n {
		clear(s.hook.misses[n:])
		s.hook.misses = s.hook.misses[:n]
	}
}

func (s *Space) noteMiss(c *collection, key []byte) {
	if s.IsHooked() && c.by == "" {
		s.hook.misses = append(s.hook.misses, Write{Collection: c.name, Key: string(key)})
	}
}

func (s *Space) callHook() {
	if s.IsHooked() {
		s.hook.beforeCommit()
		s.hook.misses = emptied(s.hook.misses)
	}
}

// ForgetFaults makes Fault return nil until the next write that breaks the rules of an order.
func (s *Space) ForgetFaults() {
	for _, c := range s.collections {
		for _, o := range c.orders {
			for o.faults != nil && o.faults.live > 0 {
				at := cursor{t: &o.faults.order}
				at.seek("", forwards)
				key := strings.Clone(at.key())
				s.noteFault(o, key[:1], key[1:], false)
			}
		}
	}
}
