package core_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestMessagesNameHistoryAndDisk sets both on every kind of message: a kind has room for them or
// keeps all its fields, and neither touches the other.
func TestMessagesNameHistoryAndDisk(t *testing.T) {
	const history, disk, candidate = 1<<64 - 1, 1<<63 - 1, 1<<62 - 1
	named := 0
	for kind := core.MsgPreVote; kind.Valid(); kind++ {
		m := core.Message{Kind: kind}
		m.SetHistory(history)
		m.SetDisk(disk)
		m.SetCandidate(candidate)
		if c := m.Candidate(); c != candidate && c != 0 {
			t.Errorf("%v: candidate %v", kind, c)
		}
		if h := m.History(); h != history && h != 0 {
			t.Errorf("%v: history %v", kind, h)
		}
		if d := m.Disk(); d != disk && d != 0 {
			t.Errorf("%v: disk %v", kind, d)
		}
		if m.History() == 0 && m.Disk() == 0 && m.Round|m.Token|uint64(m.Offset) != 0 {
			t.Errorf("%v: changed to %v, and names neither", kind, m)
		}
		if m.History() != 0 && m.Disk() != 0 {
			named++
		}
	}
	if named != 5 {
		t.Errorf("%d kinds name both, want 5", named)
	}
}

func TestOnlyAcknowledgementsStateAPromise(t *testing.T) {
	for _, promise := range []uint64{0, 490e6} {
		for kind := core.MsgPreVote; kind.Valid(); kind++ {
			for _, reject := range []bool{false, true} {
				m := core.Message{Kind: kind, Reject: reject}
				if _, isStated := m.Promise(); isStated {
					t.Errorf("%v of an earlier version states a promise", m)
				}
				m.SetPromise(promise)
				got, isStated := m.Promise()
				if kind == core.MsgAppendReply && !reject {
					if !isStated || got != promise {
						t.Errorf("%v: got %d, %v, want %d", m, got, isStated, promise)
					}
				} else if isStated || m.Hint != (core.Position{}) {
					t.Errorf("%v has changed", m)
				}
			}
		}
	}
}
