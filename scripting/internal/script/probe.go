package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
)

// probeBytes is what a query may allocate between two looks at the memory of the process.
const probeBytes = 8 << 20

// memoryProbe watches the allocation of a query. A query is not replicated, so it can end when this
// node runs out of memory.
type memoryProbe struct {
	checked int64 // its allocation at the last look
	isShort bool
}

// MustEnd reports whether the current query was abandoned, or the node has no memory for more of
// it. It is for Watch.
func (s *Script) MustEnd() bool {
	if p, used := &s.probe, s.Used().Bytes; s.MayRefuse && s.IsQuery && used-p.checked >= probeBytes {
		if p.checked, p.isShort = used, !garbage.HasRoom(probeBytes); p.isShort {
			return true
		}
	}
	return s.IsAbandoned()
}

// judge returns the result of a query, or says that it has ended for lack of memory.
func (p *memoryProbe) judge(r core.Result) core.Result {
	if !p.isShort {
		return r
	}
	return Failed(core.CodeMemoryFull,
		"this node has no memory for the query now; ask for less, or try again")
}
