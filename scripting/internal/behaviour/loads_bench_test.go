package behaviour

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// loadKeys is the number of keys, and of different requests, of BenchmarkCompared.
const loadKeys = 100_000

// BenchmarkCompared measures the part of the loads of lab/compare that runs in the machine.
// The Redis commands write each key for the first time in the first 100,000 iterations.
func BenchmarkCompared(b *testing.B) {
	bank := comparedSource(b)
	random := rand.New(rand.NewPCG(1, 2))
	account := func() string { return fmt.Sprintf("key-%08d", random.IntN(loadKeys)) }
	transfer := func(int) []byte { return encode(b, "transfer", account(), account(), 1) }
	b.Run("transfer", func(b *testing.B) { applyInBatches(b, newMachine(b, bank), transfer) })
	for name, format := range map[string]string{
		"set": "set key:%012d xxx", "zadd": "zadd zset 0 member:%012d",
	} {
		b.Run(name, func(b *testing.B) {
			keys := random.Perm(loadKeys)
			applyInBatches(b, newMachine(b, NewestRedis()), func(i int) []byte {
				return redisCall(b, format, keys[i])
			})
		})
	}
	b.Run("watched", func(b *testing.B) {
		m := newMachine(b, NewestRedis())
		m.Observe(func(*core.Entry, []Write) {})
		applyInBatches(b, m, func(i int) []byte { return redisCall(b, "hset h f%d x", i%1000) })
	})
	b.Run("total", func(b *testing.B) {
		m := newMachine(b, bank)
		for i := range loadKeys {
			apply(b, m, []core.Entry{commandEntry(core.Index(i+1), transfer(i))})
		}
		queryInBatches(b, m, func() []byte {
			accounts := make([]any, 20)
			for i := range accounts {
				accounts[i] = account()
			}
			return encode(b, "total", accounts)
		})
	})
}

// comparedSource returns the script of cli/internal/lab/compare.
func comparedSource(tb testing.TB) Source {
	text, err := os.ReadFile("../../../cli/internal/lab/compare/system/machine.lua")
	return Source{Name: "machine.lua", Text: must(tb, text, err)}
}

// orderBook has a map with two indexes.
const orderBook = `local balances, last_id = state.map("balances"), state.value("last_id", 0)
local orders = state.map("orders",
  { indexes = { customer = { "customer", "placed" }, state = { "state" } } })
local function balance(key) return balances:get(key) or 1000000 end
local function newest(customer)
  return orders:range { by = "customer", prefix = { customer }, reverse = true, limit = 20 }
end
return { name = "shop", version = 1,
  commands = { place = function(customer, item, count)
    balances:set(customer, balance(customer) - count)
    local id = last_id:get() + 1
    last_id:set(id)
    orders:set(id, { customer = customer, placed = id, state = "open", item = item, count = count })
    return id
  end },
  queries = { newest = newest, items = function(customer)
    local sum = 0
    for _, row in ipairs(newest(customer)) do sum = sum + row[2].count end
    return sum
  end } }`

// BenchmarkOrders measures placing an order, and a customer's newest 20 of 100,000 orders: returned
// as they are, and read by the script.
func BenchmarkOrders(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	customer := func() string { return fmt.Sprint("account", random.IntN(1000)) }
	place := func(int) []byte { return encode(b, "place", customer(), "tea", 1) }
	b.Run("place", func(b *testing.B) { applyInBatches(b, one(b, orderBook), place) })
	filled := sync.OnceValue(func() *Machine {
		m := one(b, orderBook)
		for i := range loadKeys {
			apply(b, m, []core.Entry{commandEntry(core.Index(i+1), place(i))})
		}
		return m
	})
	for _, query := range []string{"newest", "items"} {
		b.Run(query, func(b *testing.B) {
			queryInBatches(b, filled(), func() []byte { return encode(b, query, customer()) })
		})
	}
}

func applyInBatches(b *testing.B, m *Machine, command func(i int) []byte) {
	calls := make([][]byte, min(b.N, loadKeys))
	for i := range calls {
		calls[i] = command(i)
	}
	batch, results := make([]core.Entry, 50), []core.Result(nil)
	b.ReportAllocs()
	b.ResetTimer()
	for done := 0; done < b.N; done += len(batch) {
		for i := range batch {
			batch[i] = commandEntry(core.Index(done+i+1), calls[(done+i)%len(calls)])
		}
		var err error
		if results, err = m.Apply(results[:0], batch); err != nil || results[0].Failure != nil {
			b.Fatal(err, results[0].Failure)
		}
	}
}

func queryInBatches(b *testing.B, m *Machine, query func() []byte) {
	const batch = 50
	requests := make([]core.Request, 100*batch)
	for i := range requests {
		requests[i].Data = query()
	}
	b.ReportAllocs()
	b.ResetTimer()
	for done := 0; done < b.N; done += batch {
		v, err := m.View()
		if err != nil {
			b.Fatal(err)
		}
		from := done % len(requests)
		v.(core.BatchView).QueryAll(requests[from:from+batch], func(_ int, r core.Result) {
			if r.Failure != nil {
				b.Fatal(r.Failure)
			}
		})
		v.Release()
	}
}
