package behaviour_test

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

const sizedScript = `local rows = state.map("rows", %s)
return { name = "sized", version = 1,
  commands = { fill = function(first, last) for i = first, last do %s end end },
  internal = { remind = function(id) end },
  routes = { ["POST /hook"] = { webhook = "pay", run = function() end } } }`

const (
	sizedOrder = `rows:set(i, { customer = "c" .. i % 500, ref = "ref-" .. 100000 + i,
    placed = 1700000000000 + i, cents = i % 9999, state = "paid"`
	sizedIndexes = `{ indexes = { customer = { "customer", "placed" },
    ref = { "ref", unique = true } } }`
)

// sizedThings has the options of the map and the statement that stores one of each thing in the
// table of the manual. Without a statement, it is the delivery of a webhook.
var sizedThings = map[string][2]string{
	"a counter":               {"{}", "rows:set(i, i)"},
	"a counter in order":      {`{ order = "value" }`, "rows:set(i, i * 7 % 9999)"},
	"an order":                {"{}", sizedOrder + " })"},
	"an order with 2 indexes": {sizedIndexes, sizedOrder + " })"},
	"a long order with 2 indexes": {
		sizedIndexes, sizedOrder + `, note = string.rep("n", 500) })`,
	},
	"a session that expires": {
		"{ expires = true }",
		`local key = string.format("%032d", i)
  rows:set(key, "user-" .. i) rows:expire(key, ctx.time() + 1e9 + i)`,
	},
	"a timer":             {"{}", `timer.at(ctx.time() + 1e9 + i, "remind", i)`},
	"the id of a webhook": {"{}", ""},
}

// TestTableOfMemoryIsTrue measures the table of rows in the page on capacity.
func TestTableOfMemoryIsTrue(t *testing.T) {
	page, err := os.ReadFile("../../../docs/operate/capacity.md")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^\| ([^|]+) \|[^|]+\| (\d+) \| (\d+) \|$`)
	table := line.FindAllStringSubmatch(string(page), -1)
	if len(table) != len(sizedThings) {
		t.Fatalf("the table has %d lines, want %d", len(table), len(sizedThings))
	}
	for _, row := range table {
		thing, ok := sizedThings[row[1]]
		if !ok {
			t.Fatalf("no script stores %s", row[1])
		}
		for i, got := range measureThing(t, thing[0], thing[1]) {
			if want, _ := strconv.ParseFloat(row[2+i], 64); got < want*0.9 || got > want*1.1 {
				t.Errorf("%s: got %.0f bytes of %s, the manual says %.0f",
					row[1], got, [...]string{"memory", "size"}[i], want)
			}
		}
	}
}

// measureThing returns the memory and the size that each further one adds, once there are many.
func measureThing(t *testing.T, options, statement string) [2]float64 {
	const before, measured, perCommand = 5000, 30_000, 500
	text := fmt.Appendf(nil, sizedScript, options, statement)
	machine, err := scripting.New(scripting.Source{Name: "sized.lua", Text: text},
		scripting.Config{Language: scripting.NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	m, stored := &routed{TB: t, Machine: machine, ms: 1e12}, 0
	store := func(n int) (heap, size float64) {
		for end := stored + n; stored < end; stored++ {
			var data []byte
			if statement == "" {
				data, _ = m.encode("POST /hook", "", fmt.Sprintf("%036d", stored))
			} else if stored%perCommand == 0 {
				data, _ = scripting.EncodeCall("fill", stored+1, stored+perCommand)
			} else {
				continue
			}
			if f := m.submit(data).Failure; f != nil {
				t.Fatalf("%s: %v", statement, f)
			}
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // what earlier tests have left in a sync.Pool outlasts one collection
		runtime.ReadMemStats(&stats)
		bytes, _ := m.Size()
		return float64(stats.HeapAlloc), float64(bytes)
	}
	heap, size := store(before)
	laterHeap, laterSize := store(measured)
	return [2]float64{(laterHeap - heap) / measured, (laterSize - size) / measured}
}
