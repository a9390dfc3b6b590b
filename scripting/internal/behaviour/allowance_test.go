package behaviour

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

const builderOfTexts = `local rows = state.map("rows")
local function text(i) return string.rep(i % 10, 500000) end
local function build(n)
  local list = {}
  for i = 1, n do list[i] = text(i) end
  return list
end
return { name = "texts", version = 1, limits = { steps = 50000000 },
  commands = {
    build = function(n) rows:set("built", #build(n)) end,
    take = function(n) rows:delete("built") return build(n) end,
    put = function(i) rows:set(i, text(i)) end,
    del = function(i, n) rows:delete(i) return n and string.rep("x", n) end,
    exempt = function(i) state.exempt(function() rows:set(i, text(i)) end) end,
    later = function(n) timer.at(0, "build", n) end,
  },
  queries = { count = function(n) return #build(n) end } }`

// withMemory returns a machine whose entries have a memory bound.
func withMemory(t *testing.T, language uint32, exempt, peak, result int64) *living {
	l := withBounds(t, Source{Name: "texts.lua", Text: []byte(builderOfTexts)}, language)
	l.SetBound(math.MaxInt64, noRoom)
	l.SetMemoryBound(exempt, peak, result)
	return l
}

func TestCallAllocatesOnlyWhatItsBoundAllows(t *testing.T) {
	const tooMuch = "memory-full: the call allocates more than 16384 KiB"
	for _, language := range []uint32{OldestLanguage, 6, NewestLanguage} {
		l := withMemory(t, language, 1, 1, 1)
		l.wantNoTrace(encode(t, "build", 40), tooMuch)
		l.want(encode(t, "take", 0), "")
		l.SetMemoryBound(1<<30, 32<<20, 1)
		if got := l.call("build", 40); strings.Contains(got, "full") {
			t.Errorf("language %d, with room: got %s", language, got)
		}
		if got := writerOf(l).Limits().Bytes; got != 64<<20 {
			t.Errorf("language %d: the limit has become %d", language, got)
		}
	}
	l := withMemory(t, NewestLanguage, 1<<30, 1, 1)
	var puts [][]byte
	for i := range 40 {
		puts = append(puts, encode(t, "put", i))
	}
	l.wantNoTrace(transaction(puts...), tooMuch)
	query := batch.Item{Kind: batch.Query, Data: encode(t, "count", 40)}
	l.wantNoTrace(batch.Batch{IsTransaction: true, Items: []batch.Item{query}}.Append(nil), tooMuch)
}

func TestCommandWhoseResultHasNoRoomIsUndone(t *testing.T) {
	const tooLong = "memory-full: the result has more than"
	l := withMemory(t, NewestLanguage, 1<<30, 1<<30, 1_200_000)
	l.call("build", 1)
	l.wantNoTrace(encode(t, "take", 3), tooLong)
	l.wantNoTrace(transaction(slices.Repeat([][]byte{encode(t, "take", 1)}, 3)...), tooLong)
	l.want(encode(t, "take", 2), `["111`)
	l.SetMemoryBound(1<<30, 1<<20, 1<<30)
	l.wantNoTrace(encode(t, "take", 1), tooLong)
}

func TestExemptGrowthEndsAtTheMemoryBound(t *testing.T) {
	l := withMemory(t, NewestLanguage, 1_200_000, 1<<30, 1<<30)
	l.SetBound(0, noRoom)
	l.call("exempt", 1)
	l.call("exempt", 2)
	l.wantNoTrace(encode(t, "exempt", 3), "memory-full: the machine would grow")
	l.wantNoTrace(transaction(encode(t, "exempt", 3)), "memory-full: the machine would grow")
	if size, _ := l.Size(); size < 1_000_000 {
		t.Errorf("got the size %d, want that of two texts", size)
	}
}

func TestTimerWaitsForTheMemoryOfItsCall(t *testing.T) {
	l := withMemory(t, 7, 1<<30, 1, 1)
	l.call("later", 40)
	l.do(Fire())
	l.wantTimers(0, 1)
	if least, _, _ := l.RoomFor([]byte(calls.Resume)); least < minCallBytes {
		t.Errorf("it waits for %d bytes, want at least those that it has had", least)
	}
}

