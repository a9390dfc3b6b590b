package advice

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// This file has the directed cases in which a node lacks memory or space.

// hoard is a machine beside those of tally.
const (
	hoard       = "hoard"
	hoardScript = `local rows, count = state.map("rows"), state.value("count", 0)
return { name = "hoard", version = 1,
  commands = {
    keep = function()
      count:set(count:get() + 1)
      rows:set(tostring(count:get()), string.rep("x", 100000))
    end,
    toss = function()
      rows:delete(tostring(count:get()))
      count:set(count:get() - 1)
    end,
  },
  queries = { count = function() return count:get() end },
}`
)

// The memory of the nodes in these cases, in bytes.
const littleMemory, muchMemory = 4 << 20, 64 << 20

// createHoard creates the hoard with one replica, and returns the host of that.
func (in *incident) createHoard() *host {
	in.CreateMachine(hoard, hoardScript, 1)
	return holders(in.operator, hoard)[0]
}

// fillHoard adds rows until they are refused with a code, also after a pause.
func (in *incident) fillHoard(code string) (rows int) {
	const maxRows = 100
	in.Pass(settleTime)
	for refusals := 0; refusals < 2; in.Pass(100 * time.Millisecond) {
		_, err := in.CallOn(1, hoard, "keep")
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == code {
			refusals++
			in.Pass(settleTime)
			continue
		}
		in.Check(err)
		rows, refusals = rows+1, 0
		in.demand(ruleCured, "cases", rows < maxRows, "%d rows are accepted", rows)
	}
	return rows
}

// setMemory sets the memory of all nodes.
func (in *incident) setMemory(limit int64) {
	for _, h := range in.known() {
		h.MemoryLimit.Store(limit)
		h.widen = nil
	}
}

// mustGrow checks that the hoard has its rows, and takes another.
func (in *incident) mustGrow(rows int) {
	in.mustAnswer(hoard, "count", rows)
	_, err := in.CallOn(1, hoard, "keep")
	in.demand(ruleCured, "writes", err == nil, "the finding is gone, but a write gets %v", err)
}

// fillMemory fills the one node that has little memory.
func fillMemory(remedy string) func(*incident) {
	return func(in *incident) {
		h := in.createHoard()
		in.setMemory(muchMemory)
		h.MemoryLimit.Store(littleMemory)
		h.widen = func() { h.MemoryLimit.Store(muchMemory) }
		rows := in.fillHoard(core.CodeMemoryFull)
		in.ownActs = map[string]act{"fix_script": func(*operator, diagnose.Step) (err error) {
			for half := rows / 2; rows > half && err == nil; rows-- {
				_, err = in.CallOn(1, hoard, "toss")
			}
			return err
		}}
		in.follow(remedy, h)
		in.mustGrow(rows)
		h.widen = nil
		in.cure()
	}
}

// fillDisk lets a machine outgrow the space that other programs leave.
func fillDisk(in *incident) {
	h := in.createHoard()
	h.Volume.Fill(4 << 20)
	rows := in.fillHoard(core.CodeDiskFull)
	in.follow("free_space", h)
	in.mustGrow(rows)
	in.cure()
}

// fillBesideSetAside fills the disk of a follower that keeps a large log from before a rejoin, and
// writes entries of some size. Short ones of the default machine do not stall the replica.
func fillBesideSetAside(machine string, size int) func(*incident) {
	const maxBytes = 2 << 20
	return func(in *incident) {
		other := holders(in.operator, single)[0]
		h := except(in.members(), other)[0]
		in.end(h)
		segments, err := filepath.Glob(filepath.Join(h.Dir(), "wal", "*.wal"))
		in.Check(err)
		in.Check(os.WriteFile(segments[0], make([]byte, 4<<20), 0o600))
		_, err = in.console.run([]string{"tidelock", "rejoin", h.Dir()})
		in.Check(err)
		in.launchHarmed(h)
		in.Rest()
		isStuck := func() bool {
			g, _ := in.Replica(h.ID, machine)
			return g.Stalled != "" || h.Status().Disk.State == core.DiskFull
		}
		write := func() error {
			_, err := other.call(machine, "write", settleTime, "0", strings.Repeat("x", size))
			return err
		}
		for n := 0; !isStuck(); n += size {
			in.demand(ruleCured, "cases", n < maxBytes, "the disk takes all writes")
			h.Volume.Fill(0)
			in.Await("write", write)
			in.Pass(10 * time.Millisecond)
		}
		in.Pass(2 * settleTime)
		in.Await("write", write)
		in.follow("delete_aside", h)
		in.Rest() // without further space
		in.cure()
	}
}
