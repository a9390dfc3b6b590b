package behaviour

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

const board = `
local players = state.map("players", {order = "score"})
return { name = "board", version = 1,
  commands = {
    set = function(k, score) players:set(k, {score = score}) end,
    fill = function(n) for i = 1, n do players:set(i, {score = i * 7919 % 100003}) end end,
    cut = function(q) q.skip = q.skip or 0 return players:remove(q) end,
  },
  queries = {
    top = function(n) return players:range{by = "score", reverse = true, limit = n} end,
    rank = function(k) return players:rank(k, {by = "score", reverse = true}) end,
    keys = function(q) return players:keys(q) end,
    count = function(q) return players:count(q) end,
  },
}`

func boardSource() Source { return Source{Name: "board.lua", Text: []byte(board)} }

// row is what the model keeps of a player.
type row struct{ key, score int64 }

// chosen is what m:keys(q) returns, found the slow way.
func chosen(rows map[int64]int64, q map[string]any) []int64 {
	var all []row
	for k, score := range rows {
		all = append(all, row{k, score})
	}
	of := func(r row) int64 {
		if q["by"] == "score" {
			return r.score
		}
		return r.key
	}
	slices.SortFunc(all, func(a, b row) int {
		return cmp.Or(cmp.Compare(of(a), of(b)), cmp.Compare(a.key, b.key))
	})
	open := fmt.Sprint(q["open"])
	all = slices.DeleteFunc(all, func(r row) bool {
		from, hasFrom := q["from"].(int)
		to, hasTo := q["to"].(int)
		x := int(of(r))
		return hasFrom && (x < from || x == from && (open == "from" || open == "both")) ||
			hasTo && (x > to || x == to && (open == "to" || open == "both"))
	})
	if q["reverse"] == true {
		slices.Reverse(all)
	}
	skip, _ := q["skip"].(int)
	all = all[min(skip, len(all)):]
	if limit, ok := q["limit"].(int); ok {
		all = all[:min(limit, len(all))]
	}
	keys := []int64{}
	for _, r := range all {
		keys = append(keys, r.key)
	}
	return keys
}

func randomChoice(rng *rand.Rand) map[string]any {
	q := map[string]any{"by": "key"}
	for _, option := range []struct {
		name string
		v    any
	}{
		{"by", "score"}, {"from", rng.IntN(40)}, {"to", rng.IntN(40)}, {"skip", rng.IntN(20)},
		{"limit", rng.IntN(20)}, {"reverse", true}, {"open", []string{"from", "to", "both"}[rng.IntN(3)]},
	} {
		if rng.IntN(2) == 0 {
			q[option.name] = option.v
		}
	}
	return q
}

// TestChoicesEqualTheModel asks for random parts of a map in both orders, and removes some.
func TestChoicesEqualTheModel(t *testing.T) {
	rng, rows := rand.New(rand.NewPCG(5, 5)), map[int64]int64{}
	m := newMachine(t, boardSource())
	for i := range 1500 {
		k, score, q := int64(rng.IntN(40)), int64(rng.IntN(40)), randomChoice(rng)
		call := encode(t, "set", k, score)
		if i%11 == 0 {
			for _, key := range chosen(rows, q) {
				delete(rows, key)
			}
			call = encode(t, "cut", q)
		} else {
			rows[k] = score
		}
		apply(t, m, []core.Entry{commandEntry(core.Index(i+1), call)})
		if i%100 == 0 {
			m = restoredFrom(t, m, boardSource())
		}
		want := chosen(rows, q)
		list := []any{}
		for _, key := range want {
			list = append(list, key)
		}
		if got, _ := DecodeValue(m.Query(encode(t, "keys", q)).Value); !reflect.DeepEqual(got, list) {
			t.Fatalf("%d: %v: got %v, want %v", i, q, got, list)
		}
		if got, _ := DecodeValue(m.Query(encode(t, "count", q)).Value); got != int64(len(want)) {
			t.Fatalf("%d: %v: counted %v, want %d", i, q, got, len(want))
		}
	}
}

// large is a board of 200,000 players.
func large(tb testing.TB) *Machine {
	m := newMachine(tb, boardSource())
	for i := range 200_000 {
		score := int64(i) * 7919 % 100_003
		apply(tb, m, []core.Entry{commandEntry(core.Index(i+1), encode(tb, "set", i, score))})
	}
	return m
}

// TestTopOfManyIsFarFromLimits takes the 100 best of 200,000 players in a query.
func TestTopOfManyIsFarFromLimits(t *testing.T) {
	m := large(t)
	if r := m.Query(encode(t, "top", 100)); r.Failure != nil {
		t.Fatal(r.Failure)
	}
	if steps, bytes := m.Spent(); steps > 5_000 || bytes > 128<<10 {
		t.Errorf("the top 100 took %d steps and %d bytes", steps, bytes)
	}
	m.Query(encode(t, "rank", 77))
	if steps, _ := m.Spent(); steps > 200 {
		t.Errorf("a rank took %d steps", steps)
	}
}

func BenchmarkOrder(b *testing.B) {
	m := large(b)
	for name, call := range map[string][]byte{
		"top100": encode(b, "top", 100), "rank": encode(b, "rank", 123_456),
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if r := m.Query(call); r.Failure != nil {
					b.Fatal(r.Failure)
				}
			}
		})
	}
}
