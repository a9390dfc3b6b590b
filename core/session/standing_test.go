package session

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// setting returns an entry that makes b, which may be nil, the standing bound.
func setting(b *Bound, e core.Entry) core.Entry {
	e.Kind, e.Data = core.EntrySession, append(AppendStanding(nil, b, e.Kind), e.Data...)
	return e
}

func atLevel(level core.FeatureLevel, inner core.StateMachine) *Machine {
	m := Wrap(inner)
	m.SetLevel(level)
	return m
}

func TestStandingBoundHoldsUntilTheNextOneOrTheEndOfItsTerm(t *testing.T) {
	w, other := &writer{}, Bound{Refusal: core.Failure{Code: "other"}}
	entries := []core.Entry{
		w.plain("grow"), setting(&testBound, w.plain("grow")), w.plain("grow"), w.keyed("k", "grow"),
		other.around(w.plain("grow")), w.plain("grow"), // for one entry
		setting(&Bound{Bytes: MustShrink, Refusal: other.Refusal}, w.plain("grow")), w.plain("grow"),
		setting(nil, w.keyed("k", "grow")), w.plain("grow"),
		setting(&testBound, w.open()), w.call(11, 1, 0, "grow"), w.plain("grow"),
	}
	entries[len(entries)-1].Term++
	const full = "disk-full"
	want := []string{
		"1", full, full, full, "other", full, CodeHeader, full, "2", "3", "id11", full, "4",
	}
	for size := 1; size <= len(entries); size++ {
		m := atLevel(core.LevelStandingBounds, &boundTape{})
		var got []string
		for batch := range slices.Chunk(entries, size) {
			got = append(got, apply(t, m, batch...)...)
			next := atLevel(core.LevelStandingBounds, &boundTape{})
			apply(t, next, setting(&other, (&writer{}).plain("x"))) // a restore replaces that
			if err := next.Restore(bytes.NewReader(body(t, m))); err != nil {
				t.Fatal(err)
			}
			if next.Digest() != m.Digest() {
				t.Errorf("after %v: got the digest %x, want %x", got, next.Digest(), m.Digest())
			}
			m = next
		}
		if !slices.Equal(got, want) {
			t.Errorf("batches of %d:\n got %v\nwant %v", size, got, want)
		}
	}
	m := atLevel(core.LevelStandingBounds-1, &boundTape{})
	if got := apply(t, m, entries[1:3]...); !slices.Equal(got, []string{CodeHeader, "1"}) {
		t.Errorf("below its level: got %v", got)
	}
}

func TestStandingBoundKeepsItsFormats(t *testing.T) {
	const limits = "ad02" + "010203" + "096469736b2d66756c6c" + "026e6f"
	e := setting(&testBound, (&writer{}).plain("x"))
	if got, want := hex.EncodeToString(e.Data), "06544c4f434b5342"+"02"+limits+"78"; got != want {
		t.Errorf("got the entry %s, want %s", got, want)
	}
	m, plain := atLevel(core.LevelStandingBounds, &boundTape{}), Wrap(&boundTape{})
	apply(t, m, e)
	apply(t, plain, (&writer{}).plain("x"))
	data := body(t, m)
	end, _ := hex.DecodeString("01" + "12" + limits + "303a780a")
	if !bytes.HasPrefix(data, []byte("TLOCKSE5")) || !bytes.HasSuffix(data, end) {
		t.Errorf("got the snapshot %x, want TLOCKSE5 and the end %x", data, end)
	}
	parts := m.Digests(nil)
	want := core.NamedDigest{Name: "@bound", Digest: 0x7e7ab2162e4f794}
	if got := parts[len(parts)-1]; got != want || m.Digest() != plain.Digest()^want.Digest {
		t.Errorf("got the digest %x with the part %#v, want %#v", m.Digest(), got, want)
	}
	data[len(data)-len(end)+1]--
	if err := m.Restore(bytes.NewReader(data)); !errors.Is(err, core.ErrCorrupt) {
		t.Errorf("a bound that is cut short: got %v, want ErrCorrupt", err)
	}
}

// storeTape is a boundTape whose store is the command "put".
type storeTape struct {
	boundTape
	batches []int
}

func (*storeTape) IsStore(command []byte) bool { return string(command) == "put" }

func (m *storeTape) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	m.batches = append(m.batches, len(entries))
	return m.boundTape.Apply(dst, entries)
}

func TestStoresStayInBatchesAndALargeResultEndsAStep(t *testing.T) {
	w, inner := &writer{}, &storeTape{}
	entries := []core.Entry{
		setting(&testBound, w.plain("put")), w.plain("put"), w.plain("put"), w.plain("call"),
		w.plain("call"), w.plain("put"), w.plain("put"), w.plain("large"), w.plain("put"),
	}
	results, n, err := atLevel(core.LevelStandingBounds, inner).ApplySome(nil, entries)
	if err != nil || n != 8 || len(results) != 8 {
		t.Errorf("got %d results of %d entries, %v; want 8", len(results), n, err)
	}
	if want := []int{3, 1, 1, 2, 1}; !slices.Equal(inner.batches, want) {
		t.Errorf("got batches of %v, want %v", inner.batches, want)
	}
}
