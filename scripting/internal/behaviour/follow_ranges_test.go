package behaviour

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// mailboxes returns a script in which user u has the rows from 1000·u on, and a map within a row.
// Even versions have another index, and each version converts the rows.
func mailboxes(version int) Source {
	return Source{Name: "mail.lua", Text: fmt.Appendf(nil, `local version = %d
local indexes = { user = { "u", "at" }, tag = { "u", "tags", "at", each = "tags" } }
if version %% 2 == 0 then indexes.text = { "u", "text" } end
local rows = state.map("rows", { indexes = indexes, order = "at", scan = true, expires = true,
  changes = true })
local users = state.map("users", { changes = true })
local notes = state.map("notes", { of = users, order = "value", scan = true })
local long = state.map("long")
local function map(u, name) return name == "notes" and notes:of(u) or rows end
local function put(u, i, at, text, tags)
  rows:set(1000 * u + i, { u = u, at = at, text = text, tags = tags, form = version })
end
local function wide(u, i) return u .. ("\255"):rep(300) .. i end
local function store(m, key, v) if v == nil then m:delete(key) else m:set(key, v) end end
local migrations = {}
for v = 2, version do
  migrations[v - 1] = { name = "v" .. v, rollback = false, discards = { "rows.form" },
    convert = { rows = function(row) row.form = v return row end } }
end
return { name = "mail", version = version, migrations = migrations,
  commands = {
    put = put,
    join = function(u) users:set(u, true) end,
    leave = function(u) users:delete(u) users:set(u, true) end,
    note = function(u, i, v) store(notes:of(u), 1000 * u + i, v) end,
    long = function(u, i, v) store(long, wide(u, i), v) end,
    delete = function(u, i) rows:delete(1000 * u + i) end,
    rename = function(u, i, j) rows:rename(1000 * u + i, 1000 * u + j) end,
    expire = function(u, i, ms) rows:expire(1000 * u + i, ctx.time() + ms) end,
    fill = function(u, n) for i = 0, n - 1 do put(u, i, i %% 20, "f", { i %% 3 }) end end,
    jot = function(u, n) for i = 0, n - 1 do notes:of(u):set(1000 * u + i, i %% 20) end end,
    remove = function(u, name, o)
      if not o.all then o.skip = o.skip or 0 end
      map(u, name):remove(o)
    end,
    fails = function(u, i)
      put(u, i, i, "x")
      rows:remove { by = "user", prefix = { u } }
      fail("no")
    end,
  },
  queries = {
    call = function(u, name, method, ...) local m = map(u, name) return { m[method](m, ...) } end,
    loop = function(u, name, lo, hi, n)
      local all = {}
      for k, v in map(u, name):pairs(lo, hi) do
        all[#all + 1] = { k, v }
        if #all == n then break end
      end
      return all
    end,
    stamps = function(u, ...)
      local all = {}
      for i, k in ipairs(rows:keys(...)) do
        all[i] = { k, rows:changed(k), rows:expires(k) or 0 }
      end
      return all
    end,
    some = function(u, n, step)
      local all = {}
      for i = 1, n do all[i] = rows:get(1000 * u + i * step) or false end
      return all
    end,
    long = function(u, i, j) return long:range(wide(u, i), wide(u, j)) end,
    all = function(u) return rows:range(1000 * u, 1000 * u + 1000) end,
  },
}`, version)}
}

// follower is a client that follows a query, and knows only tags.
type follower struct {
	call   []byte
	user   int // it reads only the rows of this one; zero: any
	tag    string
	answer string
	mayRun bool // an earlier write may make it run
}

// refresh gets the answer and its tag, as a stream does.
func (f *follower) refresh(t *testing.T, v core.View) {
	t.Helper()
	got := v.Query(encode(t, names.Follow, string(f.call), ""))
	f.tag = ""
	if got.Failure != nil {
		f.answer = shown1(t, got)
		return
	}
	r := value.NewReader(got.Value)
	r.Array()
	tag, _ := r.Next()
	f.tag, f.answer = string(tag.Bytes), string(got.Value[r.Pos():])
}

