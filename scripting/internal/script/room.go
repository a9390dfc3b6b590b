package script

import "github.com/tidelock-raft/tidelock/scripting/internal/state"

// maxUncounted is how much of the collections of state.uncounted the size leaves out, in bytes. It
// decides which commands fail, so it must never change.
const maxUncounted = 64 << 20

// SizeIn returns the size of the rows of a space that is arranged for s, whose Orders are given.
func (s *Script) SizeIn(space *state.Space, orders [][]string) int64 {
	var declared, ids int64
	for _, number := range s.uncounted {
		if bytes := space.SizeWith(number, orders[number]); number < len(s.Collections) {
			declared += bytes
		} else {
			ids += bytes
		}
	}
	return space.Size(orders) - ids - min(declared, maxUncounted)
}

// findUncounted lists the collections that are not part of the size. An owner has an id from the
// first use of its maps on, so ids depend on its past.
func (s *Script) findUncounted() {
	for i := range s.Collections {
		if s.Collections[i].IsUncounted {
			s.uncounted = append(s.uncounted, i)
		}
	}
	for _, c := range s.Companions {
		if s.Rules.Room && (c.What == RowIDs || c.What == DeletedRows) {
			s.uncounted = append(s.uncounted, c.At)
		}
	}
}

// Exemptions is the growth of the state within the calls of state.exempt of one command, and
// their events. Neither the size limit nor a bound refuses these.
type Exemptions struct {
	Size func() int64 // returns the size of the state; nil: the command has no limit

	calls []exemption
}

// exemption is a call that has grown the state or emitted events.
type exemption struct {
	mark   int   // Script.Mark after it
	total  int64 // its growth, and that of the calls before it
	events int64 // the same for the bytes of events
}

// Add records the growth and the bytes of events of a call that has ended at a mark.
func (x *Exemptions) Add(mark int, bytes, events int64) {
	if last := x.last(); bytes > 0 || events > 0 {
		x.calls = append(x.calls, exemption{mark, last.total + max(bytes, 0), last.events + events})
	}
}

// Take returns the growth and the bytes of events, and ends the command.
func (x *Exemptions) Take() (bytes, events int64) {
	last := x.last()
	x.Size, x.calls = nil, nil
	return last.total, last.events
}

func (x *Exemptions) last() exemption {
	if len(x.calls) == 0 {
		return exemption{}
	}
	return x.calls[len(x.calls)-1]
}

// rollback forgets the calls after a mark.
func (x *Exemptions) rollback(mark int) {
	for len(x.calls) > 0 && x.calls[len(x.calls)-1].mark > mark {
		x.calls = x.calls[:len(x.calls)-1]
	}
}
