package why

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// badDirectory returns the finding about a data directory on which no node can start.
func badDirectory(id core.NodeID, dir string, err error) diagnose.Finding {
	f := diagnose.Finding{Cause: "unreadable", Severity: diagnose.Error, Nodes: []core.NodeID{id},
		Evidence: []string{err.Error()}}
	switch _, isOfReplica := errors.AsType[datadir.ReplicaError](err); {
	case isOfReplica:
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of one machine on node %d are damaged: the others are intact", id)
		f.Next = []string{"start the node as before: it fetches the replica again if a majority has it"}
	case errors.Is(err, plugins.ErrUnknown):
		f.Severity = diagnose.Warning
		f.Text = fmt.Sprintf("this program cannot inspect the data directory %s of node %d", dir, id)
		f.Next = []string{fmt.Sprintf("use the program that runs the node, or: tidelock client cluster "+
			"why --data %s", quote.Path(dir))}
	case errors.Is(err, core.ErrCorrupt):
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of node %d are damaged: it refuses to start", id)
		f.Next = repairs(id, dir)
	default:
		f.Text = fmt.Sprintf("the data directory %s of node %d cannot be read", dir, id)
		f.Next = []string{"check its path and its owner; nothing was changed"}
	}
	return f
}

// repairs returns the next steps for a damaged directory.
func repairs(id core.NodeID, dir string) []string {
	if runs, err := nodedir.ReadRuns(vfs.OS(), dir); err == nil && runs.Last != 0 &&
		len(runs.Heard) == 0 {
		return []string{"it has never heard from another node: put its files back, or start again from " +
			"a backup: tidelock restore"}
	}
	return []string{
		"fetch the missing data from the other nodes; nothing is deleted: tidelock rejoin " +
			quote.Path(dir),
		"then start it as before",
		fmt.Sprintf("or replace it by a node with a new id: raft-client cluster add ID HOST:PORT, start "+
			"it, and then raft-client cluster remove %d", id),
	}
}
