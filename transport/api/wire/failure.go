package wire

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Clients up to 0.5 drop null from objects and send {} as [], so their condition on such a value of
// the machine kv never holds, and they would repeat a conflict for ever. A server cannot tell them
// from later clients. So this protocol carries that conflict under another code, which ends their
// attempts, and Reply.Failure restores it. The other APIs get exact values, and say conflict.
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
