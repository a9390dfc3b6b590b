package httpapi

import (
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file reads a replicated message. Old logs must replay to the same bytes, so it cannot get a
// code of its own.

// isWithdrawal reports whether an error is what a machine answers to reserved.Withdraw.
func isWithdrawal(err error) bool {
	f := failureOf(err)
	return f != nil && f.Code == "unknown_command" && strings.Contains(f.Message, reserved.Withdraw)
}
