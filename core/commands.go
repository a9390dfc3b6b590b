package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// CommandLister is a StateMachine whose later versions may add commands. The group replicates which
// commands are enabled, and Apply gets no call of another. The leader enables a command once every
// voter, and every learner that answers, has reported it. It suspends the command while a voter
// answers without it.
//
// Both methods may be called from any goroutine, and their results never change.
type CommandLister interface {
	// Commands returns the names of the commands that this version can run. Each is UTF-8 text, and
	// not empty.
	Commands() []string

	// CommandName returns the name that a call has, even if this version has no such command. It
	// returns "" for a call that no version will ever run, such as a malformed one. Apply gets that
	// call, and must refuse it with the same Failure in all versions.
	CommandName(call []byte) string
}

// CodeNotEnabled is the code of the failure of a command that some nodes have, but that is not
// enabled; see CommandLister. The command has changed nothing.
const CodeNotEnabled = "not_enabled"

// ErrLacksCommand stops a node at an entry that calls an enabled command which its CommandLister
// lacks. Skipping the entry would make replicas differ. A node whose machine is no CommandLister
// stops as soon as its state has a CommandList.
var ErrLacksCommand = errors.New("core: a command is needed")

// CommandList says which commands of a CommandLister are enabled. Its JSON form is part of the
// formats of the log and of snapshots.
type CommandList struct {
	Number  uint64   `json:"number"`            // 1 for the first, 2 for the next
	Machine string   `json:"machine"`           // its name, for the failures of calls
	Enabled []string `json:"enabled,omitempty"` // sorted

	// Waiting has the commands that only some nodes have, each with the nodes that have not reported
	// it.
	Waiting map[string][]NodeID `json:"waiting,omitempty"`
	// Suspended has the waiting commands that were enabled before, sorted.
	Suspended []string `json:"suspended,omitempty"`
}

// IsEnabled reports whether calls of a command run.
func (c *CommandList) IsEnabled(name string) bool {
	_, ok := slices.BinarySearch(c.Enabled, name)
	return ok
}

// Has reports whether a command is enabled or waiting.
func (c *CommandList) Has(name string) bool {
	return c.IsEnabled(name) || len(c.Waiting[name]) > 0
}

// MayHaveRun reports whether a command is enabled or suspended.
func (c *CommandList) MayHaveRun(name string) bool {
	return c.IsEnabled(name) || slices.Contains(c.Suspended, name)
}

// Refusal returns the failure of a call of a command that is not enabled. Sessions record it, so
// its text must never change.
func (c *CommandList) Refusal(name string) *Failure {
	if nodes := c.Waiting[name]; len(nodes) > 0 {
		return &Failure{CodeNotEnabled, fmt.Sprintf("the command %.64q of %s is not enabled yet; "+
			"run %s with a binary that has it", name, c.Machine, listNodes(nodes))}
	}
	return &Failure{"unknown_command", fmt.Sprintf("%s has no command %.64q; it has: %s",
		c.Machine, name, strings.Join(c.Enabled, ", "))}
}

// listNodes returns a text such as "node 1" or "nodes 1, 3".
func listNodes(ids []NodeID) string {
	list := make([]string, len(ids))
	for i, id := range ids {
		list[i] = fmt.Sprint(uint64(id))
	}
	if len(list) == 1 {
		return "node " + list[0]
	}
	return "nodes " + strings.Join(list, ", ")
}