// outdatedAmong returns a byte for each follower, which is zero if its tag holds.
func outdatedAmong(t *testing.T, v core.View, all ...*follower) []byte {
	t.Helper()
	var tags []byte
	for _, f := range all {
		tags = value.AppendString(tags, f.tag)
	}
	got := v.Query(encode(t, names.Outdated, string(tags)))
	if got.Failure != nil {
		t.Error(got.Failure)
		return bytes.Repeat([]byte{1}, len(all))
	}
	return got.Value[len(got.Value)-len(all):]
}

// mailTrial draws the commands and queries of mailboxes.
type mailTrial struct {
	*living
	*rand.Rand
	version int
}

const mailUsers, mailRows = 4, 24

type luaOptions = map[string]any

func (x *mailTrial) key(u int) int { return 1000*u + x.IntN(mailRows) }

// order draws an order of a map. isOwn says that it has only rows of the user.
func (x *mailTrial) order(u int, name string) (o luaOptions, isOwn bool) {
	o = luaOptions{"reverse": x.IntN(2) == 0}
	switch n := x.IntN(7); {
	case name == "notes":
		o["by"] = []string{"key", "value"}[n%2]
		return o, true
	case n < 2:
		o["by"] = []string{"key", "at"}[n]
	case n == 2:
		o["by"], o["prefix"] = "tag", []any{u, x.IntN(3)}
	case n == 3:
		o["by"], o["prefix"] = "text", []any{u, "f"}
	default:
		o["by"], o["prefix"] = "user", []any{u}
	}
	return o, o["prefix"] != nil
}

// choice draws the options of range.
func (x *mailTrial) choice(u int, name string) (o luaOptions, isOwn bool) {
	o, isOwn = x.order(u, name)
	for _, side := range []string{"from", "to"} {
		switch {
		case x.IntN(3) > 0:
		case o["by"] == "key" || o["by"] == "text":
			o[side] = x.key(u)
		default:
			o[side] = x.IntN(20)
		}
	}
	for _, cursor := range []string{"after", "through"} {
		if x.IntN(5) == 0 {
			o["limit"] = 1 + x.IntN(6)
			page, _ := DecodeValue(x.Query(encode(x.t, "call", u, name, "page", o)).Value)
			if list, _ := page.([]any); len(list) == 2 {
				o[cursor] = list[1]
			}
		}
	}
	o["open"] = []any{nil, "from", "to", "both"}[x.IntN(4)]
	if x.IntN(4) == 0 {
		o["skip"] = x.IntN(4)
	}
	o["limit"] = x.IntN(6)
	if x.IntN(4) == 0 {
		delete(o, "limit")
	}
	for name, v := range o {
		if v == nil {
			delete(o, name)
		}
	}
	return o, isOwn || o["by"] == "key" && o["from"] != nil && o["to"] != nil
}

func (x *mailTrial) newFollower() *follower {
	u, name := 1+x.IntN(mailUsers), []string{"rows", "rows", "notes"}[x.IntN(3)]
	lo, hi, n := x.key(u), x.key(u)+8, 1+x.IntN(6)
	args, isOwn := []any{"call", u, name}, true
	switch kind := x.IntN(16); kind {
	default:
		var o luaOptions
		o, isOwn = x.choice(u, name)
		args = append(args, []string{"range", "keys", "count", "page", "page"}[x.IntN(5)], o)
	case 0, 1:
		var o luaOptions
		o, isOwn = x.order(u, name)
		args = append(args, []string{"at", "rank"}[kind], []int{n, lo}[kind], o)
	case 2:
		args, isOwn = append(args, []string{"first", "last", "len"}[x.IntN(3)]), name == "notes"
	case 3:
		args, isOwn = append(args, "scan", x.Int64N(1<<52)*x.Int64N(2), n), name == "notes"
	case 4:
		args = append(args, "range", lo, hi, n)
	case 5:
		args = []any{"loop", u, name, lo, hi, n}
	case 6:
		args = [][]any{{"stamps", u, lo, hi, n}, {"call", u, "rows", "expiring", lo, hi}}[x.IntN(2)]
	case 7:
		args = []any{"stamps", u, luaOptions{"by": "user", "prefix": []any{u}, "limit": 4 * n}}
	case 8:
		args, isOwn = []any{"some", u, 20 * n, 2}, n < 4 // more keys are widened
	case 9:
		args = []any{"long", u, x.IntN(5), 5 + x.IntN(5)}
	}
	f := &follower{call: encode(x.t, args[0].(string), args[1:]...), mayRun: true}
	if isOwn {
		f.user = u
	}
	return f
}

