package behaviour

import (
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// say runs a command or a query of the machine redis.
func (l *living) say(line, want string) {
	l.t.Helper()
	name, _, _ := strings.Cut(line, " ")
	if _, ok := writerOf(l).Commands[name]; ok {
		l.want(redisCall(l.t, "%s", line), want)
	} else if got := shown1(l.t, l.Query(redisCall(l.t, "%s", line))); got != want {
		l.t.Errorf("%.40q: got %s, want %s", line, got, want)
	}
}

func TestNewestRedisTakesOverTheDataOfTheFirst(t *testing.T) {
	const mark = "\xff\xff\xff\xff\xff\xff\xff\xff"
	l := newLiving(t, NewestRedis())
	data, err := EncodeInstallIn(retired(t, "redis1"), 6)
	l.do(must(t, data, err))
	longest, member := mark+strings.Repeat("k", 4088), strings.Repeat("m", 4096)
	for _, line := range []string{
		"set s text", "hset h b 1 a 2", "rpush l a b d", "linsert l before d c", "sadd set a " + member,
		"zadd z 1 b 1 " + member, "expireat z 9000000000", "set " + mark + " 1",
		"rpush " + mark + "\x00" + mark + " 2", "set " + longest + " 3",
	} {
		l.say(line, "")
	}
	l.want(l.pushNewest(NewestRedis()), `{"hash"`)
	l.say("mget s "+mark+" "+longest, `["text","1","3"]`)
	l.say("lpop "+mark+"\x00"+mark, `"2"`)
	l.say("keyspace", "[[0,7,1]]")
	l.say("hset h c 3", "1")
	l.say("hvals h", `["2","1","3"]`)
	l.say("linsert l after b x", "5")
	l.say("lrem l 0 c", "1")
	l.say("lpush l y", "5")
	l.say("lrange l 0 -1", `["y","a","b","x","d"]`)
	l.say("sadd set "+member+" "+member+"m", "1")
	l.say("zadd z 1 "+member+"m 1 n", "2")
	l.say("zrank z "+member, "1")
	l.say("zrank z "+member+"m", "2")
	l.say("expiretime z", "9000000000")
	l.wantNoTrace(rollbackOf(t, l.Machine), "refused: migration 'cache' is one-way")
}

// redisBytes returns the memory for each of n commands, whose format gets their number.
func redisBytes(t *testing.T, n int, format string) int {
	m, err := New(NewestRedis(), configIn(NewestLanguage))
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	used := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	runtime.GC() // the second one empties pools
	before := used()
	for i := range n {
		e := commandEntry(core.Index(i+1), redisCall(t, format, i))
		if f := apply(t, m, []core.Entry{e})[0].Failure; f != nil {
			t.Fatal(f)
		}
	}
	return (used() - before) / n
}

// Redis 7.0 takes 157 bytes for such a hash, and 12 for such an item.
func TestSmallRedisCollectionsAreSmall(t *testing.T) {
	hash := redisBytes(t, 10_000,
		"hset user:%07d name Ann_Smith mail ann@example.com age 42 city Hamburg plan monthly")
	item := redisBytes(t, 20_000, "lpush list item%06d")
	t.Logf("a hash of five fields: %d bytes; an item of a list: %d bytes", hash, item)
	if hash > 3*157 || item > 4*12 {
		t.Errorf("got %d and %d bytes, want at most %d and %d", hash, item, 3*157, 4*12)
	}
}

// BenchmarkRedis applies commands with 100,000 different arguments.
func BenchmarkRedis(b *testing.B) {
	for _, format := range []string{
		"set key:%012d xxx", "set key:%012d xxx ex 9000", "incr key:%012d", "hset hash field:%012d xxx",
		"hset key:%012d field xxx", "lpush list %012d", "sadd set member:%012d",
		"zadd zset 0 member:%012d",
	} {
		calls := make([][]byte, 100_000)
		for i := range calls {
			calls[i] = redisCall(b, format, i*7919%len(calls))
		}
		b.Run(strings.ReplaceAll(format, "%012d", "N"), func(b *testing.B) { benchmarkRedis(b, calls) })
	}
}

func benchmarkRedis(b *testing.B, calls [][]byte) {
	m, err := New(NewestRedis(), configIn(NewestLanguage))
	if err != nil {
		b.Fatal(err)
	}
	defer m.Close()
	b.ReportAllocs()
	entries, results := make([]core.Entry, 1), []core.Result(nil)
	for i := 0; b.Loop(); i++ {
		entries[0] = commandEntry(core.Index(i+1), calls[i%len(calls)])
		if results, err = m.Apply(results[:0], entries); err != nil || results[0].Failure != nil {
			b.Fatal(err, results)
		}
	}
}
