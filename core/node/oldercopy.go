package node

import "github.com/tidelock-raft/tidelock/core/engine"

// reportCopies reports what a step has found about older copies of data directories. It precedes
// the messages of the step, which would repair the log of such a copy.
func reportCopies(c *Config, out *engine.Effects) {
	for _, found := range out.OlderCopies {
		c.Log.Error("a node has lost writes that it had acknowledged: its data is an older copy",
			"peer", uint64(found.Node), "group", found.Group, "index", found.Index)
		if c.OnOlderCopy != nil {
			c.OnOlderCopy(found)
		}
	}
	if len(out.Unheard) > 0 {
		c.Log.Warn("machines with their only replica here start although some nodes are silent; "+
			"if this data directory is an older copy, they may lack recent writes", "peers", out.Unheard)
	}
}