// command draws one that writes only the rows of a user.
func (x *mailTrial) command(u int) []byte {
	i, v := x.IntN(mailRows), []any{nil, x.IntN(20), x.IntN(20)}[x.IntN(3)]
	switch n := x.IntN(40); {
	case n < 14:
		return encode(x.t, "put", u, i, v, []string{"f", "g"}[x.IntN(2)], []any{x.IntN(3), x.IntN(3)})
	case n < 21:
		return encode(x.t, "note", u, i, v)
	case n < 23:
		return encode(x.t, "long", u, i%10, v)
	case n < 26:
		return encode(x.t, "delete", u, i)
	case n < 28:
		return encode(x.t, "rename", u, i, x.IntN(mailRows))
	case n < 31:
		return encode(x.t, "expire", u, i, x.IntN(20))
	case n < 33:
		return transaction(x.command(u), x.command(u), x.command(u))
	case n < 37:
		return encode(x.t, []string{"fails", "leave", "fill", "jot"}[n-33], u, x.IntN(120))
	}
	name := []string{"rows", "notes"}[x.IntN(2)]
	if o, isOwn := x.choice(u, name); isOwn && x.IntN(2) == 0 {
		return encode(x.t, "remove", u, name, o)
	}
	return encode(x.t, "remove", u, name, luaOptions{"from": x.key(u), "to": 1000*u + 999})
}

// write applies an entry, and returns the users whose followers may have to run.
func (x *mailTrial) write() (touched [1 + mailUsers]bool) {
	var before [1 + mailUsers]string
	for u := range before {
		before[u] = x.ask("all", u)
	}
	u, isForAll := 1+x.IntN(mailUsers), x.IsWorking()
	switch n := x.IntN(100); {
	case n == 0:
		x.version++
		x.want(pushOver(x.t, x.Machine, mailboxes(x.version)), `{"hash"`)
		isForAll = true
	case n == 1: // the state goes back, and then on in another way
		var saved bytes.Buffer
		s, _ := x.Snapshot()
		_, _ = s.WriteTo(&saved) // Restore finds what is missing
		s.Release()
		x.do(x.command(u))
		isForAll = true
		if x.Restore(&saved) != nil {
			x.t.Fatal("the snapshot is refused")
		}
	case n < 8:
		x.do(Fire())
		u = 0
	default:
		x.do(x.command(u))
	}
	for other := range touched {
		touched[other] = isForAll || other == 0 || other == u || x.ask("all", other) != before[other]
	}
	return touched
}

