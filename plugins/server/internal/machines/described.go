package machines

import (
	"bytes"
	"encoding/hex"
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// runningLibraries returns the libraries of the running script, given the answer of describeScript.
func runningLibraries(answer []byte) []core.LibraryStatus {
	script, _ := value.ToAny(answer)
	return librariesIn(script)
}

// previousLibraries returns the libraries of the script that a rollback loads, given the answer of
// describeScript. It returns nil if the command is not for the running script.
func previousLibraries(answer, command []byte) []core.LibraryStatus {
	decoded, _ := value.ToAny(answer)
	script, _ := decoded.(map[string]any)
	history, _ := script["history"].([]any)
	text, _ := script["hash"].(string)
	if hash, _ := hex.DecodeString(text); len(history) == 0 || !bytes.Contains(command, hash) {
		return nil
	}
	return librariesIn(history[0])
}

func librariesIn(script any) (list []core.LibraryStatus) {
	fields, _ := script.(map[string]any)
	encoded, _ := json.Marshal(fields["libraries"]) // maps of strings and numbers
	if json.Unmarshal(encoded, &list) != nil {
		return nil
	}
	return list
}
