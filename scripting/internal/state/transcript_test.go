package state

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// transcript takes random steps, and writes down all that they let a caller see. It uses only what
// release 0.4 has, so that the test can be run there.
type transcript struct {
	t     *testing.T
	r     *rand.Rand
	out   io.Writer
	s     *Space
	by    []string
	views []viewWithOrders
}

type viewWithOrders struct {
	*View
	by []string
}

var transcriptOrders = []string{
	ByFields([]string{"a", "b"}, false), ByFields([]string{"c"}, true), ByFields([]string{"z"}, false),
}

// TestTranscriptEqualsThatOfRelease04 compares rows, ranks, faults, sizes, digests and snapshots
// after random writes, rollbacks, views and changes of indexes. Release 0.4 has computed the sum.
func TestTranscriptEqualsThatOfRelease04(t *testing.T) {
	out := sha256.New()
	x := transcript{t: t, r: rand.New(rand.NewPCG(1, 2)), out: out, by: transcriptOrders}
	x.s = New([]string{"m", "m" + ExpiresColumn, "m" + ChangedColumn})
	x.s.Reorder([][]string{x.by})
	for step := range 60_000 {
		x.command()
		x.between(step)
	}
	if got, want := fmt.Sprintf("%x", out.Sum(nil)[:8]), "d32bf375df7543e8"; got != want {
		t.Errorf("got the sum %s, want %s", got, want)
	}
}

func (x *transcript) command() {
	for range x.r.IntN(4) {
		x.write()
	}
	if mark := x.s.Mark(); x.r.IntN(4) == 0 {
		x.write()
		x.write()
		x.s.Rollback(mark)
	}
	for _, name := range x.by {
		fmt.Fprintln(x.out, x.s.Fault(Order{0, name}))
	}
	x.s.Commit()
	fmt.Fprintln(x.out, x.s.Digest(), x.s.Size([][]string{x.by}))
}

// between does what happens between two commands.
func (x *transcript) between(step int) {
	switch n := x.r.IntN(100); {
	case step%3000 == 2999:
		x.by = transcriptOrders[x.r.IntN(3):]
		x.s.Reorder([][]string{x.by})
		x.s.Commit()
	case n < 2 && len(x.views) < 6:
		x.views = append(x.views, viewWithOrders{x.s.View(), x.by})
	case n < 4 && len(x.views) > 0:
		if step%20 == 0 {
			_, _ = x.views[0].WriteTo(x.out)
		}
		x.views[0].Release()
		x.views = x.views[1:]
	case n < 10 && len(x.views) > 0:
		x.read(x.views[x.r.IntN(len(x.views))])
	case n < 14:
		x.read(viewWithOrders{x.s.Live(), x.by})
	}
}

func (x *transcript) write() {
	r, key := x.r, IntegerKey(nil, int64(x.r.IntN(6000)))
	switch n := r.IntN(12); {
	case n < 2:
		x.s.Set(0, key, nil)
	case n < 4:
		x.s.Set(1+n%2, key, value.AppendNumber(nil, float64(int64(r.IntN(99)-3)<<r.IntN(46))))
	case n < 6:
		x.s.Set(1+n%2, key, nil)
	default:
		val := value.AppendMap(nil, 5)
		val = x.field(value.AppendString(val, "a"), 8)
		val = x.field(value.AppendString(val, "b"), 1000)
		val = x.field(value.AppendString(val, "c"), 100000)
		pad := strings.Repeat("p", r.IntN(4)/3*r.IntN(500))
		val = value.AppendString(value.AppendString(val, "pad"), pad)
		val = value.AppendString(val, "yz"[n%2:][:1])
		x.s.Set(0, key, value.AppendNumber(val, float64(r.IntN(2))))
	}
}

// field appends one of about n values of any kind.
func (x *transcript) field(dst []byte, n int) []byte {
	r := x.r
	switch kind := r.IntN(40); {
	case kind == 0:
		return value.AppendBool(dst, true)
	case kind == 1:
		return value.AppendNumber(dst, -float64(r.IntN(n))/3)
	case kind == 2:
		return value.AppendString(dst, "a\x00"+strings.Repeat("b", r.IntN(200)))
	case kind == 3 && r.IntN(50) == 0:
		return value.AppendArray(dst, 0)
	case kind > 3 && kind <= 16:
		return value.AppendString(dst, fmt.Sprint("text", r.IntN(n)))
	}
	return value.AppendNumber(dst, float64(int64(r.IntN(n))<<(r.IntN(3)*15)))
}

func (x *transcript) read(v viewWithOrders) {
	for _, name := range v.by {
		o := Order{0, name}
		for _, p := range v.Slice(nil, o, x.r.IntN(v.Count(o)+1), 40, x.r.IntN(2) == 0) {
			key, _ := RankOf(nil, name, p.Key, p.Val)
			rank, found := v.Place(o, string(key))
			if !found {
				x.t.Fatalf("%q is not at its place", p.Key)
			}
			fmt.Fprintln(x.out, p, rank)
		}
	}
}
