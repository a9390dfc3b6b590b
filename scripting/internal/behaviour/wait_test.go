package behaviour

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

const waitingScript = TypesDirective + `
local jobs = state.map("jobs")
local function take(ms)
  local id = jobs:first()
  if not id then return wait({ "added" }, ms) or "none" end
  jobs:delete(id)
  return id
end
return { name = "w", version = 1, commands = {
  add = function(id) jobs:set(id, true) emit("added") end,
  say = function(topic, n) for _ = 1, n do emit(topic) end end,
  ---@param ms? integer
  take = function(ms) return take(ms) end,
  busy = function() wait({ "added" }) fail("busy", "still") end,
  timed = function() return ctx.time() > 0 and math.random(1) and take() end,
  beat = function() jobs:set("beat", true) return take() end,
  caught = function() pcall(jobs.set, jobs, "x", true) return take() end,
  numbered = function() pcall(ctx.index) return take() end,
  loud = function() pcall(emit, "x") return take() end,
  late = function() take() jobs:set("late", true) end,
  other = function() wait({ "added" }, nil, { 1 }) end,
  crash = function() return take() + 1 end,
  never = function() return 1 end,
} }`

func waitingMachine(t *testing.T, language uint32) *living {
	return installedIn(t, Source{Name: "w.lua", Text: []byte(waitingScript)}, language)
}

func (l *living) poll(call []byte, mayWait bool, since core.Index, marks string) string {
	return shown1(l.t, l.Query(encode(l.t, names.Poll, string(call), mayWait, int64(since), marks)))
}

func TestPollAnswersOnlyWhatAnEntryWouldWithoutWriting(t *testing.T) {
	l, added := waitingMachine(t, NewestLanguage), markOf("added")
	before := l.Digest()
	for _, c := range []struct {
		call        []byte
		first, last string
	}{
		{encode(t, "take", 500), `"500 ` + added + `"`, `["none"]`},
		{byName("take"), `"0 ` + added + `"`, `["none"]`},
		{encode(t, "timed"), `"0 ` + added + `"`, `["none"]`},
		{encode(t, "busy"), `"0 ` + added + `"`, "busy: still"},
		{encode(t, "other"), "true", "[null]"},
		{encode(t, "crash"), `"0 ` + added + `"`, "true"},
		{encode(t, "late"), `"0 ` + added + `"`, "true"},
		{encode(t, "beat"), "true", "true"}, {encode(t, "caught"), "true", "true"},
		{encode(t, "numbered"), "true", "true"}, {encode(t, "loud"), "true", "true"},
		{encode(t, "never"), "true", "true"}, {encode(t, "take", "soon"), "true", "true"},
		{encode(t, "nothing"), "true", "true"}, {Fire(), "true", "true"},
	} {
		for range 100 { // some calls are sampled for prefetching
			first, last := l.poll(c.call, true, 0, ""), l.poll(c.call, false, 0, "")
			if first != c.first || last != c.last {
				t.Fatalf("%q: got %s and %s, want %s and %s", c.call, first, last, c.first, c.last)
			}
		}
	}
	if l.Digest() != before {
		t.Error("a poll has changed the state")
	}
	l.want(encode(t, "take"), `"none"`)
}

func TestPollRunsOnlyAfterAnEventOrAGap(t *testing.T) {
	l, take, added := waitingMachine(t, NewestLanguage), encode(t, "take"), markOf("added")
	since := l.index
	expect := func(marks, want string) {
		t.Helper()
		if got := l.poll(take, true, since, marks); got != want {
			t.Errorf("at %d since %d: got %s, want %s", l.index, since, got, want)
		}
	}
	l.do(encode(t, "say", "other", 1))
	expect(added, "null")
	expect("", `"0 `+added+`"`)
	l.do(encode(t, "add", "a"))
	expect(markOf("x")+","+added, "true")
	for range 5 {
		l.do(encode(t, "say", "other", 1000))
	}
	expect(added, "true")
	since = l.index
	expect(added, "null")
	next := strings.Replace(waitingScript, "version = 1", "version = 2", 1)
	l.do(pushOver(t, l.Machine, Source{Name: "w.lua", Text: []byte(next)}))
	expect(added, "true")
}

func TestCommandThatWaitsIsUndoneAndCheckedAsItself(t *testing.T) {
	l := waitingMachine(t, NewestLanguage)
	waiting := func(call []byte) []byte { return encode(t, names.Wait, string(call)) }
	l.wantNoTrace(waiting(encode(t, "take", 7)), fmt.Sprint("@wait: 7 ", markOf("added")))
	l.wantNoTrace(waiting(encode(t, "other")), "no_wait")
	l.wantNoTrace(waiting(Fire()), "unknown_command")
	l.do(encode(t, "add", "a"))
	l.want(waiting(byName("take")), `"a"`)
	if f := l.Admit(waiting(encode(t, "take", "soon"))); f == nil || f.Code != BadArguments {
		t.Errorf("a string for an integer: got %v", f)
	}
	want := core.Action{Kind: access.Command, Name: "take"}
	command, _ := l.ActionOf(waiting(byName("take")), false)
	query, _ := l.ActionOf(encode(t, names.Poll, string(encode(t, "take")), true, 0, ""), true)
	if command != want || query != want {
		t.Errorf("got %v and %v, want %v", command, query, want)
	}
	l = waitingMachine(t, Language)
	l.wantNoTrace(waiting(encode(t, "take")), "unknown_command: w has no '@wait'")
	if got := l.poll(encode(t, "take"), true, 0, ""); !strings.HasPrefix(got, UnknownQuery) {
		t.Errorf("version 6: got %s", got)
	}
}

// markOf returns the mark by which a client that waits names a topic.
func markOf(topic string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(topic))) }
