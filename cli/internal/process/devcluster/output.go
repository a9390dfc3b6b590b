package devcluster

import (
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// output passes on what the script prints. All nodes print the same lines for a command, and again
// after a restart; each is passed on by the node that gets to it first.
type output struct {
	mu    sync.Mutex
	print func(scripting.Output) // nil: output is dropped
	last  line                   // the last line that was passed on
}

// line is the rank of an output among those of all commands.
type line struct {
	index  core.Index
	number int
}

// OnOutput has f called with each output of the script, once, before the reply to its call. Calls
// of f do not overlap. With nil, output is dropped, as it is at first.
func (c *Cluster) OnOutput(f func(scripting.Output)) {
	c.output.mu.Lock()
	defer c.output.mu.Unlock()
	c.output.print = f
}

// printer is the scripting.Printer of one incarnation of a node.
type printer struct {
	*output
	own line // the last line of this node
}

func (*printer) Accepts(bool) bool { return true }

func (p *printer) Print(o scripting.Output) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if index := o.Entry.Index; index != 0 {
		if p.own.index != index {
			p.own = line{index: index}
		}
		p.own.number++
		if index < p.last.index || index == p.last.index && p.own.number <= p.last.number {
			return
		}
		p.last = p.own
	}
	if p.print != nil {
		p.print(o)
	}
}
