package behaviour

import (
	"bytes"
	"encoding/hex"
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const isFull = Full + ": machine shop would grow to "

// The size decides which commands fail, so its formula is part of the format of the log.
func TestSizeAndFailureNeverChange(t *testing.T) {
	l := installedIn(t, Default(), NewestLanguage)
	l.call("put", "key", "value")
	if size, limit := l.Size(); size != 96+4+6 || limit != 0 {
		t.Errorf("got size %d and limit %d, want 106 and none", size, limit)
	}
	l.SetMaxSize("shop", 200)
	l.wantNoTrace(encode(t, "put", "two", "value"), "machine-full: machine shop would grow to 212 "+
		"bytes, and its limit is 200; delete data, or raise the limit: raft-client machine set shop "+
		"--max-size SIZE")
	const end = "544c4f434b4d4158" + "c800000000000000" + "04" + "73686f70"
	if got := hex.EncodeToString(snapshotOf(t, l.Machine)); !strings.HasSuffix(got, end) {
		t.Errorf("the snapshot ends with %s, want %s", got[len(got)-len(end):], end)
	}
}

func TestOnlyGrowthBeyondTheLimitFails(t *testing.T) {
	long := strings.Repeat("x", 500)
	for _, src := range []Source{Default(), KV()} {
		l := installedIn(t, src, NewestLanguage)
		for _, key := range []string{"a", "b", "c", "d"} {
			l.call("put", key, long)
		}
		l.limitTo(-1200)
		l.restart()
		l.wantNoTrace(encode(t, "put", "e", "1"), isFull)
		l.wantNoTrace(encode(t, "put", "a", long+"y"), isFull)
		l.wantNoTrace(encode(t, "put", "e", []any{1}), isFull)
		l.wantNoTrace(encode(t, "put_all", map[string]any{"a": "1", "e": long}), isFull)
		l.wantNoTrace(transaction(encode(t, "del", "a"), encode(t, "put", "e", long+"y")), isFull)
		for _, fits := range [][]byte{
			encode(t, "put", "a", strings.Repeat("y", 500)), encode(t, "put", "a", "short"),
			transaction(encode(t, "put", "e", long), encode(t, "del", "b")), encode(t, "del", "c"),
		} {
			if got := l.do(fits); strings.Contains(got, Full) {
				t.Errorf("%s, index %d: got %s", src.Name, l.index, got)
			}
		}
		l.wantAnswer(long, "get", "e")
		l.SetMaxSize("shop", 0)
		l.want(encode(t, "put", "f", long), `"OK"`)
	}
}

func TestRemovedLimitLeavesNoTrace(t *testing.T) {
	l := installedIn(t, Default(), NewestLanguage)
	before, digest := snapshotOf(t, l.Machine), l.Digest()
	l.SetMaxSize("shop", 1000)
	if l.Digest() == digest {
		t.Error("the digest lacks the limit")
	}
	limited := snapshotOf(t, l.Machine)
	l.SetMaxSize("shop", 0)
	if l.Digest() != digest || !bytes.Equal(snapshotOf(t, l.Machine), before) {
		t.Error("the state differs from one that never had a limit")
	}
	damaged := [][]byte{append(bytes.Clone(limited), 0)}
	for n := len(before) + 1; n < len(limited); n++ {
		damaged = append(damaged, limited[:n])
	}
	for _, body := range damaged {
		if err := l.Restore(bytes.NewReader(body)); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%d of %d bytes: got %v, want damage", len(body), len(limited), err)
		}
	}
}

func TestTimersCountAndMaySetThemselvesAgain(t *testing.T) {
	l := installedIn(t, Source{Name: "t.lua", Text: []byte(`local runs = state.value("runs", 0)
		return { name = "t", version = 1, commands = {
			tick = function() runs:set(runs:get() + 1) timer.at(runs:get() < 3 and 0 or 1e15, "tick") end,
		}, queries = { runs = function() return runs:get() end } }`)}, NewestLanguage)
	l.call("tick")
	l.limitTo(-10)
	l.wantNoTrace(encode(t, "tick"), isFull)
	l.do(Fire())
	l.do(Fire())
	l.wantAnswer("3", "runs")
}

func TestPushMustFitAndRollbackAlwaysDoes(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, 100)
	l.limitTo(1000)
	indexed := ledger(2, ledgerIndexes, "")
	plan, err := EncodePlan(indexed, NewestLanguage)
	l.wantNoTrace(must(t, plan, err), isFull)
	l.wantNoTrace(pushOver(t, l.Machine, indexed), isFull)
	l.wantNoTrace(pushOver(t, l.Machine, ledger(2, "",
		oneWay(`migrate = function() for k = 1, rows:len() do rows:set(-k, { a = 1 }) end end`))), isFull)
	l.SetMaxSize("shop", 0)
	l.want(pushOver(t, l.Machine, indexed), `{"hash"`)
	l.want(pushOver(t, l.Machine, ledger(3, "", "")), `{"hash"`)
	l.limitTo(1000)
	l.want(rollbackOf(t, l.Machine), `{"hash"`)
}

