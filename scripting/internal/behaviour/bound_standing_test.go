package behaviour

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var depot = Source{Name: "depot.lua", Text: []byte(`local rows = state.map("rows")
return { name = "depot", version = 1,
  commands = {
    put = function(k, v) rows:set(k, v) return "OK" end,
    put_all = function(all) rows:set_all(all) return "OK" end,
    del = function(k) rows:delete(k) end,
    echo = function(n) return string.rep("x", n) end,
    tell = function(k, n) rows:set(k, ctx.index()) for i = 1, n do emit("news", i) end end,
    later = function(k, n) timer.at(ctx.time() + 5, "fill", k, n) end },
  internal = { fill = function(k, n) rows:set(k, string.rep("x", n)) end } }`)}

// depotNode is a depot with sessions.
type depotNode struct {
	*session.Machine
	t     *testing.T
	level core.FeatureLevel
}

func newDepotNode(t *testing.T, level core.FeatureLevel) *depotNode {
	m := session.Wrap(installedIn(t, depot, 9).Machine)
	m.SetLevel(level)
	return &depotNode{m, t, level}
}

func (d *depotNode) apply(dst []core.Result, entries ...core.Entry) []core.Result {
	d.t.Helper()
	dst, err := d.Apply(dst, entries)
	if err != nil {
		d.t.Fatal(err)
	}
	return dst
}

