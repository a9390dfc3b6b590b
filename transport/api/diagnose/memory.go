package diagnose

import (
	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/core"
)

var causeMemoryLow = declareCause(cause{
	name: "memory_low", severity: Warning, subject: subjectCapacity,
	page:    "docs/operate/capacity.md#memory",
	meaning: "A node uses more than half of its memory, or more than `GOMEMLIMIT`.",
})

// memoryLow detects a node that uses more than half of its memory, or more than GOMEMLIMIT.
func memoryLow(v *View, r *Replica) *Finding {
	m := r.Node.Status.Memory
	var f Finding
	switch {
	case m == nil:
		return nil
	case isMemoryLow(m):
		f = r.finding(Warning, causeMemoryLow, "the memory of node %d is almost full: from about 60%% "+
			"on, machines cannot grow there", r.ID)
		f.explainMemory(r.ID, m)
		v.adviseRelief(&f, r.ID)
		f.advise(addMemory(r.ID))
	case m.SoftLimitBytes > 0 && m.UsedBytes > m.SoftLimitBytes:
		f = r.finding(Warning, causeMemoryLow, "node %d uses more memory than GOMEMLIMIT: the garbage "+
			"collector slows it down", r.ID)
		f.saw("GOMEMLIMIT is %s, and %s more are in use", humanize.IBytes(uint64(m.SoftLimitBytes)),
			humanize.IBytes(uint64(m.UsedBytes-m.SoftLimitBytes)))
		f.advise(do(actReconfigure, "restart node %d with a higher GOMEMLIMIT, or none", r.ID).at(r.ID))
	default:
		return nil
	}
	f.adviseIf(when(ifChosen, nil, "some keys are no longer needed"), do(actFixScript, "delete them"))
	return &f
}

// isMemoryLow reports whether a node uses more than half of its memory. m may be nil.
func isMemoryLow(m *core.MemoryStatus) bool {
	return m != nil && m.LimitBytes > 0 && m.UsedBytes > m.LimitBytes/2
}

var causeNoMemory = declareCause(cause{
	name: "no_memory", severity: Error, subject: subjectCapacity,
	page:           "docs/operate/capacity.md#when-a-node-is-full",
	sparesReplicas: true,
	meaning:        "A node has no memory for a machine to grow.",
})

// lacksMemory returns the finding about a machine whose growth is refused for lack of memory.
func (v *View) lacksMemory(g *core.GroupStatus) Finding {
	full := &Replica{ID: g.FullNode}
	f := full.finding(Error, causeNoMemory, "the memory of node %d has no free capacity: writes "+
		"that add data are refused; reads and deletions go on", full.ID)
	f.saw("its leader, node %d, answers them with %s", v.Leader.ID, core.CodeMemoryFull)
	if g.Size > 0 {
		f.saw("the state of the machine has %s", humanize.IBytes(uint64(g.Size)))
	}
	f.explainMemory(full.ID, v.statusOf(full.ID).Memory)
	v.adviseRelief(&f, full.ID)
	f.advise(addMemory(full.ID))
	f.adviseToShrink(g)
	return f
}

// explainMemory adds how much memory a node uses. m may be nil.
func (f *Finding) explainMemory(id core.NodeID, m *core.MemoryStatus) {
	f.lacks = shortfall{id, core.StalledMemory}
	if m == nil {
		return
	}
	f.saw("%s of %s are in use", humanize.IBytes(uint64(m.UsedBytes)),
		humanize.IBytes(uint64(m.LimitBytes)))
	if m.GapBytes >= 1<<20 {
		f.saw("deleted and replaced rows have left %s that are not freed yet",
			humanize.IBytes(uint64(m.GapBytes)))
	}
	if m.LimitBy != "" {
		f.saw("the limit is that of %s, less what other processes hold", m.LimitBy)
	}
}

// addMemory returns the act of giving a node more memory.
func addMemory(id core.NodeID) Step {
	return do(actFixHost, "restart node %d with more memory", id).at(id).stopping()
}
