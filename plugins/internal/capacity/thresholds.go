package capacity

// Threshold is a row of the table of thresholds.
type Threshold int

// The thresholds that other packages read. Each is a fraction of the memory limit of a node.
const (
	// Short is the use from which a second copy of the state would not fit.
	Short Threshold = iota
	// Warning is the use above which a node warns, and placement prefers other nodes.
	Warning
	// Growth is the use up to which an empty machine grows; see GrowthCeiling.
	Growth
	// Steady is the use up to which commands pass that do not grow the state.
	Steady
	// Stall is the use above which a node is over its limit.
	Stall
)

var table = [...]struct{ num, den int64 }{
	Short: {2, 5}, Warning: {1, 2}, Growth: {2, 3}, Steady: {7, 10}, Stall: {3, 4},
}

// Of returns the threshold in bytes.
func (t Threshold) Of(whole int64) int64 { return whole * table[t].num / table[t].den }

// GrowthCeiling returns the memory in use up to which a machine of this size may grow on a node.
func GrowthCeiling(limit, machineBytes int64) int64 { return Growth.Of(limit) - machineBytes/8 }
