package core

import "context"

// DefaultMachine is the name of the machine in DefaultGroup.
const DefaultMachine = "default"

// Host is a Service of a cluster that can have more than one machine. As a Service it represents
// DefaultMachine.
type Host interface {
	Service

	// OnMachine returns the service of a machine other than DefaultMachine. It returns equal values
	// until the machine is dropped. It may block until ctx ends, and may be called from several
	// goroutines. Errors: ErrNoMachine, only if the node is up to date; others if it cannot tell.
	OnMachine(ctx context.Context, name string) (MachineService, error)
}

// MachineService presents one machine as if it were the only one of a cluster: requests and the
// status name its group DefaultGroup, and its indexes, sessions and positions belong to its own
// history. A machine that is created again under the same name has a new history.
//
// Requests that are about the cluster, such as RequestAccess and RequestDirectory, are passed on.
// RequestChange is refused. RequestTransfer sets the desired leader in the directory.
type MachineService interface {
	Service
	Guard // for actions on this machine

	// History returns the history of the machine. It is always the same.
	History() History

	// Dropped returns a channel that is closed when the service ends. Requests are then answered
	// with an error, and OnMachine reports what the name now refers to.
	Dropped() <-chan struct{}
}
