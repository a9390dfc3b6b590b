package engine

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func TestVerdictOfReadsCodeBusy(t *testing.T) {
	bad := &core.Failure{Code: "bad"}
	for f, want := range map[*core.Failure]Verdict{
		nil: {}, bad: {Refusal: bad}, {Code: CodeBusy}: {IsBusy: true},
	} {
		if got := VerdictOf(f); !reflect.DeepEqual(got, want) {
			t.Errorf("%v: got %+v, want %+v", f, got, want)
		}
	}
}

func TestPrefixStandsOnceItIsAppendedAndUntilTheTermEnds(t *testing.T) {
	var seen []any
	c := Config{Raft: raft.Config{MaxUncommittedBytes: 1 << 20}, MaxCommandBytes: 64 << 10}
	c.Judge = func(p Proposal) Verdict {
		if p.Kind != core.RequestCommand {
			return Verdict{}
		}
		seen = append(seen, p.Standing)
		if len(p.Data) < 10 {
			return Verdict{}
		}
		return Verdict{Prefix: []byte("prefix"), Standing: len(p.Data)}
	}
	p, n := newPool(t, c, 1, 2, 3), notes{}
	first := p.lead()
	want := func(values ...any) {
		t.Helper()
		if !slices.Equal(seen, values) {
			t.Errorf("got %v, want %v", seen, values)
		}
		seen = nil
	}
	for i, length := range []int{1, 10, 1, 11, 1} { // in one step
		first.ask(n, command(uint64(i+1), length))
	}
	p.sleep(10)
	want(nil, nil, 10, 10, 11)

	p.cut[first.engine.config.Node] = true
	length := 60 << 10
	for ; !errors.Is(n[uint64(length-1)].Err, core.ErrBusy); length++ { // until the log is full
		first.ask(n, command(uint64(length), length))
		first.step()
	}
	seen = nil
	first.ask(n, command(6, 1))
	first.step()
	want(length - 2)

	p.until("another leader", func() bool { return p.other(first) })
	clear(p.cut)
	transfer := core.Request{Token: 7, Kind: core.RequestTransfer}
	transfer.Data = encoded(t, core.Transfer{To: first.engine.config.Node})
	p.do(p.lead(), transfer)
	if p.lead() != first {
		t.Fatal("the first leader does not lead again")
	}
	first.ask(n, command(8, 1))
	first.step()
	want(nil)
}
