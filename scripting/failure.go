package scripting

import "github.com/tidelock-raft/tidelock/scripting/internal/script"

// The codes of failures that the machine reports. A script may use BadArguments and Duplicate too.
const (
	UnknownCommand = script.UnknownCommand // the script has no such command
	UnknownQuery   = script.UnknownQuery   // the script has no such query
	BadArguments   = script.BadArguments   // the call cannot be read, or has too many arguments
	Error          = script.Error          // an error in the script, with file and line
	Limit          = script.Limit          // too many steps, too much memory, or too deep
	Duplicate      = script.Duplicate      // a write would give a unique index two equal rows
)
