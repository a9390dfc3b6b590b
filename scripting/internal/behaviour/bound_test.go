package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

var noRoom = &core.Failure{Code: core.CodeDiskFull, Message: "no room"}

func (l *living) wantAwaiting(want bool) {
	l.t.Helper()
	if got := l.AwaitsRoom(); got != want {
		l.t.Errorf("index %d: awaits room: got %t, want %t", l.index, got, want)
	}
}

func TestBoundRefusesOnlyWhatGrowsInThisCall(t *testing.T) {
	txn := func(op, key string) []byte {
		write := map[string]any{"op": op, "key": key}
		if op == "put" {
			write["value"] = "value"
		}
		return encode(t, "txn", []any{}, []any{write})
	}
	l := withBounds(t, NewestKV(), NewestLanguage)
	for _, key := range []string{"a", "b", "c"} {
		l.call("put", key, "value")
	}
	l.SetBound(0, noRoom)
	put := encode(t, "put", "n", "value")
	for _, grows := range [][]byte{
		put, txn("put", "new"), transaction(put), encode(t, "put_all", map[string]any{"new": "v"}),
	} {
		l.wantNoTrace(grows, noRoom.Error())
	}
	if got := l.ExpectedGrowth(txn("del", "a")); got != 1 {
		t.Errorf("after a refusal: got the growth %d, want 1", got)
	}
	for _, fits := range [][]byte{
		txn("del", "a"), encode(t, "put", "b", "other"), transaction(put, encode(t, "del", "c")),
	} {
		if got := l.do(fits); strings.Contains(got, noRoom.Code) {
			t.Errorf("index %d: got %s", l.index, got)
		}
	}
	if got := l.ExpectedGrowth(txn("del", "b")); got != -1 {
		t.Errorf("after a deletion: got the growth %d, want -1", got)
	}
}

func TestDeletionsOfSmallRedisKeysPassForGood(t *testing.T) {
	for _, refusal := range []*core.Failure{nil, noRoom} {
		l := withBounds(t, NewestRedis(), NewestLanguage)
		for i := range trialCalls + 10 {
			l.call("set", fmt.Sprint(i), "1")
		}
		l.SetBound(0, refusal)
		for i := range trialCalls + 10 {
			data := batch.Batch{Items: []batch.Item{
				{Kind: batch.Command, Data: encode(t, "del", fmt.Sprint(i))},
				{Kind: batch.Command, Data: encode(t, "serve_blocked")},
			}}.Append(nil)
			if e, got := l.ExpectedGrowth(data), l.do(data); e != -1 || strings.Contains(got, "full") {
				t.Fatalf("bound %v, key %d: got the growth %d and %s", refusal, i, e, got)
			}
		}
	}
}

func TestRedisMovesPassUnderABound(t *testing.T) {
	l := withBounds(t, NewestRedis(), NewestLanguage)
	l.call("rpush", "q", "a", "b", "c", "d", "e")
	l.SetBound(0, noRoom)
	for _, move := range [][]byte{
		encode(t, "lmove", "q", "w1", "left", "right"), encode(t, "rpoplpush", "q", "w2"),
		encode(t, "blmove", "q", "w3", "left", "right", "1"), encode(t, "brpoplpush", "q", "w4", "1"),
	} {
		data := batch.Batch{Items: []batch.Item{
			{Kind: batch.Command, Data: move}, {Kind: batch.Command, Data: encode(t, "serve_blocked")},
		}}.Append(nil)
		before, got := l.ExpectedGrowth(data), l.do(data)
		if after := l.ExpectedGrowth(data); before > 0 || after > 0 || strings.Contains(got, "full") {
			t.Errorf("%q: got %q, and the growth %d, then %d", move, got, before, after)
		}
	}
	move := encode(t, "rpoplpush", "q", "w5")
	publish := encode(t, "publish", "c", strings.Repeat("x", 999))
	l.wantNoTrace(transaction(move, publish), noRoom.Error())
	if got := l.do(transaction(move)); strings.Contains(got, "full") {
		t.Errorf("in a transaction: got %q", got)
	}
}

