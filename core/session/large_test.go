package session

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// bulky is a tape whose results are all large.
type bulky struct {
	tape
	value []byte
}

func (m *bulky) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for range entries {
		dst = append(dst, core.Result{Value: m.value})
	}
	return dst, nil
}

type bulkyReplier struct{ bulky }

func (*bulkyReplier) LargeReplies() {}

// withRoomForTwo applies entries in batches of a size. It returns the code of each failure, "large"
// for each large result, and the machine.
func withRoomForTwo(
	t *testing.T, inner core.StateMachine, entries []core.Entry, size int,
) (got []string, m *Machine) {
	m = Wrap(inner)
	m.table.large.bytes = maxLargeBytes - 2*(largeValueBytes+1)
	m.keys.large.bytes = m.table.large.bytes
	for batch := range slices.Chunk(entries, size) {
		results, err := m.Apply(nil, batch)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if r.Failure != nil {
				got = append(got, r.Failure.Code)
			} else if len(r.Value) > largeValueBytes {
				got = append(got, "large")
			}
		}
	}
	return got, m
}

func TestLargeResultsAreLimitedAtEachEntry(t *testing.T) {
	const large, lost = "large", CodeReply
	w, inner := &writer{}, bulky{value: make([]byte, largeValueBytes+1)}
	later := func(e core.Entry) core.Entry { e.Time += 2 * KeyTime; return e }
	entries := []core.Entry{
		w.keyed("a", "x"), later(w.open()), later(w.open()), later(w.open()), // the key expires
		later(w.call(2, 1, 0, "x")), later(w.call(3, 1, 0, "x")),
		later(w.call(4, 1, 0, "x")), // has no room, although the next two make some
		later(w.in(Header{Op: OpClose, Session: 2}, "")), later(w.call(3, 2, 1, "x")),
		later(w.call(4, 2, 0, "x")), later(w.call(4, 3, 0, "x")),
		later(w.keyed("b", "x")), later(w.keyed("c", "x")), later(w.keyed("d", "x")),

		later(w.call(4, 1, 0, "x")), later(w.call(3, 2, 1, "x")), later(w.call(4, 2, 0, "x")),
		later(w.call(4, 3, 0, "x")), later(w.keyed("c", "x")), later(w.keyed("d", "x")),
	}
	want := append(slices.Repeat([]string{large}, 10), lost, large, large, lost, large, lost)
	digests := map[uint64]bool{}
	for _, size := range []int{1, 2, 3, 5, len(entries)} {
		got, m := withRoomForTwo(t, &bulkyReplier{inner}, entries, size)
		digests[m.Digest()] = true
		if !slices.Equal(got, want) || len(digests) > 1 {
			t.Fatalf("batches of %d: got %v and %d digests, want %v", size, got, len(digests), want)
		}
		if size > 1 {
			continue
		}
		if r := restored(t, m, &tape{}); r.table.large.bytes != 2*len(inner.value) ||
			r.keys.large.bytes != 2*len(inner.value) {
			t.Errorf("restored %d and %d bytes", r.table.large.bytes, r.keys.large.bytes)
		}
	}
	if got, _ := withRoomForTwo(t, &inner, entries, 1); slices.Contains(got, lost) {
		t.Errorf("got %v for another machine, whose logs must replay as they did", got)
	}
}
