package replay

import "github.com/tidelock-raft/tidelock/core"

// OnDifference returns the place of the function that gets each call that differs.
func (c *Comparison) OnDifference() *func(core.Index, string, []Difference) {
	return &c.onDifference
}