func TestEventsGrowUnderABound(t *testing.T) {
	l := withBounds(t, Source{Name: "herald.lua", Text: []byte(herald)}, NewestLanguage)
	l.SetBound(0, noRoom)
	l.wantNoTrace(encode(t, "tell", 100), noRoom.Error())
}

const stocker = `local rows = state.map("rows")
return { name = "stocker", version = 1,
  commands = {
    put = function(key, n) if n then rows:set(key, ("x"):rep(n)) else rows:delete(key) end end,
    later = function(key, n) timer.at(0, "put", key, n) end,
  },
  queries = { keys = function() return table.concat(rows:keys(), ",") .. "." end } }`

func TestTimersWaitForRoomWithoutEntries(t *testing.T) {
	for _, language := range []uint32{7, NewestLanguage} {
		l := withBounds(t, Source{Name: "stocker.lua", Text: []byte(stocker)}, language)
		l.call("put", "old", 100)
		l.call("later", "large", 9000)
		l.call("later", "small", 3000)
		l.call("later", "old")
		l.SetBound(0, noRoom)
		l.do(Fire())
		l.wantAnswer(`"."`, "keys")
		l.wantTimers(0, 2)
		least, _, _ := l.RoomFor([]byte(calls.Resume))
		if _, isDue := l.NextTimer(); isDue || least < 2900 || least > 3100 {
			t.Errorf("a timer is due: %t; the least growth is %d, want about 3000", isDue, least)
		}
		l.restart()
		l.SetLevel(core.LevelBounds)
		for _, want := range []string{`"small."`, `"large,small."`} {
			l.wantAwaiting(true)
			size, _ := l.Size()
			l.SetBound(size+least, noRoom)
			l.do([]byte(calls.Resume))
			l.do(Fire())
			l.wantAnswer(want, "keys")
			least, _, _ = l.RoomFor([]byte(calls.Resume))
		}
		l.wantAwaiting(false)
		l.wantTimers(0, 0)
	}
}

func TestTimerWaitsAtTheSizeLimitUntilItFits(t *testing.T) {
	l := withBounds(t, Source{Name: "stocker.lua", Text: []byte(stocker)}, 7)
	l.call("put", "old", 5000)
	l.call("later", "new", 3000)
	l.limitTo(1000)
	l.do(Fire())
	l.wantAwaiting(false)
	l.call("put", "old")
	l.wantAwaiting(true)
	l.do([]byte(calls.Resume))
	l.do(Fire())
	l.wantAnswer(`"new."`, "keys")
}

func TestAnswersWaitForRoom(t *testing.T) {
	l := withBounds(t, payer(1, `paid:set(id, answer.body)`), NewestLanguage)
	l.call("pay", 1)
	l.call("pay", 2)
	l.SetBound(0, noRoom)
	l.want(EncodeAnswer("bank:2-1", 200, []byte(strings.Repeat("x", 2000))), "true")
	l.want(EncodeAnswer("bank:3-1", 200, []byte("fits the room of its call")), "true")
	l.wantAnswer("fits", "get", 2)
	l.wantLoad(0, 1)
	l.restart()
	l.SetLevel(core.LevelBounds)
	l.wantAwaiting(true)
	l.do([]byte(calls.Resume))
	l.wantAnswer("xxx", "get", 1)
	l.wantLoad(0, 0)
	l.wantAwaiting(false)
}

func TestResumeNeedsItsLevel(t *testing.T) {
	l := installedIn(t, Default(), NewestLanguage)
	l.SetLevel(core.LevelBounds - 1)
	l.wantNoTrace([]byte(calls.Resume), BadArguments)
	for _, level := range []core.FeatureLevel{core.LevelBounds - 1, core.LevelBounds} {
		l.SetLevel(level)
		if got := l.IsPublic([]byte(calls.Resume)); got != (level == core.LevelBounds) {
			t.Errorf("level %d: needs no user: got %t", level, got)
		}
	}
}
