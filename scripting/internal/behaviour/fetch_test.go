package behaviour

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// twoMaps has queries that read their arguments as keys, in different orders.
const twoMaps = `local a, b = state.map("a"), state.map("b")
local function each(read)
	return function(keys)
		local all = {}
		for i = 1, #keys do all[i] = read(keys, i) or false end
		return all
	end
end
return { name = "two", version = 1, commands = {
	fill = function(round)
		for i = 1, 2000 do
			if (i + round) % 5 > 0 then a:set(tostring(i), i * round) else a:delete(tostring(i)) end
			b:set(tostring(i), -i * round)
		end
	end,
}, queries = {
	get = function(key) return a:get(key) end,
	forwards = each(function(keys, i) return a:get(keys[i]) end),
	backwards = each(function(keys, i) return a:get(keys[#keys + 1 - i]) end),
	has = each(function(keys, i) return a:has(keys[i]) and b:get(keys[i]) end),
	swapped = each(function(keys, i) return { b:get(keys[i]) or 0, a:get(keys[i]) or 0 } end),
} }`

func TestFetchedRowsChangeNoAnswer(t *testing.T) {
	m, err := New(Source{Name: "two.lua", Text: []byte(twoMaps)}, Config{Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	fill := func(round int) {
		entry := commandEntry(core.Index(round), encode(t, "fill", round))
		if r := apply(t, m, []core.Entry{entry})[0]; r.Failure != nil {
			t.Fatal(r.Failure)
		}
	}
	requests := queriesOfTwoMaps(t)
	fill(1)
	for round := 2; round < 8; round++ {
		var want []core.Result
		for _, r := range requests {
			want = append(want, m.Query(r.Data))
		}
		v, _ := m.View()
		fill(round)
		v.(core.BatchView).QueryAll(requests, func(i int, got core.Result) {
			if got.Failure != nil || !reflect.DeepEqual(got, want[i]) {
				t.Fatalf("round %d, %q: got %v, want %v", round, requests[i].Data, got, want[i])
			}
		})
		v.Release()
	}
}

// queriesOfTwoMaps returns random queries. Some keys are absent, and some queries are followed.
func queriesOfTwoMaps(t *testing.T) (requests []core.Request) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		keys := make([]any, 40+random.IntN(30))
		for j := range keys {
			keys[j] = strconv.Itoa(random.IntN(2200))
		}
		data := encode(t, []string{"forwards", "backwards", "has", "swapped"}[i%4], keys)
		switch random.IntN(10) {
		case 0:
			data = encode(t, "get", keys[0])
		case 1:
			data = encode(t, names.Follow, string(data), "")
		}
		requests = append(requests, core.Request{Data: data})
	}
	return requests
}
