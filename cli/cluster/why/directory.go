package why

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/core"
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
		advise(&f, start(id, "start it as before: it fetches the replica again if a majority has it"))
	case errors.Is(err, plugins.ErrUnknown):
		f.Severity = diagnose.Warning
		f.Text = fmt.Sprintf("this program cannot inspect the data directory %s of node %d", dir, id)
		advise(&f, diagnose.Step{Act: "ask_there", Text: "use the program that runs the node, or",
			Command: []string{"tidelock", "client", "cluster", "why", "--data", operand(dir)}})
	case errors.Is(err, core.ErrCorrupt):
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of node %d are damaged: it refuses to start", id)
		repair(&f, id, dir)
	default:
		f.Text = fmt.Sprintf("the data directory %s of node %d cannot be read", dir, id)
		advise(&f, diagnose.Step{Act: "fix_host", Nodes: f.Nodes,
			Text: "check its path and its owner; nothing was changed"})
	}
	return f
}

// repair adds the remedies for a damaged directory.
func repair(f *diagnose.Finding, id core.NodeID, dir string) {
	if runs, err := nodedir.ReadRuns(vfs.OS(), dir); err == nil && runs.Last != 0 &&
		len(runs.Heard) == 0 {
		advise(f, diagnose.Step{Act: "put_back", Nodes: f.Nodes,
			Text: "it has never heard from another node: put its files back"})
		f.Advise(diagnose.Remedy{
			If:    &diagnose.Condition{Name: "disks_lost", Nodes: f.Nodes, Text: "there is no copy of them"},
			Loses: &diagnose.Loss{},
			Steps: []diagnose.Step{{Act: "restore", Text: "start again from a backup: tidelock restore"}},
		})
		return
	}
	advise(f, diagnose.Step{
		Act: "run", Text: "fetch the missing data from the other nodes; nothing is deleted",
		Command: []string{"tidelock", "rejoin", operand(dir)},
	}, start(id, "start it as before"))
	advise(f, diagnose.Step{
		Act: "run", Text: "or add a node with a new id, and start it as this prints",
		Command: strings.Fields("raft-client cluster add ID HOST:PORT"),
		Fill:    []string{"ID", "HOST:PORT"},
	}, diagnose.Step{
		Act: "run", Command: []string{"raft-client", "cluster", "remove", fmt.Sprint(id)},
	})
}

func advise(f *diagnose.Finding, steps ...diagnose.Step) { f.Advise(diagnose.Remedy{Steps: steps}) }

func start(id core.NodeID, text string) diagnose.Step {
	return diagnose.Step{Act: "start_node", Nodes: []core.NodeID{id}, Text: text}
}

// operand returns a path that no program takes for a flag.
func operand(path string) string {
	if strings.HasPrefix(path, "-") {
		return "./" + path
	}
	return path
}
