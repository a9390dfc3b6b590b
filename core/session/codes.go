package session

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// escapePrefix precedes a reserved code that a machine has chosen.
const escapePrefix = "machine_"

// reserved holds the codes on which nodes and clients act: they repeat the command, log in again,
// or conclude whether it was carried out. A machine shares core.CodeForbidden with access control.
var reserved = map[string]bool{
	CodeExpired: true, CodeDone: true, CodeWindow: true, CodeHeader: true, CodeReply: true,
	CodeKeyReused: true, CodeKeysFull: true, CodeNoKeys: true, CodeKeyForgotten: true,
	access.CodeOutdated: true, access.CodeNotUpgraded: true, core.CodeUnauthenticated: true,
}

// Escape returns a result of a machine as its client gets it. If the code of its failure is one by
// which sessions, keys or access control reject a request, it gets the prefix "machine_". Results
// are recorded as the machine returns them, so Escape has no effect on the replicated state.
func Escape(r core.Result) core.Result {
	if f := r.Failure; f != nil && reserved[f.Code] {
		return failure(escapePrefix+f.Code, f.Message)
	}
	return r
}
