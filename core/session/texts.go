package session

import (
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has all code that reads the message of a session's failure. A result has only a code
// and a message, in snapshots, in digests and between nodes, so these facts cannot become fields.
// The texts must never change.
const (
	// replyTooLarge begins the message of CodeReply.
	replyTooLarge = "carried out, but the reply has "
	// timeInMessage precedes the time at the end of the message of CodeKeyForgotten.
	timeInMessage = "; the time here is "
	// unappliedInMessage precedes the time at the end of a message of CodeExpired.
	unappliedInMessage = "; no copy of the command was applied in the last "
	// otherClaimsMessage is the message of CodeKeyReused and CodeExpired for other claims.
	otherClaimsMessage = "the idempotency key or seq was first used with other claims in the " +
		"token, such as another tenant; that command may have been applied"
)

// TimeOfRefusal returns the time for which KeyAge.Refusal has made a failure, if it has. A client
// whose clock is behind corrects KeyAge.Since by it.
func TimeOfRefusal(f *core.Failure) (time.Time, bool) {
	_, text, _ := strings.Cut(f.Message, timeInMessage)
	t, err := time.Parse(time.RFC3339Nano, text)
	return t, err == nil && f.Code == CodeKeyForgotten
}

// UnappliedFor returns a time for a failure with CodeExpired, or zero. If the first copy of the
// command was sent within that time, no copy was applied, and none will be. For a session that the
// machine has never had, the time is at most the age of the replica.
func UnappliedFor(f *core.Failure) time.Duration {
	if f == nil || f.Code != CodeExpired {
		return 0
	}
	_, text, _ := strings.Cut(f.Message, unappliedInMessage)
	ms, _ := strconv.ParseInt(strings.TrimSuffix(text, " ms"), 10, 64)
	return time.Duration(ms) * time.Millisecond
}

// IsForOtherClaims reports whether a failure rejects a command because its key was first used with
// other claims. An earlier copy of the command may have been applied.
func IsForOtherClaims(f *core.Failure) bool {
	return f.Code == CodeKeyReused && f.Message == otherClaimsMessage
}

// escapeRecorded is Escape for an output of limitResult. The records have no mark for a result that
// it has replaced, so it is recognized by its message.
func escapeRecorded(r core.Result) core.Result {
	if f := r.Failure; f != nil && f.Code == CodeReply && strings.HasPrefix(f.Message, replyTooLarge) {
		return r
	}
	return Escape(r)
}
