package api

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file reads the replicated messages that only this package needs. Old logs must replay to the
// same bytes, so those cannot get a code or a field.

// rewordings replace unclear messages of the Lua machine where they are shown. The machine cannot
// change them, because sessions store its failures, and all nodes must store the same.
var rewordings = []struct {
	code   string
	stored func() *regexp.Regexp
	shown  string
}{
	{"version", quote.Pattern(`: version (\d+), want one above (\d+), which runs`),
		" has version $1, but the cluster runs version $2; a push needs a higher version"},
	{"version", quote.Pattern(` runs in version (\d+) of the language, want one above`),
		" already runs in version $1 of the language; an upgrade needs a higher version"},
}

// messageOf returns the message of a failure as users read it.
func messageOf(f *core.Failure) string {
	message := f.Message
	for _, r := range rewordings {
		if r.code == f.Code {
			message = r.stored().ReplaceAllString(message, r.shown)
		}
	}
	return message
}

// parseCondition reads what a command waits for, which is the message of the failure reserved.Wait.
func parseCondition(text string) (limitMS int64, marks string) {
	ms, marks, _ := strings.Cut(text, " ")
	limitMS, _ = strconv.ParseInt(ms, 10, 64)
	return limitMS, marks
}
