package why

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// examine is datadir.Examine, but like a node it takes data without an identity for damage.
func examine(dir string, stores datadir.Stores) (core.NodeID, error) {
	id, err := datadir.Examine(dir, stores)
	if id != 0 || !errors.Is(err, fs.ErrNotExist) {
		return id, err
	}
	paths := []string{nodedir.Snapshots(dir)}
	for _, p := range plugins.List(plugins.Store) {
		paths = append(paths, filepath.Join(dir, p.Name))
	}
	for _, path := range paths {
		if found, unread := nodedir.HasFiles(vfs.OS(), path); unread != nil {
			return 0, unread
		} else if found {
			return 0, &core.CorruptError{Path: filepath.Join(dir, nodedir.IdentityName), Offset: -1,
				Err: fmt.Errorf("the file is missing, but there is data in %s", path)}
		}
	}
	return 0, err
}

// badDirectory returns the finding about a data directory on which no node can start. id is zero if
// its identity cannot be read.
func badDirectory(id core.NodeID, dir string, err error, e elsewhere) diagnose.Finding {
	f := diagnose.Finding{Cause: "unreadable", Severity: diagnose.Error, Nodes: []core.NodeID{id},
		Evidence: []string{err.Error()}}
	switch _, isOfReplica := errors.AsType[datadir.ReplicaError](err); {
	case errors.Is(err, nodedir.ErrFlippedBit), isOfReplica && isOfAudit(err):
		harmless(&f, id, err)
	case isOfReplica:
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of one machine on node %d are damaged: the others are intact", id)
		advise(&f, start(id, "start it as before: it fetches the replica again if a majority has it"))
	case errors.Is(err, plugins.ErrUnknown):
		f.Severity = diagnose.Warning
		f.Text = fmt.Sprintf("this binary cannot inspect the data directory %s of node %d", dir, id)
		advise(&f, diagnose.Step{Act: "ask_there", Text: "use the binary that runs the node, or",
			Command: []string{"tidelock", "client", "cluster", "why", "--data", operand(dir)}})
	case errors.Is(err, errLostEntries):
		e.addTo(&f)
		lostEntries(&f, id, dir, e)
	case errors.Is(err, errOlderCopy):
		e.addTo(&f)
		setBack(&f, id, dir, e)
	case errors.Is(err, errLostRuns):
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("node %d has lost its %s: it exits after its start", id, nodedir.RunsName)
		e.addTo(&f)
		rejoin(&f, id, dir, e, replaceFile(&f, "that file from its last run"))
	case errors.Is(err, core.ErrCorrupt):
		f.Cause = "damaged"
		f.Text = fmt.Sprintf("the data of node %d are damaged: it refuses to start", id)
		if id == 0 {
			f.Nodes = []core.NodeID{}
			f.Text = fmt.Sprintf("the data directory %s has lost its identity: its node refuses to start",
				dir)
		}
		repair(&f, id, dir, e)
	default:
		f.Text = fmt.Sprintf("the data directory %s of node %d cannot be read", dir, id)
		if id == 0 {
			f.Text = fmt.Sprintf("the data directory %s cannot be read", dir)
		}
		advise(&f, diagnose.Step{Act: "fix_host", Nodes: f.Nodes,
			Text: "check its path and its owner; nothing was changed"})
	}
	return f
}

func isOfAudit(err error) bool {
	at, ok := errors.AsType[*core.CorruptError](err)
	return ok && filepath.Base(at.Path) == nodedir.AuditName
}

// harmless describes damage to a small file that costs no data, and adds the remedy.
func harmless(f *diagnose.Finding, id core.NodeID, err error) {
	f.Cause = "damaged"
	if errors.Is(err, nodedir.ErrFlippedBit) {
		f.Text = fmt.Sprintf("a bit has flipped in a small file of node %d: no data are lost", id)
		advise(f, start(id, "start or restart it as before: it corrects the file; "+program.StopGate))
		return
	}
	f.Text = fmt.Sprintf("the record of a recovery on node %d is damaged: it runs without it", id)
	advise(f, diagnose.Step{Act: "fix_host", Nodes: f.Nodes,
		Text: "put an intact copy of " + nodedir.AuditName + " back, or move the file away"})
}

