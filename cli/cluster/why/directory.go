package why

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// badDirectory returns the finding about a data directory on which no node can start.
func badDirectory(id core.NodeID, dir string, err error) diagnose.Finding {
	f := diagnose.Finding{Cause: "unreadable", Severity: diagnose.Error, Nodes: []core.NodeID{id},
		Evidence: []string{err.Error()}}
	switch {
	case errors.Is(err, plugins.ErrUnknown):
		f.Severity = diagnose.Warning
		f.Text = fmt.Sprintf("this program cannot look into the data directory %s of node %d", dir, id)
		f.Next = []string{fmt.Sprintf("tidelock client cluster why --data %s, or the program that "+
			"the node is run with", quote.Shell(dir))}
	case errors.Is(err, core.ErrCorrupt):
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of node %d are damaged: it refuses to start", id)
		f.Next = []string{
			fmt.Sprintf("have the other nodes give it what it lacks: tidelock rejoin %s, and start it "+
				"as before; nothing is deleted", quote.Shell(dir)),
			fmt.Sprintf("or have a new node take its place, with a new id: raft-client cluster add ID "+
				"HOST:PORT, start it, and then raft-client cluster remove %d", id),
		}
	default:
		f.Text = fmt.Sprintf("the data directory %s of node %d cannot be read", dir, id)
		f.Next = []string{"check its path and its owner; nothing was changed"}
	}
	return f
}