func TestBoundThatMustShrinkLetsOnlyDeletionsPass(t *testing.T) {
	l := withMemory(t, NewestLanguage, 0, 0, 0)
	l.call("put", 1)
	l.call("put", 2)
	l.SetBound(-1, &core.Failure{Code: "keys_full"})
	pipeline := batch.Batch{Items: []batch.Item{{Kind: batch.Command, Data: encode(t, "del", 1)}}}
	for _, call := range [][]byte{
		encode(t, "put", 1), encode(t, "del", 9), encode(t, "del", 1, 600_000), pipeline.Append(nil),
		transaction(encode(t, "del", 9)),
	} {
		l.wantNoTrace(call, "keys_full")
	}
	if got := l.ExpectedGrowth(encode(t, "del", 1)); got != -1 {
		t.Errorf("got the growth %d for a function that has deleted nothing, want -1", got)
	}
	l.call("del", 1, 1000)
	l.do(transaction(encode(t, "del", 2)))
	if size, _ := l.Size(); size > 1000 {
		t.Errorf("got the size %d after all was deleted", size)
	}
}

// migrator returns a later version of builderOfTexts with a function migrate, which does nothing on
// an empty machine.
func migrator(language uint32, body string) Source {
	field := "migrate = function() if rows:len() > 0 then " + body + " end end,"
	if language > oldLanguage {
		field = oneWay(field, "rows")
	}
	return laterBuilder(field)
}

func laterBuilder(field string) Source {
	text := strings.Replace(builderOfTexts, "version = 1,", "version = 2, "+field, 1)
	return Source{Name: "texts.lua", Text: []byte(text)}
}

func TestMigrationHasTheBoundOfItsEntry(t *testing.T) {
	const tooMuch = "memory-full: the call allocates more than 16384 KiB"
	for _, language := range []uint32{OldestLanguage, NewestLanguage} {
		l := withMemory(t, language, 1<<30, 1, 1)
		l.call("put", 1)
		l.SetBound(0, noRoom)
		ok := func(data []byte, err error) []byte { return must(t, data, err) }
		running, _ := l.Running()
		push := func(body string) []byte {
			return ok(EncodePushIn(migrator(language, body), running.Hash, language))
		}
		if _, isBoundable, _ := l.RoomFor(push("")); !isBoundable {
			t.Error("a push gets no bound")
		}
		l.wantNoTrace(push("build(40)"), tooMuch)
		l.wantNoTrace(ok(EncodePlan(migrator(NewestLanguage, "build(40)"), NewestLanguage)), tooMuch)
		l.wantNoTrace(push("rows:set(2, text(2))"), noRoom.Code)
		l.wantNoTrace(push("timer.at(1e15, 'put', string.rep('x', 9000))"), noRoom.Code)
		l.SetBound(-1, noRoom)
		l.wantNoTrace(push(""), noRoom.Code)
		l.SetBound(0, noRoom)
		l.want(push("rows:delete(1) rows:set(2, text(2)) rows:set('migrated', true)"), "{")
		if got := writerOf(l).Limits().Bytes; got != 64<<20 {
			t.Errorf("language %d: the limit has become %d", language, got)
		}
	}
}

func TestOldRollbackIsBoundedOnlyByTheMemory(t *testing.T) {
	for body, want := range map[string]string{
		"build(40)":            "memory-full: the call allocates",
		"rows:set(1, text(1))": "{",
		"for i = 1, 3 do rows:set(i, text(i)) end": "memory-full: the machine would grow",
	} {
		l := withMemory(t, oldLanguage, 1_200_000, 1, 1)
		l.SetBound(0, noRoom)
		ok := func(data []byte, err error) []byte { return must(t, data, err) }
		l.want(pushOver(t, l.Machine, laterBuilder("rollback = function() "+body+" end,")), "{")
		second, _ := l.Running()
		l.want(ok(EncodeRollback(second.Hash)), want)
		if l.Version() == 2 {
			l.want(ok(encodeRollbackSkipping(second.Hash)), "{")
		}
	}
}

