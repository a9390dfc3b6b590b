package core

import "errors"

// CommandLister is a StateMachine whose later versions may add commands. From LevelCommands on, the
// group replicates which commands are enabled, and Apply gets no call of another. The leader
// enables a command once every voter, and every learner that answers, has reported it.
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
// lacks. Skipping the entry would make replicas differ.
var ErrLacksCommand = errors.New("core: a command is needed")
