package seeds

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// Report describes a node's replica of a group. Nodes send it to each other in JSON.
type Report struct {
	Node   core.NodeID `json:"node"`
	Silent string      `json:"silent,omitempty"` // why the node did not answer
	Closed bool        `json:"closed,omitempty"` // it has a replica that is not open

	Last    core.Position       `json:"last,omitzero"` // zero: it has no entry
	Commit  core.Index          `json:"commit_index,omitempty"`
	Disk    core.DiskID         `json:"disk,omitzero"` // of the replica
	Leader  core.NodeID         `json:"leader,omitempty"`
	Members []core.MemberStatus `json:"members,omitempty"`
}

// Plan returns the recovery of a group from the reports of all nodes, sorted by node, and the last
// entry of its source. Errors: *core.Failure if the group needs none, or none is possible.
func Plan(g *directory.Group, reports []Report) (r directory.Recovery, _ core.Position, _ error) {
	var best Report
	hash := fnv.New32a()
	for _, s := range reports {
		if s.Leader != 0 {
			return r, best.Last, answer.Refusal(directory.CodeInvalid, "machine %s has a leader, node %d, "+
				"according to node %d: nothing has to be recovered", g.Name, s.Leader, s.Node)
		}
		if s.Last.Index == 0 {
			continue
		}
		if best.Last.Before(s.Last) {
			best = s
		}
		r.Survivors, r.Commit = append(r.Survivors, s.Node), max(r.Commit, s.Commit)
		_, _ = fmt.Fprintf(hash, "%d:%d=%v,", g.ID, s.Node, s.Last) // never fails
	}
	closed := slices.IndexFunc(reports, func(s Report) bool { return s.Closed })
	switch {
	case best.Node == 0 && closed >= 0:
		return r, best.Last, answer.Refusal(directory.CodeInvalid, "node %d has data of machine %s, "+
			"but its replica is not open: see tidelock cluster why", reports[closed].Node, g.Name)
	case best.Node == 0:
		return r, best.Last, answer.Refusal(directory.CodeInvalid,
			"no node that answers has data of machine %s: start one of %v if it is still a member, "+
				"or, only if all their data is lost, drop the machine and restore a backup",
			g.Name, g.Replicas)
	case hasMajority(best.Members, reports):
		return r, best.Last, answer.Refusal(directory.CodeInvalid,
			"a majority of machine %s answers, on nodes %v: nothing has to be recovered; if it "+
				"elects no leader, see tidelock cluster why",
			g.Name, r.Survivors)
	}
	r.Source, r.Last, r.Confirm = best.Node, best.Last.Index, fmt.Sprintf("%08x", hash.Sum32())
	r.Commit = min(r.Commit, r.Last)
	r.Lost, r.Signs = lost(g, best.Members, reports)
	return r, best.Last, nil
}

// Confirmed returns a *core.Failure unless a request confirms a plan.
func Confirmed(plan directory.Recovery, r directory.Request) error {
	if r.Confirm != plan.Confirm {
		return answer.Refusal(directory.CodeOutdated,
			"--confirm %.16s does not match the current plan, %s: review it again with --plan",
			r.Confirm, plan.Confirm)
	}
	if !slices.Equal(slices.Sorted(slices.Values(r.Destroyed)), plan.Lost) {
		return answer.Refusal(directory.CodeInvalid,
			"--destroyed must name the lost nodes %v, and no others. A node that does not answer "+
				"may still run elsewhere, and acknowledge writes: name it only if its disk is destroyed",
			plan.Lost)
	}
	return nil
}

// hasMajority reports whether the replicas that answer, and whose disks count, can elect a leader.
func hasMajority(members []core.MemberStatus, reports []Report) bool {
	var voters, outgoing struct{ all, left int }
	for _, m := range members {
		counts := 0
		if s, _ := reportOf(reports, m.ID); s.Disk != 0 && s.Disk == m.Disk && m.Place == "" {
			counts = 1
		}
		if m.Role == "voter" {
			voters.all, voters.left = voters.all+1, voters.left+counts
		}
		if m.Outgoing {
			outgoing.all, outgoing.left = outgoing.all+1, outgoing.left+counts
		}
	}
	return 2*voters.left > voters.all && (outgoing.all == 0 || 2*outgoing.left > outgoing.all)
}

// lost returns the nodes that may have had entries which no survivor has, and what is seen of each.
func lost(
	g *directory.Group, members []core.MemberStatus, reports []Report,
) (ids []core.NodeID, signs []string) {
	votes := map[core.NodeID]bool{}
	all := slices.Concat(g.Replicas, g.From)
	for _, m := range members {
		all, votes[m.ID] = append(all, m.ID), m.Role == "voter" || m.Outgoing
	}
	slices.Sort(all)
	for _, id := range slices.Compact(all) {
		var sign string
		switch s, isMember := reportOf(reports, id); {
		case !isMember:
			sign = "is not a member of the cluster"
		case s.Silent == fmt.Sprintf("node %d does not answer", id):
			sign = "does not answer"
		case s.Silent != "":
			sign = "does not answer: " + s.Silent
		case s.Closed:
			sign = "answers, but cannot open its replica"
		case s.Last.Index == 0 && votes[id]:
			sign = "answers, but has no data of the machine"
		default:
			continue
		}
		ids, signs = append(ids, id), append(signs, sign)
	}
	return ids, signs
}

func reportOf(reports []Report, id core.NodeID) (Report, bool) {
	if i := slices.IndexFunc(reports, func(s Report) bool { return s.Node == id }); i >= 0 {
		return reports[i], true
	}
	return Report{}, false
}
