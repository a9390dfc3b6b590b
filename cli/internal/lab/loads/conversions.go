package loads

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

const (
	paddedRows = 200
	// conversionMemory is the limit of each node during a push, and plentyOfMemory that between them.
	conversionMemory, plentyOfMemory = 4 << 20, 1 << 30
)

// paddedScript has its version, the number of rows and its migrations as parameters. The further
// rows make the map too large for a conversion within the entry of a push.
const paddedScript = `local rows = state.map("rows")
return {
  name = "padded", version = %d,
  commands = { fill = function() for i = 1, %d do rows:set(i, "") end end },
  migrations = { %s },
}`

// paddedMigration has its version, the number of rows and the length of each as parameters.
const paddedMigration = `{ name = "v%d", rollback = false, discards = { "rows" }, convert = {
  rows = function(row, key) return key <= %d and string.rep("x", %d) or row end } },`

// conversionLoad pushes versions whose conversions change the length of paddedRows rows.
type conversionLoad struct {
	machine    *whole.Machine
	judge      *rules.Judge
	version    int
	migrations string
}

func (l *conversionLoad) script() string {
	return fmt.Sprintf(paddedScript, l.version, paddedRows+deploy.MaxInEntry, l.migrations)
}

// conversions returns that load. Other loads would be refused under its memory limit.
func conversions() []whole.Part {
	l := &conversionLoad{version: 1}
	return []whole.Part{{
		Name: "conversions", Kind: whole.Work, Odds: 2,
		OnlyBecause: "only an operator pushes a script",
		Meets:       []string{"zones", "size-limit", "crashes", "hangs", "cuts", "delays"},
		Prepare: func(w *whole.World) {
			l.machine = w.PlaceNamed("padded", l.script())
		},
		Configure: func(w *whole.World, c *server.Config) {
			w.Host(c.ID).MemoryLimit.CompareAndSwap(0, plentyOfMemory)
		},
		Start: func(w *whole.World) whole.Load {
			l.judge = w.Judge("memory", rules.MemorySays)
			w.Create(l.machine)
			w.Await("the rows", func() error {
				_, err := w.CallOn(awaitLeader(w, l.machine.Name), l.machine.Name, "fill")
				return err
			})
			return whole.Load{}
		},
		Strikes: []whole.Strike{
			{Name: "a conversion meets the memory limit", Weight: 50, AtRest: true, Begin: l.grow},
		},
	}}
}

// grow lets the rows take half of the memory, which fits but is more than the share of one machine
// in one round, or all of it. The conversion meets a fault, and ends by itself once there is room.
func (l *conversionLoad) grow(w *whole.World) bool {
	bytes := whole.Pick[int64](w, conversionMemory/2, conversionMemory)
	empty, _ := w.Replica(awaitLeader(w, l.machine.Name), l.machine.Name)
	w.Expect("memory_low", "no_memory", "conversion_stopped", "script_mismatch")
	w.Unsettle(fmt.Sprintf("a conversion needs %d bytes of %d", bytes, conversionMemory))
	limitMemory(w, conversionMemory)
	l.push(w, bytes)
	w.Disturb()
	w.Pass(w.Between(0, 2*time.Second))
	w.Heal()
	w.Pass(2 * rules.SettleTime)
	for _, id := range w.IDs() {
		used := w.Host(id).Status().Memory.UsedBytes
		l.judge.Holds("uses after conversions", used <= conversionMemory*3/4,
			"node %d uses %d bytes of %d", id, used, conversionMemory)
	}
	why, _ := w.Try("cluster why --output json") // findings are an error
	isStopped := strings.Contains(why, `"conversion_stopped"`)
	l.judge.Holds("stops of conversions", isStopped == (bytes == conversionMemory),
		"after a conversion that needs %d bytes of %d, cluster why says %s", bytes, conversionMemory, why)

	limitMemory(w, plentyOfMemory)
	l.awaitSize(w, func(size int64) bool { return size >= empty.Size+bytes-bytes/paddedRows })
	l.push(w, 0)
	l.awaitSize(w, func(size int64) bool { return size < empty.Size+bytes/paddedRows })
	return true
}

// limitMemory sets the limit of all nodes, and waits until they have reported it to each other.
func limitMemory(w *whole.World, bytes int64) {
	for _, id := range w.IDs() {
		w.Host(id).MemoryLimit.Store(bytes)
	}
	w.Pass(2 * time.Second)
}

// push pushes a version whose rows have so many bytes together.
func (l *conversionLoad) push(w *whole.World, bytes int64) {
	l.version++
	file := filepath.Join(w.Dir, "padded.lua")
	l.migrations += fmt.Sprintf(paddedMigration, l.version, paddedRows, bytes/paddedRows)
	w.Check(os.WriteFile(file, []byte(l.script()), 0o600))
	_, _ = w.Try("script push", file, "--on-machine", l.machine.Name) // grow checks the outcome
}

func (l *conversionLoad) awaitSize(w *whole.World, isRight func(int64) bool) {
	w.Await("the end of the conversion", func() error {
		if g, _ := w.Replica(awaitLeader(w, l.machine.Name), l.machine.Name); !isRight(g.Size) {
			return fmt.Errorf("the machine has the size %d", g.Size)
		}
		return nil
	})
}
