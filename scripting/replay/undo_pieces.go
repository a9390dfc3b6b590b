package replay

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// This file lets an undo that keeps the invariant end while others write its rows.
//
// The nodes refuse a step if one of its rows is written while the client checks the invariant. With
// many rows, that may happen every time. The undo then sends the first rows of the step as a piece,
// which is hit less often. It sends a piece only if the invariant holds with that piece alone, so
// it does not matter which of the other rows are left out later.

// maxMisses is the number of steps that others may hit before the undo takes pieces.
const maxMisses = 3

// pieces adapts the size of a step to the writes of others.
type pieces struct {
	sent   []*target // the last step
	misses int       // steps of which others have written a row
	rows   int       // the size of the next piece; zero: the steps are whole
}

// resizePieces judges the last step, once the log after it is played. A piece grows after a
// success. After a miss it shrinks to a size at which less than one hit is expected.
func (u *Undo) resizePieces() {
	p, hits, isWritten := &u.pieces, 0, false
	for _, t := range p.sent {
		isWritten = isWritten || t.restored != nil
		if u.isSkipped(t) {
			hits++
		}
	}
	rows := p.rows
	if isWritten {
		rows = min(2*rows, undo.MaxRows)
	} else if hits > 0 {
		p.misses++
		if p.misses >= maxMisses {
			rows = max(len(p.sent)/(hits+1), 1)
		}
	}
	if rows > 0 && (isWritten || p.rows == 0 || rows < p.rows) { // neither can go on for ever
		p.rows = rows
		for _, t := range u.step {
			t.attempts = 1
		}
	}
	p.sent = nil
}

// piece returns the first rows of the step if they can go alone, or nil. If the invariant fails
// after them, it tries with all rows of their last call.
func (u *Undo) piece() []*target {
	n := u.pieces.rows
	if n == 0 || n >= len(u.step) {
		return nil
	}
	if u.standsAlone(u.step[:n]) {
		return u.step[:n]
	}
	end := n
	for end < len(u.step) && u.step[end].by == u.step[n-1].by {
		end++
	}
	if n < end && end < len(u.step) && u.standsAlone(u.step[:end]) {
		return u.step[:end]
	}
	return nil
}

// standsAlone reports whether some rows can be written, and do not break the invariant.
func (u *Undo) standsAlone(rows []*target) bool {
	isWritten, holds := false, false
	u.inTrial(func(x side) {
		for range undo.Write(x.s, u.rowsOf(rows)) {
			return
		}
		isWritten, holds = true, u.machine.Invariant() == nil
	})
	return holds || isWritten && fails(u.machine.Invariant())
}