func TestConversionStopsAtTheLimitUntilThatIsSet(t *testing.T) {
	l := convertingLedger(t)
	l.limitTo(7000)
	l.finish()
	size, limit := l.Size()
	n := l.stored("c")
	if n == 0 || n == manyRows || size > limit+500 || l.StoppedConversions() == nil {
		t.Fatalf("got %d converted rows, size %d of %d, stopped %v", n, size, limit,
			l.StoppedConversions())
	}
	if maps, _ := l.WaitingConversions(); maps != nil {
		t.Errorf("got %v that wait for memory, want none", maps)
	}
	l.wantAnswer(`"c":2500}`, "get", 2500)
	l.restart()
	l.limitTo(1 << 20)
	l.finish()
	if l.stored("c") != manyRows || l.StoppedConversions() != nil {
		t.Errorf("got %d converted rows, stopped %v", l.stored("c"), l.StoppedConversions())
	}
}

func TestLimitBoundsTheMemory(t *testing.T) {
	const limit = 4 << 20
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, options := range []string{"", ledgerIndexes} {
		l := installedIn(t, ledger(1, options, ""), NewestLanguage)
		l.SetMaxSize("shop", limit)
		before, got := heap(), ""
		for lo := 0; !strings.HasPrefix(got, isFull) && lo < limit/50; lo += 500 {
			got = l.call("fill", lo, lo+499)
		}
		if used := heap() - before; used > limit || used < limit/4 {
			t.Errorf("indexes %q: %d bytes in use under a limit of %d", options, used, limit)
		}
		runtime.KeepAlive(l)
	}
}

const herald = `return { name = "herald", version = 1, commands = {
  tell = function(size) emit("news", string.rep("x", size)) end } }`

func TestSizeLimitBoundsTheEvents(t *testing.T) {
	const size = 100_000
	l := installedIn(t, Source{Name: "herald.lua", Text: []byte(herald)}, NewestLanguage)
	want := func(n int64) {
		t.Helper()
		if got := l.EventBytes() / size; got != n {
			t.Errorf("got %d events, want %d", got, n)
		}
	}
	tell := func(n int) {
		for range n {
			l.call("tell", size)
		}
	}
	tell(30)
	want(30)
	l.SetMaxSize("shop", 4*(20*size+size/2))
	want(20)
	l.restart()
	tell(3)
	want(20)
	l.SetMaxSize("shop", 1024)
	want(10)
	l.SetMaxSize("shop", 0)
	tell(3)
	want(13)
}

func TestBoundOfEventsDependsOnNeitherBatchesNorSnapshots(t *testing.T) {
	source := Source{Name: "herald.lua", Text: []byte(herald)}
	batched, restored := installedIn(t, source, NewestLanguage), installedIn(t, source, NewestLanguage)
	for round, limit := range []int64{0, 8 << 20, 1, 0, 5 << 20, 64 << 20, 1} {
		batched.SetMaxSize("shop", limit)
		restored.SetMaxSize("shop", limit)
		var batch []core.Entry
		for i := range 30 {
			tell := encode(t, "tell", (round+i*i)%7*40_000)
			restored.do(tell)
			if i%10 == 0 {
				restored.restart()
			}
			batch = append(batch, commandEntry(restored.index, tell))
		}
		apply(t, batched.Machine, batch)
		if batched.Digest() != restored.Digest() || batched.EventBytes() != restored.EventBytes() {
			t.Fatalf("round %d: the replicas differ, with %d and %d bytes of events", round,
				batched.EventBytes(), restored.EventBytes())
		}
	}
}

func TestEventsAreGrowthUntilTheyReplaceOthers(t *testing.T) {
	l := installedIn(t, Source{Name: "herald.lua", Text: []byte(herald)}, NewestLanguage)
	tell := encode(t, "tell", 100)
	for _, grows := range []bool{true, false} {
		l.WatchGrowth(true)
		for range 4200 {
			l.do(tell)
		}
		if got := l.ExpectedGrowth(tell); got > 0 != grows {
			t.Errorf("got %d, want growth: %t", got, grows)
		}
		l.WatchGrowth(false)
	}
}

func TestEventsCostTheirUserTime(t *testing.T) {
	l := installedIn(t, Source{Name: "herald.lua", Text: []byte(herald)}, NewestLanguage)
	got := map[string]int{}
	l.ReportCosts(func(user string, _ int64, bytes int) { got[user] += bytes })
	l.call("tell", 100_000)
	entries := []core.Entry{{Data: encode(t, "tell", 1)}, {Data: encode(t, "tell", 100_000)}}
	entries[0].Index, entries[1].Index = 100, 101
	if _, err := l.ApplyAs(nil, entries, []string{"ann", "bob"}); err != nil {
		t.Fatal(err)
	}
	if got["ann"] > 100 || got["bob"] < 100_000 {
		t.Errorf("got the bytes %v", got)
	}
}
