package log

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// purged is the result of log purge, or its plan.
type purged struct {
	Confirmed bool            `json:"confirmed"`
	Done      bool            `json:"done"` // by all replicas
	Machines  []purgedMachine `json:"machines"`
}

type purgedMachine struct {
	Name     string          `json:"name"`
	Index    core.Index      `json:"index,omitempty"` // the last entry that is removed
	Replicas []purgedReplica `json:"replicas"`
	Error    string          `json:"error,omitempty"` // why no replica was asked

	err error
}

// purgedReplica is a replica, and what it had before.
type purgedReplica struct {
	Node          core.NodeID `json:"node"`
	First         core.Index  `json:"first,omitempty"`
	Last          core.Index  `json:"last,omitempty"`
	Since         int64       `json:"since_ns,omitempty"` // the time of the earliest state
	RetainedBytes int64       `json:"retained_bytes"`
	SetAside      uint64      `json:"set_aside_files,omitempty"` // of its node; they stay
	Error         string      `json:"error,omitempty"`

	endpoint  string
	keepers   []core.NodeID // from its reply: the nodes that may have a replica
	mayBeGone bool          // it has no vote, and its host may have been replaced
	err       error
}

func describeReplica(r *diagnose.Replica) purgedReplica {
	d := purgedReplica{Node: r.ID}
	switch {
	case r.Group == nil:
		d.Error = "it does not answer"
		d.mayBeGone = r.Member.Role == "learner" && !r.Member.Alive
		return d
	case r.Group.Replica != 0:
		d.Error = "its replica is not open"
		return d
	}
	d.endpoint, d.First, d.Last = r.Node.Endpoint, r.Group.FirstIndex, r.Group.LastIndex
	if kept := r.Group.Retained; kept != nil {
		d.First, d.Since, d.RetainedBytes = min(d.First, kept.Index), kept.Time, kept.Bytes
	}
	if disk := r.Node.Status.Disk; disk != nil && disk.Usage != nil {
		d.SetAside = disk.Usage.SetAside.Files
	}
	return d
}

// fail records an error, if there is one.
func (r *purgedReplica) fail(err error) {
	if err != nil {
		r.err, r.Error = err, err.Error()
	}
}

// failures counts the machines and the replicas that have an error.
func (p purged) failures() (n int) {
	for _, m := range p.Machines {
		if m.Error != "" {
			n++
		}
		for _, r := range m.Replicas {
			if r.Error != "" {
				n++
			}
		}
	}
	return n
}

// refusal returns the error of a command that has changed nothing: its only machine was not
// reached, or the user may not purge.
func (p purged) refusal() (denied error) {
	if len(p.Machines) == 1 && p.Machines[0].err != nil {
		return p.Machines[0].err
	}
	for _, m := range p.Machines {
		for _, r := range m.Replicas {
			if core.IsDenied(r.err) {
				denied = r.err
			} else if r.endpoint != "" {
				return nil
			}
		}
	}
	return denied
}

// printRest warns of the files that a purge does not remove.
func (p purged) printRest(w io.Writer) {
	aside := map[core.NodeID]bool{}
	for _, m := range p.Machines {
		for _, r := range m.Replicas {
			if r.SetAside > 0 {
				aside[r.Node] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(aside)) {
		fmt.Fprintf(w, "warning: node %d has files that rejoin or recover has set aside, "+
			"or an unused store in its data directory; they stay until you delete them\n", id)
	}
}

// printRemoval names the command that removes the nodes whose hosts may have been replaced. Only an
// operator knows that their data are gone.
func (p purged) printRemoval(w io.Writer) {
	gone := map[core.NodeID]bool{}
	for _, m := range p.Machines {
		for _, r := range m.Replicas {
			if r.mayBeGone {
				gone[r.Node] = true
			}
		}
	}
	if len(gone) == 0 {
		return
	}
	fmt.Fprint(w, "note: if the disks of these nodes are destroyed, run tidelock cluster remove")
	for _, id := range slices.Sorted(maps.Keys(gone)) {
		fmt.Fprint(w, " ", id)
	}
	fmt.Fprintln(w)
}

// Text implements connect.Result.
func (p purged) Text(w io.Writer) error {
	if !p.Confirmed {
		return p.printPlan(w)
	}
	done := 0
	for _, m := range p.Machines {
		if m.Error != "" {
			quote.Fprintf(w, "machine %s is not purged: %s\n", m.Name, m.Error)
		}
		for _, r := range m.Replicas {
			if r.Error == "" {
				done++
			} else {
				quote.Fprintf(w, "machine %s is not purged on node %d: %s\n", m.Name, r.Node, r.Error)
			}
		}
	}
	var err error
	switch first := p.Machines[0]; {
	case !p.Done:
		_, err = fmt.Fprintf(w, "INCOMPLETE replicas=%d failed=%d\n", done, p.failures())
	case len(p.Machines) == 1:
		_, err = quote.Fprintf(w, "OK machine=%s replicas=%d index=%d\n", first.Name, done, first.Index)
	default:
		_, err = fmt.Fprintf(w, "OK machines=%d replicas=%d\n", len(p.Machines), done)
	}
	return err
}

func (p purged) printPlan(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "MACHINE\tNODE\tWOULD REMOVE")
	for _, m := range p.Machines {
		if m.Error != "" {
			quote.Fprintf(table, "%s\t-\tnothing: %s\n", m.Name, m.Error)
		}
		for _, r := range m.Replicas {
			quote.Fprintf(table, "%s\t%d\t%s\n", m.Name, r.Node, r.plan())
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, "Nothing was removed. With --confirm, none of this can be undone any "+
		"more.\nBackups, kept events, and the results that sessions and idempotency keys keep for an "+
		"hour stay.")
	return err
}

func (r purgedReplica) plan() string {
	if r.Error != "" {
		return "nothing: " + r.Error
	}
	text := fmt.Sprintf("entries %d to %d", r.First, r.Last)
	if r.First > r.Last {
		text = "no entries"
	}
	if r.Since != 0 {
		text += ", and the states since " + time.Unix(0, r.Since).UTC().Format(time.RFC3339)
	}
	return text
}
