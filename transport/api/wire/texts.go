package wire

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// This file has the texts that nodes and clients of 0.9 send or match, where their formats have no
// code. They serve beside this version during a rolling upgrade, so these words must not change.

// Version 4 of the machine kv has a special message for a conflict whose condition lacks only a
// null or a {}. Nodes of 0.9 send that conflict under another code, which Reply.Failure restores.
const (
	codeConflict  = "conflict"
	codeOldClient = "old_client"

	// strippedEnd ends the message of that conflict.
	strippedEnd = "up to 0.5 cannot send; upgrade them, or use a revision as the condition"
)

// Failure returns the failure of a reply with OutcomeFailure, as the machine has given it.
func (r *Reply) Failure() *core.Failure {
	if r.Code == codeOldClient && strings.HasSuffix(r.Message, strippedEnd) {
		return &core.Failure{Code: codeConflict, Message: r.Message}
	}
	return &core.Failure{Code: r.Code, Message: r.Message}
}

// CutNotLeader returns a message without the words of a core.NotLeaderError that names no leader,
// and whether it begins with them. The rest says why the node does not serve. That has no field in
// a Reply, because 0.9 refuses a reply with more fields.
func CutNotLeader(message string) (rest string, isFirst bool) {
	before, after, found := strings.Cut(message, new(core.NotLeaderError).Error())
	return before + after, found && before == ""
}

// Reason returns why the node does not serve, for a reply with OutcomeNotLeader and no leader.
func (r *Reply) Reason() string {
	rest, _ := CutNotLeader(r.Message)
	return strings.Trim(rest, ": ")
}

// ParseScript reads a core.GroupStatus.Machine such as "kv v4 sha256:543df98c1803". Any other text
// gives zero values.
func ParseScript(text string) (name string, version int, hash string) {
	at := strings.LastIndex(text, " v")
	if at < 0 {
		return "", 0, ""
	}
	number, hash, _ := strings.Cut(text[at+len(" v"):], " sha256:")
	version, err := strconv.Atoi(number)
	if err != nil || hash == "" {
		return "", 0, ""
	}
	return text[:at], version, hash
}

// HasFailedTLS reports whether a missing or wrong shared certificate explains the error of an
// address of discovery. Nodes of 0.9 do not set TLSFailed.
func HasFailedTLS(n core.DiscoveredNode) bool {
	return n.TLSFailed || strings.HasPrefix(n.Error, secure.SharedFailure)
}

// LacksLog reports whether a replica is closed because a rejoin has set its log aside.
func LacksLog(r *directory.Replica) bool { return r.Error == directory.NoLog }

// ProblemCode returns the code of a logged problem. Nodes of 0.9 do not set Code.
func ProblemCode(p core.LoggedProblem) string {
	if p.Code == "" && strings.HasPrefix(p.Text, "the archive of the dropped machine ") {
		return core.ProblemArchiveIncomplete
	}
	return p.Code
}

var packageNames = quote.Pattern(
	`^((api|client|core|directory|engine|raft|scripting|server|session): )+`)

// WithoutPackage returns a message without the names of packages at its beginning, for a person. A
// node sends the cause of a refusal only as text, so there is no sentinel to compare it with.
func WithoutPackage(message string) string { return packageNames().ReplaceAllString(message, "") }