func TestMachineTellsTheGrowthThatABoundHasRefused(t *testing.T) {
	l := withMemory(t, NewestLanguage, 0, 0, 0)
	l.SetBound(100_000, noRoom)
	l.wantNoTrace(encode(t, "put", 1), noRoom.Code)
	l.wantNoTrace(transaction(encode(t, "put", 1), encode(t, "put", 2)), noRoom.Code)
	if got, again := l.TakeRefusedGrowth(), l.TakeRefusedGrowth(); got/100_000 != 10 || again != 0 {
		t.Errorf("got %d and then %d, want the size of two texts and then 0", got, again)
	}
}

func TestMachineTellsTheExemptGrowthThatABoundHasRefused(t *testing.T) {
	l := withMemory(t, NewestLanguage, 100_000, 1<<30, 1)
	l.wantNoTrace(encode(t, "exempt", 1), "memory-full: the machine would grow")
	if got := l.TakeRefusedGrowth(); got/100_000 != 5 {
		t.Errorf("got %d, want the size of a text", got)
	}
}

func TestMachineTellsThePeakOfEntriesThatLeaveNothing(t *testing.T) {
	l := withBounds(t, Source{Name: "texts.lua", Text: []byte(builderOfTexts)}, NewestLanguage)
	l.want(transaction(encode(t, "put", 1), encode(t, "del", 1)), "")
	if got := l.TakePeak(); got/100_000 != 5 {
		t.Errorf("got %d, want the size of a text", got)
	}
	l.call("build", 40)
	if got, again := l.TakePeak(), l.TakePeak(); got < 40*500_000 || again != 0 {
		t.Errorf("got %d and then %d, want the size of 40 texts and then 0", got, again)
	}
	for body, isLarge := range map[string]bool{"": false, "build(40)": true} {
		l := withBounds(t, Source{Name: "texts.lua", Text: []byte(builderOfTexts)}, NewestLanguage)
		l.call("put", 1)
		running, _ := l.Running()
		push, err := EncodePushIn(migrator(NewestLanguage, body), running.Hash, NewestLanguage)
		l.want(must(t, push, err), "{")
		if got := l.TakePeak(); got > 40*500_000 != isLarge || got > 50*500_000 {
			t.Errorf("after the migration %q: got %d", body, got)
		}
	}
}

func TestOnlyACommandWithoutAWebhookIsPublic(t *testing.T) {
	for route, want := range map[string]bool{
		`["POST /a"] = f`: true, `["GET /a"] = f`: false,
		`["POST /a"] = { webhook = "pay", run = f }`: false,
	} {
		text := `local function f() end return { name = "a", version = 1, routes = { ` + route + ` } }`
		l := installedIn(t, Source{Name: "a.lua", Text: []byte(text)}, NewestLanguage)
		if got := l.Machine.HasPublicCommands(); got != want {
			t.Errorf("%s: got %t", route, got)
		}
	}
}

func TestNewIndexesHaveTheMemoryBound(t *testing.T) {
	l := withBounds(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, 3500)
	running, _ := l.Running()
	next := ledger(2, ledgerIndexes, "")
	data, err := EncodePushIn(next, running.Hash, NewestLanguage)
	push := must(t, data, err)
	l.SetBound(math.MaxInt64, noRoom)
	leave := func(room int64) { l.SetMemoryBound(sizeOf(l)+room, 1<<30, 1<<20) }

	leave(50_000) // enough for a step, but not for all
	l.wantNoTrace(push, "memory-full: the new indexes need more than 48 KiB")
	l.prepare(next)
	l.step()
	leave(1000)
	l.step()
	if got := l.ask(progressQuery); !strings.Contains(got, `"builds":[]`) || l.IsWorking() {
		t.Errorf("got %s without room", got)
	}
	leave(50_000)
	l.prepare(next)
	l.finish()
	leave(0)
	l.want(push, "{")
}

var padding = oneWay(converting(`row.pad = string.rep("x", 500) return row`))

