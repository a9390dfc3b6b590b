package wire

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// The machine kv has a special message for a conflict whose condition lacks only a null or a {}.
// Nodes of 0.9 send that conflict under another code, and their clients restore it, as does
// Reply.Failure. The other APIs say conflict.
const (
	codeConflict  = "conflict"
	codeOldClient = "old_client"

	// strippedEnd ends the message of that conflict; see STRIPPED in scripting/machines/kv.lua.
	strippedEnd = "up to 0.5 cannot send; upgrade them, or use a revision as the condition"
)

// Failure returns the failure of a reply with OutcomeFailure, as the machine has given it.
func (r *Reply) Failure() *core.Failure {
	if r.Code == codeOldClient && strings.HasSuffix(r.Message, strippedEnd) {
		return &core.Failure{Code: codeConflict, Message: r.Message}
	}
	return &core.Failure{Code: r.Code, Message: r.Message}
}

// codeOf returns the code of a failure in a reply.
func codeOf(f *core.Failure) string {
	if f.Code == codeConflict && strings.HasSuffix(f.Message, strippedEnd) {
		return codeOldClient
	}
	return f.Code
}
