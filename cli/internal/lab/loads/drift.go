package loads

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

const (
	driftSays = "Memory follows the contents: every replica closes the gaps that deleted and " +
		"changed rows leave, and no row changes by that."

	// driftBytes is what the rows of one length take together, and maxGapBytes what a node may keep
	// beyond its contents.
	driftBytes, maxGapBytes = 3 << 20, 1 << 20
	maxDriftRows            = 4000
)

// driftScript has rows that tell whether they are whole. drift deletes some rows, and gives others
// a new length. damaged counts the rows that are wrong, or missing from the index.
const driftScript = `local rows = state.map("rows", { indexes = { length = { "length" } } })
local function text(key, length) return string.rep(string.char(97 + key % 26), length) end
return { name = "drift", version = 1, limits = { steps = 10000000 },
  commands = { drift = function(count, length, written, deleted)
    for key = 1, count do
      local draw = math.random(100)
      if draw <= written then
        rows:set(key, { length = length, text = text(key, length) })
      elseif draw <= written + deleted then
        rows:delete(key)
      end
    end
  end },
  queries = { damaged = function()
    local n = rows:len()
    for key, row in rows:pairs { by = "length" } do
      if row.text == text(key, row.length) then n = n - 1 end
    end
    return n
  end } }`

// driftLoad fills a machine with rows of another length in each round, and deletes most of them.
type driftLoad struct {
	machine *whole.Machine
	judge   *rules.Judge
}

// drift returns that load. The gaps of other loads would count as its own.
func drift() []whole.Part {
	l := new(driftLoad)
	return []whole.Part{{
		Name: "drift", Kind: whole.Work, Odds: 2,
		OnlyBecause: "it checks the memory of a replica, which does not depend on the entrance",
		Meets:       []string{"zones", "size-limit", "crashes", "hangs", "cuts", "delays"},
		Prepare:     func(w *whole.World) { l.machine = w.PlaceNamed("drift", driftScript) },
		Start: func(w *whole.World) whole.Load {
			l.judge = w.Judge("gaps", driftSays)
			w.Create(l.machine)
			return whole.Load{}
		},
		Strikes: []whole.Strike{
			{Name: "the lengths of rows drift", Weight: 50, AtRest: true, Begin: l.drift},
		},
	}}
}

// drift writes the rows, and thins them out before and after a fault.
func (l *driftLoad) drift(w *whole.World) bool {
	length := whole.Pick(w, 700, 1000, 1200, 3000, 5000, 20_000)
	count, name := min(driftBytes/length, maxDriftRows), l.machine.Name
	change := func(length, written, deleted int) {
		w.Await("a change of the rows", func() error {
			_, err := w.CallOn(awaitLeader(w, name), name, "drift", count, length, written, deleted)
			return err
		})
	}
	w.Unsettle(fmt.Sprintf("%d rows of %d bytes come and go", count, length))
	change(length, 90, 0)
	change(whole.Pick(w, 10, 200), 30, 30)
	w.Disturb()
	w.Pass(w.Between(0, 2*time.Second))
	w.Heal()
	change(length*5/4, 5, 60)
	w.Pass(2 * rules.SettleTime)
	for _, id := range w.IDs() {
		gaps := w.Host(id).Status().Memory.GapBytes
		l.judge.Holds("gaps", gaps <= maxGapBytes, "node %d has gaps of %d bytes", id, gaps)
		if _, isThere := w.Replica(id, name); isThere {
			damaged, err := w.QueryOn(id, name, "damaged")
			l.judge.Holds("rows after compactions", err == nil && fmt.Sprint(damaged) == "0",
				"node %d has %v damaged rows: %v", id, damaged, err)
		}
	}
	return true
}
