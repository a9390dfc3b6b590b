package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

func TestDeletionsAreToldFromGrowthByTheirEffect(t *testing.T) {
	large := strings.Repeat("x", 2*growthSlack)
	for _, c := range []struct {
		src              Source
		put              string
		deletes, touches [][]any // calls that shrink the state, and that leave it as it is
	}{
		{NewestKV(), "put", [][]any{{"del", "k0"}, {"del_prefix", "k"}}, [][]any{{"incr", "n"}}},
		{NewestRedis(), "set", [][]any{{"del", "k0"}, {"unlink", "k1"}, {"flushall"}},
			[][]any{{"incr", "n"}}},
	} {
		m, err := New(c.src, Config{Language: NewestLanguage})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		encode := func(call ...any) []byte {
			data, err := EncodeCall(call[0].(string), call[1:]...)
			if err != nil {
				t.Fatal(err)
			}
			return data
		}
		var index core.Index
		apply := func(data []byte) {
			index++
			e := core.Entry{Position: core.Position{Term: 1, Index: index}, Kind: core.EntryCommand}
			e.Data = data
			if results, err := m.Apply(nil, []core.Entry{e}); err != nil || results[0].Failure != nil {
				t.Fatalf("%s: got %v, %v", c.src.Name, results, err)
			}
		}
		expect := func(data []byte, want int) {
			t.Helper()
			if got := m.ExpectedGrowth(data); got != want {
				t.Errorf("%s: %.30q: got %d, want %d", c.src.Name, data, got, want)
			}
		}
		m.WatchGrowth(true)
		put := encode(c.put, "a", "b")
		expect(encode(c.put, "a", strings.Repeat("x", maxTrialBytes)), 1)
		for i := range 4 {
			apply(encode(c.put, fmt.Sprint("k", i), large))
		}
		expect(put, 1)
		expect(encode(append([]any{c.put}, make([]any, 20)...)...), 1) // its array has a longer head
		expect(Fire(), -1)
		for _, call := range c.deletes {
			expect(encode(call...), -1)
			apply(encode(call...))
			expect(encode(call...), -1)
		}
		for _, call := range c.touches {
			for range trialCalls + 1 {
				apply(encode(call...))
			}
			expect(encode(call...), 0)
		}
		items := []batch.Item{{Kind: batch.Command, Data: encode(c.deletes[0]...)}}
		expect(batch.Batch{Items: items}.Append(nil), -1)
		items = append(items, batch.Item{Kind: batch.Command, Data: put})
		expect(batch.Batch{Items: items}.Append(nil), 1)
		m.WatchGrowth(false)
		expect(put, -1)
	}
}