func TestConversionStopsAtTheMemoryBound(t *testing.T) {
	l := withBounds(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	l.do(pushOver(t, l.Machine, ledger(2, "", padding)))
	most := sizeOf(l) + 700_000
	l.SetBound(math.MaxInt64, noRoom)
	l.SetMemoryBound(most, 1<<30, 1<<20)
	l.finish()
	if sizeOf(l) > most || l.StoppedConversions() == nil {
		t.Errorf("got the size %d, want a stop before %d", sizeOf(l), most)
	}
	if maps, least := l.WaitingConversions(); len(maps) != 1 || least < 500 || least > 520 {
		t.Errorf("got %v that wait for %d bytes, want one map and the growth of a row", maps, least)
	}
	l.wantAnswer("more memory; the conversion then continues by itself", progressQuery)
	running, _ := l.Running()
	prepare, err := EncodePrepare(ledger(3, "", padding), running.Hash)
	const recorded = `"memory-full: a node has no memory for the converted rows. Delete rows, or ` +
		`give the nodes more memory; machine set --max-size then continues the conversion"`
	if got := l.do(must(t, prepare, err)); !strings.Contains(got, recorded) {
		t.Errorf("got %s, want the failure that earlier versions record, %s", got, recorded)
	}
	l.SetBound(0, nil)
	l.SetMaxSize("shop", 0)
	l.finish()
	if sizeOf(l) < most+1_000_000 || l.StoppedConversions() != nil {
		t.Errorf("got the size %d, stopped %v", sizeOf(l), l.StoppedConversions())
	}
}

func TestIdleMachineFreesADroppedIndex(t *testing.T) {
	l := withBounds(t, ledger(1, `order = "b"`, ""), NewestLanguage)
	l.call("fill", 1, 2*minUnfreed)
	before, _, _, _ := l.MemoryUse()
	l.do(pushOver(t, l.Machine, ledger(2, "", "")))
	if l.Unfreed() == 0 {
		t.Fatal("the machine asks for no entries that would free the index")
	}
	l.do(Fire())
	if held, _, _, _ := l.MemoryUse(); l.Unfreed() != 0 || held > before*3/4 {
		t.Errorf("got %d of %d bytes, and %d to free", held, before, l.Unfreed())
	}
}

func TestConversionTakesTheRowsThatFitItsShare(t *testing.T) {
	l := withBounds(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	l.do(pushOver(t, l.Machine, ledger(2, "", padding)))
	l.SetBound(math.MaxInt64, noRoom)
	began := sizeOf(l)
	for i := 0; i < 300 && l.IsWorking(); i++ {
		most := sizeOf(l) + 50_000 // a tenth of a whole step
		l.SetMemoryBound(most, 1<<30, 1<<20)
		l.step()
		if sizeOf(l) > most {
			t.Fatalf("got the size %d, want at most %d", sizeOf(l), most)
		}
	}
	if sizeOf(l) < began+manyRows*500 || l.StoppedConversions() != nil {
		t.Errorf("got the growth %d, stopped %v", sizeOf(l)-began, l.StoppedConversions())
	}
}

func TestConversionThatShrinksMostRowsNeedsNoRoom(t *testing.T) {
	l := withBounds(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	first := oneWay(converting(`row.pad = key % 10 == 1 and "" or ("x"):rep(100) return row`))
	l.do(pushOver(t, l.Machine, ledger(2, "", first)))
	l.finish()
	second := strings.TrimSuffix(first, "},") + `, { name = "n", rollback = false,
		discards = { "rows.pad" }, ` + converting(`row.pad = "x" return row`) + " } }"
	l.want(pushOver(t, l.Machine, ledger(3, "", second)), "{") // the first row grows
	began := sizeOf(l)
	l.SetBound(math.MaxInt64, noRoom)
	for i := 0; i < 100 && l.IsWorking(); i++ {
		l.SetMemoryBound(sizeOf(l), 1<<30, 1<<20)
		l.step()
	}
	if sizeOf(l) > began-9000*99 || l.StoppedConversions() != nil {
		t.Errorf("got the growth %d, stopped %v", sizeOf(l)-began, l.StoppedConversions())
	}
}
