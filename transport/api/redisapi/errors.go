package redisapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxShown is the number of bytes of a client's input that an error repeats.
const maxShown = 128

// replyError is the text of an error reply, which begins with its code.
type replyError string

func (e replyError) Error() string { return string(e) }

const (
	errSyntax  = replyError("ERR syntax error")
	errInteger = replyError("ERR value is not an integer or out of range")
)

func errorf(format string, args ...any) error { return replyError(fmt.Sprintf(format, args...)) }

func wrongCount(name string) error {
	return errorf("ERR wrong number of arguments for '%s' command", name)
}

func unknownCommand(args [][]byte) error {
	var shown []byte
	for i := 1; i < len(args) && len(shown) < maxShown; i++ {
		shown = fmt.Appendf(shown, "'%.*s' ", maxShown-len(shown), args[i])
	}
	return errorf("ERR unknown command '%.*s', with args beginning with: %s", maxShown, args[0], shown)
}

// codeOf returns the code of a *core.Failure, or an empty string for other errors.
func codeOf(err error) string {
	if f, ok := errors.AsType[*core.Failure](err); ok {
		return f.Code
	}
	return ""
}

func isUnknownCall(err error) bool {
	code := codeOf(err)
	return code == "unknown_command" || code == "unknown_query"
}

// errorCodes has the codes of failures that are not just written in capitals.
var errorCodes = map[string]string{
	"error": "ERR", "limit": "ERR", "bad_arguments": "ERR", "unknown_command": "ERR",
	"unknown_query": "ERR", core.CodeForbidden: "NOPERM", "machine-full": "OOM",
	core.CodeDiskFull: "OOM", core.CodeMemoryFull: "OOM",
}

// ownCodes are the codes on which clients act: they repeat the command, log in again, or go to
// another server. That of a failure gets the prefix MACHINE_ if it is among them.
var ownCodes = []string{
	"TRYAGAIN", "UNKNOWN", "LOADING", "NOAUTH", "WRONGPASS", "NOPERM", "NOPROTO", "EXECABORT",
	"MOVED", "ASK", "REDIRECT", "CLUSTERDOWN", "MASTERDOWN", "READONLY",
}

// errorText returns the reply for an error. Clients repeat a command after TRYAGAIN, so that is
// only for those that were certainly not carried out.
func errorText(err error) string {
	if e, ok := err.(replyError); ok {
		return string(e)
	}
	if f, ok := errors.AsType[*core.Failure](err); ok {
		if f.Code == core.CodeUnauthenticated {
			return "NOAUTH Authentication required."
		}
		code := strings.ToUpper(f.Code)
		if slices.Contains(ownCodes, code) {
			code = "MACHINE_" + code
		}
		return cmp.Or(errorCodes[f.Code], code) + " " + f.Message
	}
	switch carried := api.OutcomeOf(err).Carried; {
	case carried == api.Perhaps:
		return "UNKNOWN the command may or may not have been carried out: " + err.Error()
	case carried == api.Yes:
		return "ERR the command was carried out: " + err.Error()
	case errors.Is(err, core.ErrTooLarge):
		return "ERR " + err.Error()
	}
	text := "TRYAGAIN the command was not carried out: " + err.Error()
	if after := core.RetryAfter(err); after > 0 {
		text += fmt.Sprintf("; retry after %d ms", int64((after-1)/time.Millisecond+1))
	}
	return text
}
