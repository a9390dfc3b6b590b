package space

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/session"
)

// waitRounds is how long commands get core.ErrBusy while compacting may still make room for them.
const waitRounds = 10

// youngRounds is how long the members of a new group may be others than its view has.
const youngRounds = 3

// maxUnknownBytes bounds the commands that may be deletions, of a machine that is not
// session.Contract.Growing.
const maxUnknownBytes = 256

// minNamedEvents is the size from which a size limit can drop a good part of the events, in bytes.
const minNamedEvents = 3 << 19

// Command is a request that would become an entry.
type Command struct {
	Group   core.GroupID
	Name    string // of the machine; empty: core.DefaultMachine
	Machine *session.Contract
	Data    []byte // for the machine; empty: it opens or closes a session
	Bytes   int    // of the whole request
	IsFire  bool   // Data is scripting.Fire, which also takes a step of a conversion or a build
}

func (c *Command) effect() effect {
	e := c.expected()
	if e == shrinks && c.Bytes <= maxSmallBytes/2 { // the message to a follower is longer
		return trims
	}
	return e
}

func (c *Command) expected() effect {
	switch m := c.Machine.Growing; {
	case len(c.Data) == 0:
		return shrinks // a client needs a session to delete
	case m != nil:
		return effect(m.ExpectedGrowth(c.Data))
	case len(c.Data) <= maxUnknownBytes:
		return keeps
	}
	return grows
}

// meter counts the bytes of this round and the one before, which reports may not show yet.
type meter struct {
	round       int
	now, before int64
}

func (m *meter) recent(round int) int64 {
	if round != m.round {
		m.before = m.now
		if round != m.round+1 {
			m.before = 0
		}
		m.round, m.now = round, 0
	}
	return m.now + m.before
}

// IsCounting reports whether Admit has to be called. It is false while all nodes have plenty of
// room, on their disks and in memory.
func (k *Keeper) IsCounting() bool { return k.view.Load() != nil || k.memory.isCounting() }

// admitToDisks is the part of Admit that concerns the disks.
func (k *Keeper) admitToDisks(c Command) *core.Failure {
	v := k.view.Load()
	if v == nil {
		return nil
	}
	g, n := v.groups[c.Group], int64(c.Bytes+core.EntryOverhead)
	if g == nil { // it was opened in this round
		return busy()
	}
	size, _ := g.sizeAt(v.round)
	d := demand{grows, size + g.admitted.recent(v.round) + n, k.admitted.recent(v.round) + n}
	if v.round < g.openedAt+youngRounds && !v.fitsAnywhere(d) {
		return busy()
	}
	full := v.lacking(g, d)
	if full == nil && d.written > n && v.overruns(g, d.written) {
		return busy()
	}
	if full == nil {
		g.isWaiting = false
		if n >= g.refused.Load() && g.refused.Load() != 0 {
			g.refused.Store(0)
		}
	} else if d.effect = c.effect(); d.effect != grows && v.lacking(g, d) == nil {
		// It may grow the state after all. By the time that a unit of them has run, that is known.
		if tried := g.tried.recent(v.round); tried > 0 && tried+n > full.unit() || v.holds(g, d) {
			return busy()
		}
		g.tried.now, full = g.tried.now+n, nil
	}
	if full == nil {
		g.admitted.now, k.admitted.now = g.admitted.now+n, k.admitted.now+n
		return nil
	}
	if !g.isWaiting {
		g.isWaiting, g.waitingAt = true, v.round
	}
	// At best, the next snapshot frees the log.
	atBest := demand{d.effect, g.least + size - g.size + n, n - max(g.used-g.least, 0)}
	asReported := demand{d.effect, size + n, n}
	if v.lacking(g, asReported) == nil ||
		v.lacking(g, atBest) == nil && v.round-g.waitingAt < waitRounds {
		return busy()
	}
	g.refused.Store(n)
	g.refusedAt.Store(int64(v.round))
	return refusal(cmp.Or(c.Name, core.DefaultMachine), g, v.lacking(g, asReported), asReported)
}

func busy() *core.Failure { return &core.Failure{Code: engine.CodeBusy} }

// refusal explains a demand that does not fit into a room.
func refusal(machine string, g *group, r *room, d demand) *core.Failure {
	if r.lacksInodes {
		return inodeRefusal(machine, r)
	}
	remedy := fmt.Sprintf("Delete keys, or free space on node %d", r.node)
	if g.events >= minNamedEvents && g.events > g.state/2 {
		remedy = fmt.Sprintf("Events take %s, and a size limit drops those beyond a quarter of it: "+
			"raft-client machine set %s --max-size SIZE; or free space on node %d", inUnits(g.events),
			quote.Shell(machine), r.node)
	}
	what := "cannot grow"
	if d.effect <= shrinks {
		what = "cannot take this command, even if it deletes"
	}
	if d.effect <= shrinks || r.free < r.snapshotFloor(0) { // only a snapshot frees space
		remedy = fmt.Sprintf("Free space on node %d", r.node)
	}
	remedy = nameKept(g.kept, g.size) + remedy
	switch {
	case machine == core.DefaultMachine || g.size < r.used/4:
		remedy += ", or drop or move another machine: raft-client cluster why"
	default:
		remedy += fmt.Sprintf("; or add a node and move the machine: raft-client cluster drain %d; or "+
			"drop it: raft-client machine drop %s", r.node, quote.Shell(machine))
	}
	return &core.Failure{Code: core.CodeDiskFull, Message: fmt.Sprintf(
		"machine %s (%s) %s: the disk of node %d has %s free, and must keep %s of space for a "+
			"snapshot and its reserve. The command was not executed. %s", machine, inUnits(g.size),
		what, r.node, inUnits(r.free), inUnits(r.needs(d.effect, d.size)+d.written), remedy)}
}

func inUnits(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprint(bytes>>10, " KiB")
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}
