package why

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// elsewhere is what the other nodes have of the machines in a data directory.
type elsewhere struct {
	isKnown bool     // they have a leader, and their machines were checked without this node
	lacks   []string // the machines that are not known to work without it, ascending
	moved   []string // those that work without it, but need no other node on this older copy

	hasDefault bool // the default machine has a leader without it
}

// elsewhereOf compares the replicas of a directory with the findings about the cluster.
func elsewhereOf(
	v *diagnose.View, findings []diagnose.Finding, id core.NodeID, dir string,
) (e elsewhere) {
	e.hasDefault = v.Leader != nil && !runs(v, id, dir)
	e.isKnown = e.hasDefault
	listed, unlisted := nodedir.ReadReplicas(nodedir.Corrected(vfs.OS()), dir)
	var stopped []string
	for _, f := range findings {
		switch f.Cause {
		case "survey_failed":
			e.isKnown = false
		case "machine_no_quorum", "machine_no_leader":
			stopped = append(stopped, f.Machines...)
			// machine_no_leader names the nodes that answer, so any other may have a replica.
			if unlisted != nil && (id == 0 || f.Cause == "machine_no_leader" ||
				slices.Contains(f.Nodes, id)) {
				e.lacks = append(e.lacks, f.Machines...)
			}
		}
	}
	for _, r := range listed.Replicas {
		if !e.isKnown || slices.Contains(stopped, r.Name) {
			e.lacks = append(e.lacks, r.Name)
		}
	}
	slices.Sort(e.lacks)
	e.lacks = slices.Compact(e.lacks)
	return e
}

// findMoved sets moved for a directory that is an older copy.
func (e *elsewhere) findMoved(dir string, stores datadir.Stores) {
	alone, err := datadir.ServedAlone(dir, stores)
	if err != nil { // any may have; without the list, elsewhereOf has done what is possible
		listed, _ := nodedir.ReadReplicas(nodedir.Corrected(vfs.OS()), dir)
		for _, r := range listed.Replicas {
			alone = append(alone, r.Name)
		}
	}
	e.moved = slices.DeleteFunc(alone, func(name string) bool {
		return slices.Contains(e.lacks, name)
	})
}

// onlyHere returns the named machines of which only the directory may have writes, or nil.
func (e elsewhere) onlyHere() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.lacks, e.moved))))
}

// atRisk returns onlyHere, and the default machine unless that is known to work without the node.
func (e elsewhere) atRisk() []string {
	if e.hasDefault {
		return e.onlyHere()
	}
	return append([]string{core.DefaultMachine}, e.onlyHere()...)
}

// runs reports whether the node of a directory may run. id is zero if it is unknown.
func runs(v *diagnose.View, id core.NodeID, dir string) bool {
	if id != 0 {
		return v.Runs(id)
	}
	lock, err := datadir.Lock(dir)
	return err != nil || lock.Close() != nil
}

// addTo adds the machines in lacks to a finding.
func (e elsewhere) addTo(f *diagnose.Finding) {
	if e.lacks != nil {
		f.Machines, f.Evidence = e.lacks, append(f.Evidence, e.evidence())
	}
}

// evidence names the machines in lacks.
func (e elsewhere) evidence() string {
	if e.isKnown {
		return quote.Sprintf("these machines have their only replica here, or no majority elsewhere, "+
			"and cannot be fetched from other nodes: %s", datadir.Some(e.lacks))
	}
	return quote.Sprintf("no majority elsewhere has confirmed that it has these machines, and one "+
		"with its only replica here cannot be fetched from other nodes: %s", datadir.Some(e.lacks))
}
