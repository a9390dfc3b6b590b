package prose

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core/access"
)

// replicatedAdvice has, by the code of a failure, the command that its message advises. These
// messages are replicated results, so they name the link raft-client for good.
var replicatedAdvice = map[string]string{
	"machine-full":     " machine set ",
	access.CodeNoAdmin: " user add ",
}

// asTyped returns the message of a failure with the advice as a person types it.
func asTyped(code, message string) string {
	command, ok := replicatedAdvice[code]
	if !ok {
		return message
	}
	return strings.Replace(message, "raft-client"+command, "tidelock"+command, 1)
}
