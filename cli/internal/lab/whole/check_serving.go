package whole

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// servingAttempts is how often a node must fail before that counts. One failure may be due to an
// election or a move.
const servingAttempts = 3

// checkServing asks each node that says it is ready for each machine whose leader it reaches. It
// runs under faults too, once they have lasted for rules.SettleTime.
func (w *World) checkServing() {
	j := w.Judge("serving", "A node that says it is ready serves every machine that has a leader "+
		"within its reach, if need be by passing requests on. So does one whose log waits for space.")
	if w.IsSlow {
		return
	}
	for _, machine := range w.machineNames() {
		for _, n := range w.Truth.Nodes {
			if isDue, err := w.serves(n, machine); isDue {
				j.Holds("reads at ready nodes", err == nil,
					"%v is ready in %v with the full disks %v, but a read of %s fails: %v", n, w.Truth,
					w.fullDisks(), machine, err)
			}
		}
	}
}

// fullDisks returns the members whose disks other programs have filled.
func (w *World) fullDisks() []core.NodeID {
	return slices.DeleteFunc(w.IDs(), func(id core.NodeID) bool {
		return w.Host(id).Disk == nil || !w.Host(id).Disk.IsFilled()
	})
}

// machineNames returns the machines that any node knows.
func (w *World) machineNames() []string {
	names := []string{core.DefaultMachine}
	if d, err := w.List(); err == nil {
		for _, g := range d.Groups {
			if g.State == directory.Ready {
				names = append(names, g.Name)
			}
		}
	}
	return names
}

// serves returns whether a node has to serve a machine, and the error if it does not.
func (w *World) serves(n rules.Node, machine string) (isDue bool, err error) {
	leader := w.LeaderOf(machine)
	if leader == 0 || !w.Truth.IsLinked(n.ID, leader) {
		return false, nil
	}
	for range servingAttempts {
		if !w.mustServe(n, machine) {
			return false, nil
		}
		if err = w.operator.Read(n, machine); err == nil {
			return true, nil
		}
		if w.LeaderOf(machine) != leader ||
			!w.Truth.IsWhole() && w.operator.Read(*w.Node(leader), machine) != nil {
			return false, nil
		}
		w.Pass(time.Second)
	}
	return w.mustServe(n, machine), err
}

// mustServe reports whether a node is ready, or passes on the requests for the default machine
// because its log waits for space. Such a node may lack the newest users and machines.
func (w *World) mustServe(n rules.Node, machine string) bool {
	if w.operator.IsReady(n) {
		return true
	}
	if machine != core.DefaultMachine || w.Users.Admin != "" || !w.answers(n.ID) {
		return false
	}
	s := w.Host(n.ID).Status()
	g, _ := s.Group(core.DefaultGroup)
	return s.Disk != nil && s.Disk.State == core.DiskFull && g.Role == "follower" &&
		g.Leader == w.LeaderOf(machine)
}
