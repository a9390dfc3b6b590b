package machines

import (
	"bytes"
	"encoding/hex"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

// description is what a node reads of the answer to scripting.EncodeScript.
type description struct {
	Name      string               `msgpack:"name"`
	Hash      string               `msgpack:"hash"`
	Source    []byte               `msgpack:"source"`
	Language  uint32               `msgpack:"language"`
	Libraries []core.LibraryStatus `msgpack:"libraries"`
	History   []description        `msgpack:"history"` // the scripts before it, the newest first
}

// runningLibraries returns the libraries of the running script, given the answer of describeScript.
func runningLibraries(answer []byte) []core.LibraryStatus {
	d, _ := govalue.Decode[description](answer) // a machine without a script has none
	return d.Libraries
}

// previousLibraries returns the libraries of the script that a rollback loads, given the answer of
// describeScript. It returns nil if the command is not for the running script.
func previousLibraries(answer, command []byte) []core.LibraryStatus {
	d, _ := govalue.Decode[description](answer)
	if hash, _ := hex.DecodeString(d.Hash); len(d.History) == 0 || !bytes.Contains(command, hash) {
		return nil
	}
	return d.History[0].Libraries
}