func (d *depotNode) restart() {
	d.t.Helper()
	s, err := d.Snapshot()
	if err != nil {
		d.t.Fatal(err)
	}
	defer s.Release()
	var buf bytes.Buffer
	*d = *newDepotNode(d.t, d.level)
	if _, err = s.WriteTo(&buf); err == nil {
		err = d.Restore(&buf)
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

func drawDepotCall(t *testing.T, r *rand.Rand) []byte {
	key, text := fmt.Sprint("k", r.IntN(40)), strings.Repeat("v", r.IntN(600))
	switch r.IntN(16) {
	case 0, 1:
		return encode(t, "del", key)
	case 2:
		return encode(t, "put_all", map[string]any{key: text, key + "b": text})
	case 3:
		return encode(t, "echo", 40_000+r.IntN(60_000))
	case 4, 5:
		return encode(t, "tell", key, r.IntN(250))
	case 6:
		return encode(t, "later", key, r.IntN(2000))
	case 7:
		return Fire()
	}
	return encode(t, "put", key, text)
}

// drawDepotBound returns a bound that the next few commands may reach, or nil.
func drawDepotBound(r *rand.Rand, m *Machine) *session.Bound {
	size, _ := m.Size()
	size += m.EventBytes()
	b := &session.Bound{Bytes: size + r.Int64N(3000), Refusal: *noRoom}
	switch r.IntN(5) {
	case 0:
		return nil
	case 1, 2:
		b.Memory = session.MemoryBound{
			Exempt: size + r.Int64N(6000), Peak: size + r.Int64N(2<<20), Results: 1 << 20,
		}
	}
	return b
}

// The twin has the bound before each entry, at the level that knows no others. So it applies each
// alone, and in the interpreter.
func TestStandingBoundEqualsABoundBeforeEachEntry(t *testing.T) {
	codes := map[string]int{}
	for seed := range uint64(4) {
		r, twin := rand.New(rand.NewPCG(seed, 1)), newDepotNode(t, core.LevelBounds)
		open := commandEntry(2, nil)
		open.Kind = core.EntrySession
		open.Data, _ = session.Header{Op: session.OpOpen}.AppendBinary(nil)
		entries, want := []core.Entry{open}, twin.apply(nil, open)
		var b *session.Bound
		for i, term := uint64(1), open.Term; i < 800; i++ {
			e := commandEntry(core.Index(i+2), drawDepotCall(t, r))
			h := session.Header{Op: session.OpCommand, Session: 2, Sequence: i, Done: (i - 1) / 64 * 64}
			if r.IntN(2) == 0 {
				h = session.Header{Op: session.OpKeyed, Key: core.CommandKey{Key: fmt.Sprint(i / 2)}}
			}
			if header, _ := h.AppendBinary(nil); r.IntN(3) > 0 {
				e.Kind, e.Data = core.EntrySession, append(header, e.Data...)
			}
			if r.IntN(200) == 0 {
				term, b = term+1, nil
			}
			e.Term = term
			each, standing := e, e
			if r.IntN(25) == 0 {
				b = drawDepotBound(r, twin.Inner().(*Machine))
				standing.Kind = core.EntrySession
				standing.Data = append(session.AppendStanding(nil, b, e.Kind), e.Data...)
			}
			if b != nil {
				each.Kind, each.Data = core.EntrySession, append(b.Append(nil, e.Kind), e.Data...)
			}
			entries, want = append(entries, standing), twin.apply(want, each)
		}
		for _, r := range want {
			if r.Failure != nil {
				codes[r.Failure.Code]++
			}
		}
		replayInBatches(t, r, entries, want, twin.Inner().(*Machine).Digest())
	}
	if codes[core.CodeDiskFull] < 100 || codes[core.CodeMemoryFull] < 20 || codes[Error] > 0 {
		t.Errorf("got the failures %v, want many for each kind of room, and no error", codes)
	}
}

// replayInBatches applies entries in batches of several sizes, with restarts between some.
func replayInBatches(
	t *testing.T, r *rand.Rand, entries []core.Entry, want []core.Result, innerDigest uint64,
) {
	t.Helper()
	digests := map[uint64]bool{}
	for _, most := range []int{1, 20, 500} {
		d := newDepotNode(t, core.LevelStandingBounds)
		var got []core.Result
		for len(got) < len(entries) {
			got = d.apply(got, entries[len(got):min(len(got)+1+r.IntN(most), len(entries))]...)
			if most > 1 && r.IntN(8) == 0 {
				d.restart()
			}
		}
		for i, g := range got {
			w := want[i]
			if !bytes.Equal(g.Value, w.Value) || fmt.Sprint(g.Failure) != fmt.Sprint(w.Failure) {
				t.Fatalf("batches of up to %d, entry %d: got %.20q, %v, want %.20q, %v", most,
					entries[i].Index, g.Value, g.Failure, w.Value, w.Failure)
			}
		}
		if got := d.Inner().(*Machine).Digest(); got != innerDigest {
			t.Errorf("batches of up to %d: got the digest %x, want %x", most, got, innerDigest)
		}
		digests[d.Digest()] = true
	}
	if len(digests) != 1 {
		t.Errorf("got the digests %v with the sessions, want one", digests)
	}
}

func TestStoreFarFromItsBoundNeedsNoInterpreter(t *testing.T) {
	l := installedIn(t, depot, 9)
	l.SetLevel(core.LevelStandingBounds)
	for room, want := range map[int64]bool{1 << 20: false, 150: true} {
		l.SetBound(sizeOf(l)+room, noRoom)
		writerOf(l).Entry = nil
		l.want(encode(t, "put", fmt.Sprint(room), "v"), `"OK"`)
		if got := writerOf(l).Entry != nil; got != want {
			t.Errorf("room for %d bytes: the interpreter ran: got %t, want %t", room, got, want)
		}
	}
}

func TestSkippedTimesHaveTheirEventIfTheBoundHasRoom(t *testing.T) {
	for _, c := range []struct {
		level core.FeatureLevel
		bytes int64
		want  bool
	}{
		{core.LevelStandingBounds, 1 << 20, true}, {core.LevelStandingBounds, 0, false},
		{core.LevelBounds, 1 << 20, false}, // as in the logs of 0.5
	} {
		l := installedIn(t, biller(1, everyMinute), 9)
		l.SetLevel(c.level)
		l.SetBound(c.bytes, noRoom)
		l.passMinutes(5)
		if got := strings.Contains(l.ask(names.Events, failuresTopic), skippedCode); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
