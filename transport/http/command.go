package http

import (
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	sessions "github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// A node that accepts the field "command" of entries says so in a header of its answer to the
// hello. Without the header, a peer leaves the field out.
const (
	headerAccepts = "Tidelock-Accepts"
	commandField  = "command"
)

// maxShownBytes bounds the data of a message's entries that is repeated as commands.
const maxShownBytes = 4 << 10

// showCommands sets the command of each item that has a call, up to maxShownBytes in all.
func showCommands(items []logItem, entries []core.Entry) {
	left := maxShownBytes
	for i := range entries {
		if n := len(entries[i].Data); n <= left {
			items[i].Command, left = commandOf(&entries[i]), left-n
		}
	}
}

// commandOf returns the call in an entry as a JSON array, or nil if the entry has none.
func commandOf(e *core.Entry) json.RawMessage {
	var call []byte
	switch e, _ := sessions.CutBound(*e); e.Kind {
	case core.EntryCommand:
		call = e.Data
	case core.EntrySession:
		_, call, _ = sessions.Decode(e.Data) // nil after an error
	}
	r := value.NewReader(call)
	if head, err := r.Next(); err != nil || head.Kind != value.Array {
		return nil
	}
	text, err := jsonvalue.Append(nil, call)
	if err != nil {
		return nil
	}
	return text
}
