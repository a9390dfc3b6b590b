package why

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// The errors of a directory that does not record the last incarnation of its node.
var (
	errLostRuns  = errors.New("the file is missing, or was written anew")
	errOlderCopy = errors.New("it is an older copy")

	errLostEntries = errors.New("it is an older copy, and was in use")
)

// saveFirst introduces the command of replayToEnd.
const saveFirst = "the newest copy lacks the writes that the node has acknowledged on this older " +
	"one, so save each such machine first"

// replayToEnd returns the command that saves a machine with all entries of its log.
func replayToEnd(dir string) []string {
	return []string{"tidelock", "log", "replay", operand(dir), "--on-machine", "NAME", "--to-end",
		"--save", "FILE"}
}

// checkIncarnation runs the check that the peers of a node run once it has started: none may know a
// later incarnation of its disk than the directory. Errors: core.ErrCorrupt, with errOlderCopy,
// errLostEntries or errLostRuns.
func checkIncarnation(v *diagnose.View, id core.NodeID, dir string) error {
	owner, unknown := nodedir.ReadIdentity(nodedir.Corrected(vfs.OS()), dir)
	own, err := nodedir.ReadRuns(nodedir.Corrected(vfs.OS()), dir)
	if err := cmp.Or(unknown, err); err != nil {
		return nodedir.Damaged(err, dir)
	}
	if c := lossOf(v, owner, own); c.LostEntries {
		return &core.CorruptError{Path: dir, Offset: -1, Err: fmt.Errorf("%w: %v", errLostEntries, c)}
	}
	for _, r := range v.Replicas {
		if r.Group == nil {
			continue
		}
		for _, p := range r.Node.Status.Peers {
			if p.Node != id || p.Disk != owner.Disk || own.HasHad(p.Incarnation) {
				continue
			}
			seen := fmt.Sprintf("node %d has seen a later state of it, number %d", r.ID, p.Incarnation)
			if own.Last <= 1 { // a start that a peer has refused writes 1
				return &core.CorruptError{Path: filepath.Join(dir, nodedir.RunsName), Offset: -1,
					Err: fmt.Errorf("%w, but %s", errLostRuns, seen)}
			}
			if p.Incarnation < own.Last {
				return &core.CorruptError{Path: dir, Offset: -1,
					Err: fmt.Errorf("%w: %s, which the directory has never had", errLostEntries, seen)}
			}
			return &core.CorruptError{Path: dir, Offset: -1,
				Err: fmt.Errorf("%w: %s, and the newest here is %d", errOlderCopy, seen, own.Last)}
		}
	}
	if own.Older.Node != 0 {
		return &core.CorruptError{Path: dir, Offset: -1,
			Err: fmt.Errorf("%w: %v", errOlderCopy, own.Older)}
	}
	return nil
}

// lossOf returns the evidence of a peer that the disk has lost entries, or else that of the
// directory itself.
func lossOf(v *diagnose.View, owner nodedir.Identity, own nodedir.Runs) core.OlderCopy {
	for _, r := range v.Replicas {
		if r.Group == nil {
			continue
		}
		for _, p := range r.Node.Status.Peers {
			if p.Node == owner.Node && p.Disk == owner.Disk && p.OlderCopy.LostEntries {
				return p.OlderCopy
			}
		}
	}
	return own.Older
}

// lostEntries describes a directory whose disk id may not be used again, and adds the remedies.
func lostEntries(f *diagnose.Finding, id core.NodeID, dir string, e elsewhere) {
	f.Cause = "set_back"
	f.Text = fmt.Sprintf("the directory of node %d is an older copy: it exits after its start", id)
	f.Evidence = append(f.Evidence, "if you have a newer copy of the directory, put it back first, "+
		"because it may have more writes; the steps below are needed with either copy")
	if e.lacks != nil {
		f.Evidence = append(f.Evidence, saveFirst+": "+strings.Join(replayToEnd(quote.Path(dir)), " "))
	}
	rejoin(f, id, dir, e, nil)
}

// setBack describes a directory that is an older copy, and adds the remedies.
func setBack(f *diagnose.Finding, id core.NodeID, dir string, e elsewhere) {
	f.Cause = "set_back"
	f.Text = fmt.Sprintf("the directory of node %d is an older copy: it exits after its start", id)
	r := diagnose.Remedy{If: chosen(f, "a copy from its last run exists")}
	if lost := e.onlyHere(); lost != nil { // they may have served before a peer refused the node
		r.Loses = &diagnose.Loss{Machines: lost, Nodes: f.Nodes}
		r.Steps = []diagnose.Step{{
			Act: "copy_data", Nodes: f.Nodes, Text: "keep a copy of the directory; " + saveFirst,
			Command: replayToEnd(dir), Fill: []string{"NAME", "FILE"},
		}}
	}
	r.Steps = append(r.Steps, diagnose.Step{Act: "put_back", Nodes: f.Nodes,
		Text: "put the newest copy back, and start the node as before"})
	f.Advise(r)
	rejoin(f, id, dir, e, chosen(f, "no copy from its last run exists"))
}
