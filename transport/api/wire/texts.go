package wire

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file has the texts that nodes and clients send or match, where their formats have no code.
// Those of 0.10 do so too during a rolling upgrade, so these words must not change.

// CutNotLeader returns a message without the words of a core.NotLeaderError that names no leader,
// and whether it begins with them. The rest says why the node does not serve. That has no field in
// a Reply, because 0.10 refuses a reply with more fields.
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

// LacksLog reports whether a replica is closed because a rejoin has set its log aside.
func LacksLog(r *directory.Replica) bool { return r.Error == directory.NoLog }

var packageNames = quote.Pattern(
	`^((api|client|core|directory|engine|raft|scripting|server|session): )+`)

// WithoutPackage returns a message without the names of packages at its beginning, for a person. A
// node sends the cause of a refusal only as text, so there is no sentinel to compare it with.
func WithoutPackage(message string) string { return packageNames().ReplaceAllString(message, "") }
