package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Machines limits something in a node's configuration to some machines. Each element is a name, or
// a prefix and a *, as in Grant.Machine. An empty list stands for all machines.
type Machines []string

// Has reports whether the list includes a machine. The empty name is core.DefaultMachine.
func (m Machines) Has(name string) bool {
	return len(m) == 0 || slices.ContainsFunc(m, func(pattern string) bool {
		return matches(pattern, cmp.Or(name, core.DefaultMachine))
	})
}

// Check returns an error if no machine can match an element.
func (m Machines) Check() error {
	for _, pattern := range m {
		if pattern == "" || (Grant{Machine: pattern}).checkMachine() != nil {
			return fmt.Errorf("the machine %.80q must have 1 to %d lower-case letters, digits, - or _, "+
				"and begin with a letter; a * may follow", pattern, maxMachine)
		}
	}
	return nil
}

// HasMachineGrants reports whether access control is on, and limits a user to some machines.
func (p *Policy) HasMachineGrants() bool { return p.Enabled && p.limited > 0 }

func (g Grant) isForSomeMachines() bool { return g.Machine != "" && g.Machine != "*" }
