package behaviour

import (
	"cmp"
	"compress/gzip"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

func (l *living) redis(format string, args ...any) string {
	l.t.Helper()
	return l.do(redisCall(l.t, format, args...))
}

func TestFullRedisServesConsumers(t *testing.T) {
	l := installedIn(t, NewestRedis(), NewestLanguage)
	l.redis("xgroup create s g 0 mkstream")
	for i := range 9 {
		l.redis("xadd s %d f v", i+1)
		l.redis("rpush l %d", i)
		l.redis("sadd set %d", i)
	}
	l.redis("set_keyspace_events KEA")
	l.SetMaxSize("shop", 1)
	l.wantNoTrace(redisCall(t, "set k v"), isFull)
	l.wantNoTrace(encode(t, "eval", `return redis.call("set", "k", "v")`, 0), isFull)
	block := func(command string, number int, args string) []byte {
		var list []any
		for arg := range strings.FieldsSeq(args) {
			list = append(list, arg)
		}
		return encode(t, command, map[string]any{"holder": "h", "number": number, "args": list})
	}
	calls := [][]byte{
		block("blpop", 1, "none 0"), block("xread", 2, "block 0 streams s $"),
		block("blmove", 3, "l taken left right 0"),
		transaction(redisCall(t, "xreadgroup group g ann count 1 streams s >")),
		encode(t, "eval", `return redis.call("xreadgroup", "group", "g", "bo", "streams", "s", ">")`, 0),
		encode(t, "script", "load", "return 1"),
	}
	for _, line := range []string{
		"xclaim s g eve 0 1", "xautoclaim s g joe 0 0", "xack s g 1", "xdel s 1", "rpoplpush l other",
		"smove set other_set 1", "expire l 100", "ltrim l 1 -1", "del s", "serve_blocked", "flushall",
	} {
		calls = append(calls, redisCall(t, "%s", line))
	}
	for _, call := range calls {
		if got := l.do(call); strings.Contains(got, Full) || strings.Contains(got, "err") {
			t.Errorf("%q: got %s", call, got)
		}
	}
}

func TestSizeOfRedisDoesNotDependOnItsPast(t *testing.T) {
	l := installedIn(t, NewestRedis(), NewestLanguage)
	l.redis("sadd kept a")
	want, _ := l.Size()
	for i := range 600 {
		l.redis("sadd key%d a", i)
		l.redis("del key%d", i)
		l.call("eval", fmt.Sprint("return ", i), 0)
	}
	if got, _ := l.Size(); got != want {
		t.Errorf("got the size %d, want %d", got, want)
	}
	l.say(fmt.Sprintf("script exists %x %x", sha1.Sum([]byte("return 99")),
		sha1.Sum([]byte("return 100"))), "[false,true]")
}

// TestListsEqualASlice removes items of all forms of lists, many and few at a time.
func TestListsEqualASlice(t *testing.T) {
	long := strings.Repeat("x", 300)
	listsEqualASlice(t, NewestLanguage, long)
	listsEqualASlice(t, NewestLanguage, "") // no item is long
	listsEqualASlice(t, 8, long)
}

func listsEqualASlice(t *testing.T, language uint32, long string) {
	rng, l := rand.New(rand.NewPCG(4, 4)), installedIn(t, NewestRedis(), language)
	item := func() string { return []string{"a", "a", "b", "c", long + "x", long + "y"}[rng.IntN(6)] }
	var want []string
	for range 250 {
		n, side := len(want), rng.IntN(2)
		count := rng.IntN(n+2) >> rng.IntN(3)
		if side == 1 {
			slices.Reverse(want)
		}
		switch what := rng.IntN(4); {
		case what == 0 || n == 0:
			items := make([]string, 1+rng.IntN(60))
			for range 1 + rng.IntN(10)/9*40 {
				for i := range items {
					items[i] = item()
					want = slices.Insert(want, 0, items[i])
				}
				l.redis("%cpush l %s", "lr"[side], strings.Join(items, " "))
			}
		case what == 1:
			got, popped := l.redis("%cpop l %d", "lr"[side], count), want[:min(count, n)]
			want = want[len(popped):]
			if got != shownList(popped) {
				t.Fatalf("%d of %d items: other ones were popped", count, n)
			}
		case what == 2:
			l.redis("ltrim l %d %d", count*(1-side), -1-count*side)
			want = want[min(count, n):]
		default:
			element, left := item(), count/4
			l.redis("lrem l %d %s", left*(1-2*side), element)
			want = slices.DeleteFunc(want, func(s string) bool {
				if s == element {
					left--
				}
				return s == element && (left >= 0 || count/4 == 0)
			})
		}
		if side == 1 {
			slices.Reverse(want)
		}
		l.wantList(want)
	}
}

func TestRemovalOfAValueIsNotLimitedBySteps(t *testing.T) {
	l := installedIn(t, Source{Name: "sieve.lua", Text: []byte(`local rows = state.map("rows")
return { name = "sieve", version = 1, limits = { steps = 10000 }, commands = {
  add = function(v) for i = 1, 50 do rows:set(rows:len(), i == 25 and "kept" or v) end end,
  sift = function(v, n) for i = 2, n do rows:remove_value(v) end return rows:remove_value(v) end,
  items = function() return rows:remove_value(1, { width = 2 }) end } }`)}, NewestLanguage)
	for range 400 {
		l.call("add", "gone")
	}
	l.wantNoTrace(encode(t, "sift", "none", 3), "limit")
	l.wantNoTrace(encode(t, "items"), "error: sieve.lua:5: remove_value: the row '0' is no list")
	l.want(encode(t, "sift", "gone", 1), "19600")
	l.want(encode(t, "sift", "kept", 1), "400")
}

func TestLremAllocatesOnlyForTheRowsThatItRewrites(t *testing.T) {
	const n = 20_000
	for _, first := range []string{"short", strings.Repeat("long", 20)} {
		l := installedIn(t, NewestRedis(), NewestLanguage)
		l.redis("rpush l %s", first)
		for range n / 50 {
			l.redis("rpush l %s", "a"+strings.Repeat(" a", 49))
		}
		l.say("lrem l 0 b", "0")
		_, searching := l.Spent()
		l.say("lrem l 0 a", fmt.Sprint(n))
		if _, removing := l.Spent(); max(searching, removing) > n {
			t.Errorf("got %d and %d bytes for %d items", searching, removing, n)
		}
	}
}

func shownList(items []string) string {
	if len(items) == 0 {
		return "[]"
	}
	return `["` + strings.Join(items, `","`) + `"]`
}

// wantList compares the list l, and demands that no text is left of an item that it lacks.
func (l *living) wantList(want []string) {
	l.t.Helper()
	l.finish()
	middle := len(want) / 2
	if l.ask("lrange", "l", 0, -1) != shownList(want) || l.Invariant() != nil ||
		l.ask("lrange", "l", middle, -1) != shownList(want[middle:]) {
		l.t.Fatalf("index %d: the list differs from one of %d items", l.index, len(want))
	}
	long := slices.DeleteFunc(slices.Clone(want), func(s string) bool { return len(s) == 1 })
	if got := spaceOf(l).Live().Sizes()["texts"]; got != 0 && got != len(long) {
		l.t.Fatalf("index %d: got %d texts, want %d", l.index, got, len(long))
	}
}

func TestManyMembersAreRemovedWithTheLongOnes(t *testing.T) {
	l, long := installedIn(t, NewestRedis(), NewestLanguage), strings.Repeat("m", 5000)
	for i := range 1500 {
		member := fmt.Sprint(i)
		if i%100 < 3 {
			member = long + member
		}
		l.redis("zadd z %d %s", i/100, member)
		l.redis("sadd s %s", member)
	}
	want := []string{l.ask("zrange", "z", 0, 97), l.ask("zrange", "z", 1499, 1499)}
	l.say("zremrangebyrank z 98 1498", "1401")
	got := []string{l.ask("zrange", "z", 0, 97), l.ask("zrange", "z", 98, -1)}
	if !slices.Equal(got, want) {
		t.Error("other members were removed")
	}
	popped := l.redis("spop s 1400")
	l.say("scard s", "100")
	popped += l.redis("spop s 1400")
	n, texts := strings.Count(popped, long), spaceOf(l).Live().Sizes()["texts"]
	if n != 45 || texts != 2 {
		t.Errorf("got %d long members and %d texts left, want 45 and 2", n, texts)
	}
}

func TestNewestRedisTakesOverFromEachVersion(t *testing.T) {
	const marked = "\xff\xff\xff\xff\xff\xff\xff\xffk"
	for name, language := range map[string]uint32{
		"redis2": 7, "redis3": 8, "redis4": 9, "redis5": 12,
	} {
		l := installedIn(t, retired(t, name), language)
		l.redis("rpush l a b c")
		l.redis("set " + marked + " v")
		l.call("eval", "return 3", 0)
		l.want(l.pushNewest(NewestRedis()), `{"hash"`)
		l.call("eval", "return 4", 0)
		l.say("lrange l 0 -1", `["a","b","c"]`)
		l.say("get "+marked, `"v"`)
		l.say(fmt.Sprintf("evalsha %x 0", sha1.Sum([]byte("return 3"))), "3")
		l.say(fmt.Sprintf("evalsha %x 0", sha1.Sum([]byte("return 4"))), "4")
		got := l.do(rollbackOf(t, l.Machine))
		if (l.Version() == 5) != (name == "redis5") {
			t.Errorf("%s: got version %d after a rollback: %s", name, l.Version(), got)
		}
	}
}

func TestRedisWithAStringInPiecesIsNotRolledBack(t *testing.T) {
	l := installedIn(t, retired(t, "redis5"), 12)
	l.want(l.pushNewest(NewestRedis()), `{"hash"`)
	l.say("setrange long 20000 x", "20001")
	if got := l.do(rollbackOf(t, l.Machine)); !strings.Contains(got, "now stored in pieces") {
		t.Errorf("got %s", got)
	}
	l.say("getrange long 19999 -1", `"\u0000x"`)
}

// retired returns a released version of a built-in machine that is no longer installed.
func retired(t *testing.T, name string) Source {
	t.Helper()
	dir := cmp.Or(map[string]string{
		"kv4": "../../machines/first/", "redis5": "../../machines/first/",
		"redis2": "../../../transport/api/redisapi/testdata/",
	}[name], "../../testdata/")
	file, err := os.Open(dir + name + ".lua.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	r, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if _, ok := Successor(sha256.Sum256(text)); err != nil || !ok {
		t.Fatalf("%s has no successor (error %v)", name, err)
	}
	return Source{Name: name + ".lua", Text: text}
}

func TestRedisDropsTheScriptThatWasUsedLeastRecently(t *testing.T) {
	l := installedIn(t, retired(t, "redis4"), 9)
	name := func(n int) string { return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, "return ", n))) }
	eval := func(from, to int) {
		for n := from; n <= to; n++ {
			l.want(encode(t, "eval", fmt.Sprint("return ", n), 0), fmt.Sprint(n))
		}
	}
	wantKept := func(want string, numbers ...int) {
		t.Helper()
		args := []any{"exists"}
		for _, n := range numbers {
			args = append(args, name(n))
		}
		if got := l.call("script", args...); got != want {
			t.Errorf("scripts %v: got %s, want %s", numbers, got, want)
		}
	}
	eval(1, 500)
	l.want(l.pushNewest(NewestRedis()), `{"hash"`)
	l.say("evalsha "+name(1)+" 0", "1")
	eval(2, 2)
	before := spaceOf(l).Live().Sizes()
	digest := l.Digest()
	l.say("evalsha "+name(1)+" 0", "1")
	if l.Digest() != digest {
		t.Error("a script was renewed twice without a new one between")
	}
	eval(501, 502)
	wantKept("[true,true,false,false,true]", 1, 2, 3, 4, 5)
	for n := 503; n < 1100; n++ {
		eval(n, n)
		l.say("evalsha "+name(1)+" 0", "1")
	}
	wantKept("[true,false,false,true]", 1, 2, 600, 601)
	if got := spaceOf(l).Live().Sizes(); !maps.Equal(got, before) {
		t.Errorf("got the sizes %v, want %v", got, before)
	}
}
