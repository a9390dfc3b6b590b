package capacity

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// The sizes from which a refusal names kept results and events, in bytes. From the second on, a
// size limit can drop a good part of the events.
const (
	minNamedKept   = 256 << 10
	minNamedEvents = 3 << 19
)

// busy tells a client to try again.
func busy() *core.Failure { return &core.Failure{Code: engine.CodeBusy} }

// diskRefusal explains a demand that does not fit the disk of a member.
func diskRefusal(c *Command, r *replica, full *member, want demand) *core.Failure {
	machine, d := c.machineName(), full.disk
	if d.LacksInodes {
		return &core.Failure{Code: core.CodeDiskFull, Message: fmt.Sprintf(
			"machine %s cannot take this command: the disk of node %d is out of inodes. The command was "+
				"not executed. Remove files on node %[2]d: tidelock cluster why", machine, full.id)}
	}
	what := "cannot grow"
	if want.effect <= shrinks {
		what = "cannot take this command, even if it deletes"
	}
	remedy := fmt.Sprintf("Delete keys, or free space on node %d", full.id)
	switch {
	case want.effect <= shrinks || d.Free < d.snapshotFloor(0): // only a snapshot frees space
		remedy = fmt.Sprintf("Free space on node %d", full.id)
	case r.IsGrowing && r.Events >= minNamedEvents && r.Events > r.next.state/2:
		remedy = fmt.Sprintf("Events take %s, and a size limit drops those beyond a quarter of it: "+
			"tidelock machine set %s --max-size SIZE; or free space on node %d", inUnits(r.Events),
			quote.Shell(machine), full.id)
	}
	return &core.Failure{Code: core.CodeDiskFull, Message: fmt.Sprintf(
		"machine %s (%s) %s: the disk of node %d has %s free, and must keep %s of space for a "+
			"snapshot and its reserve. The command was not executed. %s", machine, inUnits(r.next.size),
		what, full.id, inUnits(d.Free), inUnits(d.needs(want.effect, want.size)+want.bytes),
		advice(machine, r, remedy, r.next.size, d.used))}
}

// memoryRefusal explains that a member has no memory for the growth of a machine.
func memoryRefusal(c *Command, r *replica, full *member) *core.Failure {
	machine, m := c.machineName(), full.memory
	remedy := fmt.Sprintf("Delete keys, or give the nodes more memory, first node %d", full.id)
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(
		"machine %s (%s) cannot grow: node %d uses %s of its %s of memory, and must keep the rest for "+
			"snapshots, requests and garbage. The command was not executed. %s", machine,
		inUnits(r.footprint()), full.id, inUnits(m.used), inUnits(m.limit),
		advice(machine, r, remedy, r.footprint(), m.used))}
}

// advice completes a remedy for a machine that takes size of the used bytes of a full member.
func advice(machine string, r *replica, remedy string, size, used int64) string {
	if r.kept() >= max(minNamedKept, size/4) {
		remedy = fmt.Sprintf("Results kept for idempotency keys and sessions take %s; no deletion "+
			"frees them, but they expire after an hour. %s", inUnits(r.kept()), remedy)
	}
	if machine == core.DefaultMachine || size < used/4 {
		return remedy + ", or drop or move another machine: tidelock cluster why"
	}
	return remedy + fmt.Sprintf("; or move a machine: tidelock cluster why; "+
		"or drop this one: tidelock machine drop %s", quote.Shell(machine))
}

// briefDiskRefusal is the refusal of a bound, which takes room in the log even if the call deletes.
func briefDiskRefusal(c *Command, full *member) *core.Failure {
	return &core.Failure{Code: core.CodeDiskFull, Message: fmt.Sprintf(
		"machine %s cannot grow: the disk of node %d lacks room; see tidelock cluster why",
		c.machineName(), full.id)}
}

// briefMemoryRefusal is briefDiskRefusal for the memory.
func briefMemoryRefusal(c *Command, full *member) *core.Failure {
	return &core.Failure{Code: core.CodeMemoryFull, Message: fmt.Sprintf(
		"machine %s cannot grow: node %d lacks memory; see tidelock cluster why",
		c.machineName(), full.id)}
}

// inUnits formats a size as the transcripts in testdata record it.
func inUnits(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprint(bytes>>10, " KiB")
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}