// repair adds the remedies for a damaged directory.
func repair(f *diagnose.Finding, id core.NodeID, dir string, e elsewhere) {
	runs, err := nodedir.ReadRuns(nodedir.Corrected(vfs.OS()), dir)
	if err == nil && runs.Last != 0 && len(runs.Heard) == 0 {
		advise(f, diagnose.Step{Act: "put_back", Nodes: f.Nodes,
			Text: "it has never heard from another node: put its files back"})
		f.Advise(diagnose.Remedy{
			If:    &diagnose.Condition{Name: "disks_lost", Nodes: f.Nodes, Text: "there is no copy of them"},
			Loses: &diagnose.Loss{},
			Steps: []diagnose.Step{{Act: "restore", Text: "start again from a backup: tidelock restore"}},
		})
		return
	}
	switch e.addTo(f); {
	case id == 0:
		replace(f, dir, e)
	case e.lacks == nil:
		rejoin(f, id, dir, e, nil)
	default:
		rejoin(f, id, dir, e, replaceFile(f, "the damaged files"))
	}
}

// rejoin adds the remedies for a damaged directory that has its identity. c may be nil.
func rejoin(f *diagnose.Finding, id core.NodeID, dir string, e elsewhere, c *diagnose.Condition) {
	r := diagnose.Remedy{If: c}
	text := "fetch the missing data from the other nodes; nothing is deleted"
	if lost := e.atRisk(); lost != nil {
		r.Loses = &diagnose.Loss{Machines: lost, Nodes: f.Nodes}
		text = "fetch what the other nodes have; replicas that cannot be read are set aside, and the " +
			"others are kept"
	}
	var saves []diagnose.Step
	if len(e.moved) > 0 {
		text = "fetch what the other nodes have"
		saves = []diagnose.Step{{
			Act: "copy_data", Nodes: f.Nodes, Command: replayToEnd(dir), Fill: []string{"NAME", "FILE"},
			Text: quote.Sprintf("save each of %s: the cluster has moved or dropped it since this copy, so "+
				"the next start deletes the writes that the node has acknowledged alone",
				datadir.Some(e.moved)),
		}}
	}
	r.Steps = slices.Concat(saves, []diagnose.Step{
		{Act: "run", Text: text, Command: []string{"tidelock", "rejoin", operand(dir)}},
		start(id, "start it as before"),
	})
	f.Advise(r)
	if !e.isKnown { // a removal needs a leader, and gives up the directory
		return
	}
	remove := []string{"tidelock", "cluster", "remove", fmt.Sprint(id)}
	if r.Loses != nil {
		remove = append(remove, "--force")
	}
	r.Steps = slices.Concat(saves, []diagnose.Step{{
		Act: "run", Text: "or add a node with a new id, and start it as this prints",
		Command: strings.Fields("tidelock cluster add ID HOST:PORT"),
		Fill:    []string{"ID", "HOST:PORT"},
	}, {Act: "run", Command: remove}})
	f.Advise(r)
}

// replace adds the remedies for a directory without an identity, which rejoin refuses.
func replace(f *diagnose.Finding, dir string, e elsewhere) {
	r := diagnose.Remedy{If: replaceFile(f, "its "+nodedir.IdentityName)}
	if !e.isKnown {
		advise(f, diagnose.Step{Act: "see_others", Text: "keep the directory until its node is stopped " +
			"and the others are known to have a majority: see the other findings"})
		return
	}
	if e.lacks != nil {
		r.Loses = &diagnose.Loss{Machines: e.lacks}
	}
	r.Steps = []diagnose.Step{{
		Act: "start_empty", Flags: []string{"--join", "MEMBERS"}, Fill: []string{"MEMBERS"},
		Omit: []string{"--peers"},
		Text: quote.Sprintf("move %s away and keep it; start its node without --peers, or it may begin "+
			"a cluster of its own, but with", dir),
	}}
	f.Advise(r)
}

// replaceFile adds the remedy that puts back a copy of some files. It returns the condition that
// there is none.
func replaceFile(f *diagnose.Finding, what string) *diagnose.Condition {
	f.Advise(diagnose.Remedy{
		If: chosen(f, "an intact copy of "+what+" exists"),
		Steps: []diagnose.Step{{Act: "replace_file", Nodes: f.Nodes,
			Text: "put only that back, and start the node as before"}},
	})
	return chosen(f, "no intact copy of "+what+" exists")
}

func chosen(f *diagnose.Finding, text string) *diagnose.Condition {
	return &diagnose.Condition{Name: "chosen", Nodes: f.Nodes, Text: text}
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