// TestFollowersGetEveryChangeAndRunForNoOtherUser compares tags with running each query after each
// write. Some followers are checked late, so that they have several writes to catch up with.
func TestFollowersGetEveryChangeAndRunForNoOtherUser(t *testing.T) {
	for seed := range uint64(3) {
		x := &mailTrial{installedIn(t, mailboxes(1), NewestLanguage), rand.New(rand.NewPCG(seed, 1)), 1}
		all, spared := make([]*follower, 100), 0
		for u := 1; u <= mailUsers; u++ {
			x.call("join", u)
			x.call("fill", u, 4*u)
		}
		for i := range all {
			all[i] = x.newFollower()
		}
		for range 500 {
			touched := x.write()
			all[x.IntN(len(all))] = x.newFollower()
			v, _ := x.View()
			asked := slices.DeleteFunc(slices.Clone(all), func(f *follower) bool {
				f.mayRun = f.mayRun || touched[f.user]
				return x.IntN(8) == 0
			})
			for i, flag := range outdatedAmong(t, v, asked...) {
				f := asked[i]
				isSpared := !f.mayRun && f.tag != ""
				if flag == 0 && f.answer != string(v.Query(f.call).Value) {
					t.Fatalf("seed %d, entry %d: %s misses a change", seed, x.index, show(t, f.call))
				} else if flag != 0 && isSpared {
					t.Fatalf("seed %d, entry %d: %s runs for another user", seed, x.index, show(t, f.call))
				}
				// Equal digests can put off the run for a failed command or a restore.
				if isSpared {
					spared++
				} else if flag != 0 || x.IntN(2) == 0 {
					f.refresh(t, v)
					f.mayRun = false
				}
			}
			v.Release()
		}
		if spared < 10_000 {
			t.Errorf("seed %d: only %d followers had to be spared", seed, spared)
		}
	}
}

// evenRows returns a machine in which user 1 has rows and notes at 10, 12, … 18.
func evenRows(t *testing.T) *living {
	l := installedIn(t, mailboxes(1), NewestLanguage)
	l.call("join", 1)
	for i := 10; i < 20; i += 2 {
		l.call("put", 1, i, i, "t", []any{1})
		l.call("note", 1, i, i)
	}
	return l
}

// runsAfter reports whether a follower that is up to date has to run after some writes.
func runsAfter(l *living, f *follower, write func()) bool {
	l.t.Helper()
	v, _ := l.View()
	f.refresh(l.t, v)
	v.Release()
	if f.tag == "" {
		l.t.Fatalf("%s: %s", show(l.t, f.call), f.answer)
	}
	write()
	return isOutdated(l, f)
}

func isOutdated(l *living, f *follower) bool {
	v, _ := l.View()
	defer v.Release()
	return outdatedAmong(l.t, v, f)[0] != 0
}

func TestFollowerDependsOnlyOnWhatItHasVisited(t *testing.T) {
	inbox := func(more ...any) luaOptions {
		o := luaOptions{"by": "user", "prefix": []any{1}}
		for pair := range slices.Chunk(more, 2) {
			o[pair[0].(string)] = pair[1]
		}
		return o
	}
	for _, c := range []struct {
		lo, hi int // the first and the last row, from 8 to 20, whose write makes it run
		args   []any
	}{
		{8, 20, []any{"rows", "range", inbox()}},
		{8, 12, []any{"rows", "range", inbox("limit", 2)}},
		{8, 18, []any{"rows", "range", inbox("limit", 5)}},
		{8, 20, []any{"rows", "range", inbox("limit", 6)}},
		{16, 20, []any{"rows", "keys", inbox("limit", 2, "reverse", true)}},
		{8, 14, []any{"rows", "range", inbox("limit", 2, "skip", 1)}},
		{8, 14, []any{"rows", "page", inbox("limit", 2)}},
		{8, 20, []any{"rows", "page", inbox("limit", 5)}},
		{11, 15, []any{"rows", "count", inbox("from", 11, "to", 15)}},
		{12, 14, []any{"rows", "count", inbox("from", 11, "to", 15, "open", "both")}},
		{8, 12, []any{"rows", "range", inbox("by", "tag", "prefix", []any{1, 1}, "limit", 2)}},
		{13, 16, []any{"rows", "range", luaOptions{"by": "at", "from": 13, "limit": 2}}},
		{8, 14, []any{"rows", "at", 3, inbox()}},
		{14, 20, []any{"rows", "rank", 1014, inbox("reverse", true)}},
		{11, 14, []any{"rows", "range", 1011, 1019, 2}},
		{11, 16, []any{"rows", "range", 1011, 1017}},
		{8, 10, []any{"rows", "first"}}, {18, 20, []any{"rows", "last"}},
		{8, 10, []any{"notes", "first"}}, {18, 20, []any{"notes", "last"}},
		{16, 20, []any{"notes", "range", luaOptions{"by": "value", "reverse": true, "limit": 2}}},
		{11, 14, []any{"loop", 1, "rows", 1011, nil, 2}},
	} {
		l, f := evenRows(t), &follower{call: encode(t, "call", append([]any{1}, c.args...)...)}
		if c.args[0] == "loop" {
			f.call = encode(t, "loop", c.args[1:]...)
		}
		for i := 8; i <= 20; i++ {
			got := runsAfter(l, f, func() {
				l.call("put", 1, i, i, "other", []any{1})
				l.call("note", 1, i, float64(i)+0.5)
			})
			if want := c.lo <= i && i <= c.hi; got != want {
				t.Errorf("%v: runs after a write to row %d: got %t, want %t", c.args, i, got, want)
			}
			l.call("note", 1, i, i)
			if i%2 == 1 || i < 10 || i > 18 {
				l.call("delete", 1, i)
				l.call("note", 1, i, nil)
			}
		}
	}
}

