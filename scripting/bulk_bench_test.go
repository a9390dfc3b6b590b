package scripting

import (
	"flag"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

var bulkOnly = flag.String("bulk", "", "BenchmarkBulk: run only operations that match")

const (
	bulkRows = 1_000_000
	// An operation may allocate bulkFactor times the bytes that it is charged, and bulkSlack more.
	// That includes garbage, such as the earlier arrays of a list that grows.
	bulkFactor, bulkSlack = 3, 64 << 20
)

// bulkScript runs its argument on a map of each kind.
const bulkScript = `
local owners = state.map("owners", { expires = true, changes = true })
local env = { plain = state.map("plain"), owners = owners, pairs = pairs,
  inner = state.map("inner", { of = owners }),
  indexed = state.map("indexed", { order = "n", scan = true, indexes = { n2 = { "n" } } }) }
return { name = "bulk", version = 1, limits = { steps = 50000000, bytes = 512 * 1024 * 1024 },
  commands = { run = function(text) return compile(text, env)() end } }`

// bulkCase is a large collection, and the operations on it. One that begins with "?" is no
// deletion, so it may exceed the limits.
type bulkCase struct {
	name  string
	first string // an operation that creates the owner k; for Redis unless it has a colon
	fill  func(f *filler, i int)
	ops   []string
}

var bulkCases = []bulkCase{
	{"map", "plain:len()", func(f *filler, i int) { f.set("plain", "", i, i) }, []string{
		"plain:remove{all=true}", "plain:remove{skip=1000,limit=900000}",
		"?plain:range()", "?plain:keys()",
		"?plain:page{limit=1e6}", "?plain:count{}", "?for k in plain:pairs() do plain:delete(k) end",
		"?for k in plain:pairs() do plain:set(k,0) end",
		"?local t={} for k=1,5e5 do t[-k]=k end plain:set_all(t)",
	}},
	{"indexes", "indexed:len()", func(f *filler, i int) {
		f.set("indexed", "", i*7919%bulkRows, map[string]any{"n": i})
	}, []string{
		"indexed:remove{all=true}", "indexed:remove{by='n2',limit=900000}",
		"indexed:remove{limit=400000}",
		"?indexed:scan(0,1e6)",
	}},
	{"owner", "owners:set('k',1) inner:of('k')", func(f *filler, i int) {
		f.set("inner", f.row, i, i)
	}, []string{"owners:delete('k')", "owners:rename('k','l')", "inner:of('k'):remove{skip=9}"}},
	{"owners", "owners:len()", func(f *filler, i int) {
		id := fmt.Sprintf("%012d", i)
		f.set("owners", "", i, 1)
		f.set("owners@expires", "", i, bulkExpiry)
		f.set("owners@row", "", i, id)
		f.set("inner", string(state.AppendRow(nil, []byte(id))), 1, 1)
	}, []string{
		"owners:remove{all=true}", "owners:remove{limit=200000}", "?owners:expiring(1)", expireAll,
	}},
	{"list", "rpush k x", func(f *filler, i int) {
		if i%8 == 0 {
			f.set("items", f.row, i/8+1, []any{"a", "b", "b", "b", "b", "b", "b", fmt.Sprint(i)})
			f.set("keys", "", "k", -(i + 8))
		}
	}, []string{
		"ltrim k -100000 -1", "ltrim k 0 99999", "lpop k 900000", "rpop k 900000", "lrem k 0 b",
		"lrem k -100000 a", "lmpop 1 k left count 900000", "del k", "unlink k", "set k v",
		"?linsert k before 500000 x", "?copy k l", "?sort k alpha store l",
	}},
	{"list of long items", "rpush k " + strings.Repeat("x", 65), func(f *filler, i int) {
		f.set("items", f.row, 256*(i+1), fmt.Sprint(i%2))
	}, []string{"ltrim k -100000 -1", "lpop k 900000", "lrem k 0 1"}},
	{"set", "sadd k 0", func(f *filler, i int) { f.set("members", f.row, fmt.Sprint(i), true) },
		[]string{"spop k 900000", "del k", "?sunionstore l k", "?sinterstore l k k", "?sdiffstore l k"}},
	{"sorted set", "zadd k 0 0", func(f *filler, i int) { f.set("scores", f.row, fmt.Sprint(i), i) },
		[]string{
			"zremrangebyscore k -inf (900000", "zremrangebyrank k 0 399999", "zremrangebylex k - +",
			"zpopmin k 900000", "zmpop 1 k max count 900000", "del k", "?zrangestore l k 0 -1",
			"?zunionstore l 1 k",
		}},
	{"hash", "hset k f " + strings.Repeat("x", 2000), func(f *filler, i int) {
		f.set("fields", f.row, fmt.Sprint(i), "v")
	}, []string{"del k", "pexpire k 0", "rename k l", "?copy k l"}},
	{"stream", "xgroup create k g 0 mkstream", func(f *filler, i int) {
		id := fmt.Sprint("G", bulkRows+i, "A0")
		f.set("stream_entries", f.row, id, []any{"f", "v"})
		f.set("stream_consumers", f.row, "1:c", 0)
		f.set("stream_pending", f.row, "1:"+id, map[string]any{"consumer": "1:c", "time": 0, "count": 1})
	}, []string{
		"xtrim k maxlen 100000", "xtrim k minid 1900000", "xadd k maxlen 10 * f v", "del k",
		"xgroup delconsumer k g c", "xgroup destroy k g", "?xreadgroup group g c streams k >",
	}},
	{"keys", "set k v", func(f *filler, i int) {
		f.set("keys", "", fmt.Sprint(i), "v")
		f.set("keys@changed", "", fmt.Sprint(i), 1)
		f.set("keys@expires", "", fmt.Sprint(i), bulkExpiry)
	}, []string{"flushall", "flushdb", "?swapdb 0 1", expireAll}},
}

// expireAll is the entry at bulkExpiry. It cannot be undone, so it comes last.
const expireAll, bulkExpiry = "expiry", 1_800_000_000_000

// filler writes rows without the interpreter.
type filler struct {
	*Machine
	b       *testing.B
	isRedis bool
	numbers map[string]int
	row     string // the prefix of the rows of the owner k
}

func newFiller(b *testing.B, c bulkCase) *filler {
	f := &filler{b: b, isRedis: !strings.Contains(c.first, ":"), numbers: map[string]int{}}
	src, ids := Source{Name: "bulk.lua", Text: []byte(bulkScript)}, "owners@row"
	if f.isRedis {
		src, ids = NewestRedis(), "keys@row"
	}
	f.Machine = machineIn(b, src, NewestLanguage)
	apply(b, f.Machine, []core.Entry{commandEntry(1, f.call(c.first))})
	for i, name := range f.state.Space.Names() {
		f.numbers[name] = i
	}
	id, _ := f.state.Live.Get(f.numbers[ids], state.StringKey(nil, "k"))
	f.row = script.RowOf(id)
	for i := range bulkRows {
		c.fill(f, i)
		f.state.Space.Commit()
	}
	f.sweeper.FindExpiry()
	return f
}

func (f *filler) call(op string) []byte {
	if !f.isRedis {
		return encode(f.b, "run", op)
	}
	name, rest, _ := strings.Cut(op, " ")
	var args []any
	for word := range strings.FieldsSeq(rest) {
		args = append(args, word)
	}
	return encode(f.b, name, args...)
}

func (f *filler) set(collection, row string, key, val any) {
	k := []byte(row)
	if text, ok := key.(string); ok {
		k = state.StringKey(k, text)
	} else {
		k = state.IntegerKey(k, int64(key.(int)))
	}
	data, err := value.FromAny(nil, val)
	check(f.b, err)
	f.state.Space.Set(f.numbers[collection], k, data)
}

// try runs an operation as in a transaction, reports it, and undoes it.
func (f *filler) try(name, op string) {
	op, mayFail := strings.CutPrefix(op, "?")
	e, digest := commandEntry(2, f.call(op)), f.Digest()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := time.Now()
	var result core.Result
	f.spent = (script.Usage{})
	if op == expireAll {
		e.Time, e.Data = bulkExpiry*1e6, Fire()
		result = apply(f.b, f.Machine, []core.Entry{e})[0]
	} else {
		f.state.BeginTransaction()
		f.state.Effects.Begin(e.Index)
		result = f.execute(&e, open(f.state.Writer, e.Data), 0)
	}
	took := time.Since(began)
	runtime.ReadMemStats(&after)
	allocated := int64(after.TotalAlloc - before.TotalAlloc)
	fmt.Printf("%9.1f %10d %8d %8d  %s: %s\n", took.Seconds()*1e3, f.spent.Steps, f.spent.Bytes>>20,
		allocated>>20, name, op)
	if r := result.Failure; r != nil && (!mayFail || r.Code != Limit) {
		f.b.Errorf("%s: %s: %v", name, op, r)
	}
	if op == expireAll { // it commits as it goes, so all that it allocates is garbage
		return
	}
	if allocated > bulkFactor*f.spent.Bytes+bulkSlack {
		f.b.Errorf("%s: %s allocates %d bytes, and is charged %d", name, op, allocated, f.spent.Bytes)
	}
	f.state.EndTransaction()
	f.state.Space.Rollback(0)
	f.state.Effects.Abort()
	f.commit(&e)
	if f.Digest() != digest {
		f.b.Fatalf("%s: %s was not undone", name, op)
	}
}

// BenchmarkBulk is the second half of `make prices`. It runs each operation of scripts and of Redis
// whose work grows with a collection, on a million rows. It fails for a deletion that exceeds a
// limit, and for an operation that allocates much more than it is charged.
func BenchmarkBulk(b *testing.B) {
	only := regexp.MustCompile(*bulkOnly)
	fmt.Printf("\n%9s %10s %8s %8s\n", "ms", "steps", "MiB paid", "MiB real")
	for _, c := range bulkCases {
		var f *filler
		for _, op := range c.ops {
			if !only.MatchString(c.name + ": " + strings.TrimPrefix(op, "?")) {
				continue
			}
			if f == nil {
				f = newFiller(b, c)
			}
			f.try(c.name, op)
		}
	}
}
