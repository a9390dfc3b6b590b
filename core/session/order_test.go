package session

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func (w *writer) after(sequence, after, done uint64) core.Entry {
	return w.in(Header{
		Op: OpCommand, Session: 1, Sequence: sequence, Done: done, Ordered: true, After: after,
	}, fmt.Sprint(sequence))
}

func TestCommandIsNotAppliedBeforeTheOneThatItFollows(t *testing.T) {
	w, m := &writer{}, Wrap(&tape{})
	m.SetLevel(core.LevelOrder)
	apply(t, m, w.in(Header{Op: OpOpen, Ordered: true}, ""))
	before := m.Digest()
	if got := apply(t, m, w.after(2, 1, 0)); got[0] != CodeWindow || m.Digest() != before {
		t.Errorf("an early command got %v, or has changed the digest", got)
	}
	got := apply(t, m,
		w.after(1, 0, 0), w.after(3, 2, 0), w.after(2, 1, 0), w.after(3, 2, 0),
		w.after(5, 3, 0), // its client has given up on 4
		w.after(5, 4, 0), // an earlier copy gets the result all the same
		w.after(7, 6, 6), // 6 is done
	)
	if want := "1 session_window 2 3 4 4 5"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestOrderHoldsForAnyArrivalOfCopies(t *testing.T) {
	const commands = 20
	for seed := range uint64(50) {
		random, inner := rand.New(rand.NewPCG(seed, 0)), &tape{}
		w, m := &writer{}, Wrap(inner)
		m.SetLevel(core.LevelOrder)
		apply(t, m, w.open())
		for range commands * commands { // each round has the next command with high probability
			var entries []core.Entry
			for range 1 + random.IntN(commands) {
				n := 1 + random.Uint64N(commands)
				entries = append(entries, w.after(n, n-1, 0))
			}
			apply(t, m, entries...)
		}
		var want []string
		for n := range commands {
			want = append(want, fmt.Sprint("1:", n+1))
		}
		if !slices.Equal(inner.commands, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, inner.commands, want)
		}
	}
}

// TestOrderNeedsItsLevel, because earlier versions cannot decode such a header.
func TestOrderNeedsItsLevel(t *testing.T) {
	w, m := &writer{}, Wrap(&tape{})
	m.SetLevel(core.LevelOrder - 1)
	apply(t, m, w.open())
	before := m.Digest()
	got := apply(t, m, w.in(Header{Op: OpOpen, Ordered: true}, ""), w.after(1, 0, 0))
	if !slices.Equal(got, []string{CodeHeader, CodeHeader}) || m.Digest() != before {
		t.Errorf("got %v, or another digest", got)
	}
}

func TestOrderedHeaderIsEncoded(t *testing.T) {
	h := Header{Op: OpCommand, Session: 300, Sequence: 5, Done: 2, Ordered: true, After: 4}
	const want = "\x12\xac\x02\x05\x02\x04"
	if data, _ := h.AppendBinary(nil); string(data) != want {
		t.Errorf("got %q, want %q", data, want)
	}
	if got, rest, err := Decode([]byte(want + "x")); got != h || string(rest) != "x" || err != nil {
		t.Errorf("got %+v, %q, %v", got, rest, err)
	}
	for _, bad := range []string{
		"\x12\x01\x05\x02", "\x12\x01\x05\x02\x05", "\x11\x00\x00\x00\x01", "\x10\x00\x00\x00\x00",
		"\x14\x01\x01\x00\x00",
	} {
		if got, _, err := Decode([]byte(bad)); err == nil {
			t.Errorf("%q: got %+v, want an error", bad, got)
		}
	}
}
