package sim

import (
	"fmt"
	"strings"
)

// Coverage counts the faults and rare states of runs. It shows whether a test reaches what it is
// meant to test.
type Coverage struct {
	Faults [faultKinds]uint64 // number of faults that had an effect, by FaultKind
	States [states]uint64     // number of rare states, by State

	features [features]uint64 // number of uses, by feature
}

// Add adds the counts of another run.
func (c *Coverage) Add(o *Coverage) {
	for i, n := range o.Faults {
		c.Faults[i] += n
	}
	for i, n := range o.States {
		c.States[i] += n
	}
	for i, n := range o.features {
		c.features[i] += n
	}
}

// Missing returns the names of faults and states with a count of zero.
func (c *Coverage) Missing() []string {
	var names []string
	for k := FaultKind(1); k < faultKinds; k++ {
		if c.Faults[k] == 0 {
			names = append(names, k.String())
		}
	}
	for s := range State(states) {
		if c.States[s] == 0 {
			names = append(names, s.String())
		}
	}
	return names
}

// String returns a table with one line for each fault and state, and for each feature of the
// machines that the clients use.
func (c *Coverage) String() string {
	var b strings.Builder
	for k := FaultKind(1); k < faultKinds; k++ {
		fmt.Fprintf(&b, "%10d  %v\n", c.Faults[k], k)
	}
	for s := range State(states) {
		fmt.Fprintf(&b, "%10d  %v\n", c.States[s], s)
	}
	for f, n := range c.features {
		fmt.Fprintf(&b, "%10d  %s\n", n, featureNames[f])
	}
	return b.String()
}