func TestFollowerOfAPrefixOfKVIgnoresOtherKeys(t *testing.T) {
	l := installedIn(t, NewestKV(), NewestLanguage)
	for i := range 200 {
		l.call("put", fmt.Sprint("b/", i), i)
	}
	f := &follower{call: encode(t, "list", "b/")}
	for _, key := range []string{"a", "b", "b/", "b/7", "b0"} {
		want := strings.HasPrefix(key, "b/")
		for _, call := range [][]any{{"put", key, 1}, {"put", key, 1}, {"del", key}} {
			if got := runsAfter(l, f, func() { l.call(call[0].(string), call[1:]...) }); got != want {
				t.Errorf("runs after %v: got %t, want %t", call, got, want)
			}
		}
	}
}

// TestFollowerOutlivesTheKeptKeysOnlyIfItIsChecked writes more keys than a collection keeps.
func TestFollowerOutlivesTheKeptKeysOnlyIfItIsChecked(t *testing.T) {
	l, call := evenRows(t), encode(t, "all", 1)
	checked, idle := &follower{call: call}, &follower{call: encode(t, "some", 1, 20, 1)}
	flood := func(each func()) {
		for range 12 {
			l.call("fill", 2, 500)
			l.call("remove", 2, "rows", luaOptions{"from": 2001})
			each()
		}
	}
	runsAfter(l, checked, func() {})
	if !runsAfter(l, idle, func() {
		flood(func() {
			if isOutdated(l, checked) {
				t.Fatal("a follower that is checked runs for other rows")
			}
		})
	}) {
		t.Error("a tag holds although its writes are not known")
	}
	for name, write := range map[string]func(){
		"before a flood": func() { l.call("delete", 1, 10); flood(func() {}) },
		"after a flood":  func() { flood(func() {}); l.call("delete", 1, 12) },
		"in a large cut": func() {
			l.call("fill", 2, 999)
			l.call("fill", 3, 999)
			l.call("remove", 1, "rows", luaOptions{"all": true})
		},
	} {
		l.call("fill", 1, 20)
		if !runsAfter(l, checked, write) {
			t.Errorf("a write %s is missed", name)
		}
	}
}

