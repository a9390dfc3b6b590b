package sim

import (
	"fmt"
	"slices"
	"strings"
)

// Coverage counts the faults and rare states of runs. It shows whether a test reaches what it is
// meant to test.
type Coverage struct {
	Faults [FaultReturn + 1]uint64 // AllFaults up to FaultReturn; its length is fixed
	States [states]uint64          // number of rare states, by State

	features    [features]uint64                     // number of uses, by feature
	laterFaults [faultKinds - FaultReturn - 1]uint64 // the kinds after FaultReturn
}

// AllFaults returns the number of faults that had an effect, by FaultKind.
func (c *Coverage) AllFaults() []uint64 { return slices.Concat(c.Faults[:], c.laterFaults[:]) }

// addFaults counts n faults of a kind.
func (c *Coverage) addFaults(k FaultKind, n uint64) {
	if k <= FaultReturn {
		c.Faults[k] += n
	} else {
		c.laterFaults[k-FaultReturn-1] += n
	}
}

// Add adds the counts of another run.
func (c *Coverage) Add(o *Coverage) {
	for k, n := range o.AllFaults() {
		c.addFaults(FaultKind(k), n)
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
		if c.AllFaults()[k] == 0 {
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
		fmt.Fprintf(&b, "%10d  %v\n", c.AllFaults()[k], k)
	}
	for s := range State(states) {
		fmt.Fprintf(&b, "%10d  %v\n", c.States[s], s)
	}
	for f, n := range c.features {
		fmt.Fprintf(&b, "%10d  %s\n", n, featureNames[f])
	}
	return b.String()
}
