package engine

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// duplicates detects requests that a network delivers more than once. A forwarded request is
// proposed or refused only once. Later copies are ignored: refusing one would state that the
// request was not carried out.
type duplicates struct {
	startTerm core.Term // the term at the start; an earlier run may have seen its requests
	senders   map[core.NodeID]*sender
}

// isNew reports whether m is certainly not a duplicate, and records it.
func (r *duplicates) isNew(m *core.Message) bool {
	if m.Term <= r.startTerm {
		return false
	}
	s := r.senders[m.From]
	if s == nil {
		s = &sender{window: window{newest: m.Token}}
		r.senders[m.From] = s
	}
	return s.add(m.Token)
}

// maxRuns bounds the earlier runs of a node that are remembered. No message is delayed for as many
// restarts of its sender.
const maxRuns = 1024

// sender has the received tokens of a node, by run: the upper half of a token. The numbers of runs
// differ, but need not rise: a new disk takes its first from a clock.
type sender struct {
	window  window   // of the run that sent the last new token
	earlier []uint64 // the newest token of each other run, the least recently used first
}

// add records a token. It returns false if the token may have been received before.
func (s *sender) add(token uint64) bool {
	sameRun := func(other uint64) bool { return other>>32 == token>>32 }
	if sameRun(s.window.newest) {
		return s.window.add(token)
	}
	next := window{newest: token}
	if i := slices.IndexFunc(s.earlier, sameRun); i >= 0 {
		if token <= s.earlier[i] {
			return false
		}
		next.newest = s.earlier[i]
		for j := range next.bits {
			next.bits[j] = math.MaxUint64
		}
		s.earlier = slices.Delete(s.earlier, i, i+1)
	} else if len(s.earlier) == maxRuns {
		s.earlier = slices.Delete(s.earlier, 0, 1)
	}
	s.window, s.earlier = next, append(s.earlier, s.window.newest)
	return s.window.add(token)
}

// windowTokens is the maximum difference between the newest token and one that is still accepted.
const windowTokens = 4096

// window is a sequence window: it records which of the newest tokens of a run were received. The
// tokens of a run increase.
//
// Invariant: for the windowTokens tokens up to newest, bit token%windowTokens of bits is set if the
// token was received. Older tokens count as received.
type window struct {
	newest uint64
	bits   [windowTokens / 64]uint64
}

// add records a token. It returns false if the token was received before.
func (w *window) add(token uint64) bool {
	switch {
	case token > w.newest && token-w.newest >= windowTokens:
		w.newest, w.bits = token, [windowTokens / 64]uint64{}
	case token > w.newest:
		for w.newest < token {
			w.newest++
			*w.word(w.newest) &^= 1 << (w.newest % 64)
		}
	case w.newest-token >= windowTokens || *w.word(token)>>(token%64)&1 != 0:
		return false
	}
	*w.word(token) |= 1 << (token % 64)
	return true
}

func (w *window) word(token uint64) *uint64 { return &w.bits[token%windowTokens/64] }