// TestWriteBetweenAViewAndItsFirstFollowerIsNotMissed writes before any keys are kept.
func TestWriteBetweenAViewAndItsFirstFollowerIsNotMissed(t *testing.T) {
	l, f := evenRows(t), &follower{call: encode(t, "all", 1)}
	old, _ := l.View()
	defer old.Release()
	l.call("delete", 1, 10)
	f.refresh(t, old)
	l.call("put", 2, 1, 1)
	if !isOutdated(l, f) {
		t.Error("the write is missed")
	}
	if runsAfter(l, f, func() { l.call("put", 2, 2, 2) }) || outdatedAmong(t, old, f)[0] == 0 {
		t.Error("a new tag does not hold, or holds in the older view")
	}
}

func TestTagShowsNothingOfItsRanges(t *testing.T) {
	l := installedIn(t, NewestKV(), NewestLanguage)
	near := &follower{call: encode(t, "keys", "secret-a", "secret-b")}
	far := &follower{call: encode(t, "keys", "secret-a", "zzzzzzzz")}
	runsAfter(l, near, func() {})
	runsAfter(l, far, func() {})
	if strings.Contains(near.tag, "secret") || len(near.tag) != len(far.tag) {
		t.Errorf("got the tags %q and %q", near.tag, far.tag)
	}
	other := installedIn(t, NewestKV(), NewestLanguage)
	other.call("put", "secret-aa", 1)
	if !isOutdated(other, near) {
		t.Error("the tag holds on a replica with other contents")
	}
}

// TestTagsAreCheckedBesideApply is for the race detector.
func TestTagsAreCheckedBesideApply(t *testing.T) {
	l, f := evenRows(t), &follower{call: encode(t, "all", 1)}
	runsAfter(l, f, func() {})
	var checking sync.WaitGroup
	defer checking.Wait()
	for i := range 200 {
		l.call("put", 2, i, i)
		v, _ := l.View()
		checking.Go(func() {
			defer v.Release()
			if outdatedAmong(t, v, f)[0] != 0 {
				t.Errorf("write %d makes the follower run", i)
			}
		})
	}
}

// TestFollowersGetEveryChangeInEachLanguage has the reads that all languages share, and writes
// that need no interpreter.
func TestFollowersGetEveryChangeInEachLanguage(t *testing.T) {
	source := Source{Name: "m.lua", Text: []byte(`local m = state.map("m")
return { name = "m", version = 1,
  commands = {
    put = function(k, v) m:set(k, v) end,
    fails = function(k) m:set(k, 9) fail("no") end,
  },
  queries = {
    call = function(method, ...) return { m[method](m, ...) } end,
    loop = function(lo, hi, n)
      local all = {}
      for k, v in m:pairs(lo, hi) do
        all[#all + 1] = { k, v, m:get(k .. "0") }
        if #all == n then break end
      end
      return all
    end,
  },
}`)}
	for language := uint32(OldestLanguage); language <= NewestLanguage; language++ {
		l, r := installedIn(t, source, language), rand.New(rand.NewPCG(uint64(language), 1))
		key := func() string { return fmt.Sprint(r.IntN(200)) }
		all, held := make([]*follower, 40), 0
		for i := range all {
			lo, hi, n := key(), key(), 1+r.IntN(100)
			all[i] = &follower{call: [][]byte{
				encode(t, "call", "range", lo, hi, n), encode(t, "call", "keys", lo, nil, n),
				encode(t, "call", "first"), encode(t, "call", "last"), encode(t, "call", "has", lo),
				encode(t, "loop", lo, hi, n), encode(t, "loop", nil, hi, n),
			}[i%7]}
		}
		for range 300 {
			l.do(encode(t, "fails", key()))
			l.call("put", key(), []any{nil, 1, 2, 3}[r.IntN(4)])
			v, _ := l.View()
			for i, flag := range outdatedAmong(t, v, all...) {
				f := all[i]
				if flag != 0 {
					f.refresh(t, v)
					continue
				}
				held++
				if f.answer != string(v.Query(f.call).Value) {
					t.Fatalf("language %d: %s misses a change", language, show(t, f.call))
				}
			}
			v.Release()
		}
		if held < 4000 {
			t.Errorf("language %d: only %d tags held", language, held)
		}
	}
}
