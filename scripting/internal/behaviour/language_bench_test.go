package behaviour

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const benchmarked = `
local kv, accounts = state.map("kv"), state.map("accounts")
return {
  name = "bench", version = 1,
  commands = {
    put = function(key, value)
      local k = key
      kv:set(k, value)
    end,
    transfer = function(from, to, amount)
      local a, b = accounts:get(from) or 1e15, accounts:get(to) or 1e15
      if a < amount then fail("insufficient", "") end
      accounts:set(from, a - amount)
      accounts:set(to, b + amount)
      return a - amount
    end,
    total = function(order)
      local total = 0
      for i = 1, #order do
        local item = order[i]
        total = total + item.price * item.count
      end
      return total
    end,
  },
}`

// BenchmarkLanguage measures whole commands, bytes to bytes, in each version of the language.
func BenchmarkLanguage(b *testing.B) {
	items := make([]any, 20)
	for i := range items {
		items[i] = map[string]any{"name": "item", "price": i, "count": 2}
	}
	for _, c := range []struct {
		name string
		args []any
	}{
		{"put", []any{"key-1", "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"}},
		{"transfer", []any{"alice", "bob", 1}}, {"total", []any{items}},
	} {
		for _, language := range languages {
			b.Run(fmt.Sprintf("%s/%d", c.name, language), func(b *testing.B) {
				m := machineIn(b, Source{Name: "bench.lua", Text: []byte(benchmarked)}, language)
				batch := make([]core.Entry, 64)
				for i := range batch {
					batch[i] = commandEntry(core.Index(i+1), encode(b, c.name, c.args...))
				}
				var results []core.Result
				b.ReportAllocs()
				for i := 0; i < b.N; i += len(batch) {
					var err error
					results, err = m.Apply(results[:0], batch)
					if err != nil || results[0].Failure != nil {
						b.Fatal(err, results[0].Failure)
					}
				}
			})
		}
	}
}
