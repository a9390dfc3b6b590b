package reserved

import (
	"errors"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Some failures of machines differ only in their message. They are results of replicated commands,
// so they can get neither a code of their own nor another wording. Only this file reads them.

// LacksCommand reports whether err says that a script has no command of this name. For a reserved
// name it means that the script runs in a version of the language without that command.
func LacksCommand(err error, name string) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == "unknown_command" && strings.Contains(f.Message, "'"+name+"'")
}

// NeedsScript reports whether err is the refusal of a reserved call by a machine that is written
// in Go.
func NeedsScript(err error) bool {
	return strings.Contains(unknownCall(err), " is written in Go,")
}

// NeedsNewerKV reports whether err says that the script kv lacks a command or a query.
func NeedsNewerKV(err error) bool { return strings.HasPrefix(unknownCall(err), "kv has no ") }

// unknownCall returns the message of a failure for an unknown command or query, and else "".
func unknownCall(err error) string {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok || f.Code != "unknown_command" && f.Code != "unknown_query" {
		return ""
	}
	return f.Message
}
