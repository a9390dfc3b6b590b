package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// plan determines the new members and the next commands. Errors: exit.ErrUsage if a recovery is not
// allowed.
func (v *recovery) plan() error {
	list := v.Recovery.Survivors
	v.best = v.newest()
	v.Start, v.Recovery.Confirm = v.best.Node, v.code()
	before := v.best.members
	if v.best.Dir == "" { // its log is on another machine; an older log has the addresses, too
		before = list[slices.IndexFunc(list, func(s Survivor) bool { return s.Dir != "" })].members
	}
	v.Before = membersText(before)
	if err := v.check(before); err != nil {
		return err
	}
	for i := range list {
		if s := &list[i]; s != v.best {
			s.Overlap = s.overlap(v.best)
		}
	}
	var members []core.Member
	for _, m := range before.Members {
		switch {
		case m.ID == v.Start:
			m = v.onlyVoter(m)
		case slices.Contains(v.RecoverRequest.Survivors, m.ID):
			m.Role = core.Learner | core.Joining
		default:
			v.Lost, v.lost = append(v.Lost, m.ID), append(v.lost, m)
			continue
		}
		members = append(members, m)
	}
	v.after = before.Succeeded(members)
	v.After = membersText(v.after)
	v.Steps = v.commands("tidelock node", "tidelock")
	v.Commands = v.commands("raft-node", "raft-client")
	if v.best.Dir == "" { // only that host knows the disk of the voter, and writes the members
		return nil
	}
	return v.after.Check()
}

// onlyVoter returns the member whose log continues as a voter, with its disk if votes belong to
// disks.
func (v *recovery) onlyVoter(m core.Member) core.Member {
	m.Role = core.Voter
	if v.best.Dir != "" && v.best.members.Placed {
		m.Disk = v.best.owner.Disk
	}
	return m
}

// membersText returns m as text for operators, without the ids of disks.
func membersText(m core.Membership) string {
	m.Placed, m.Level = false, 0
	return m.String()
}

// elsewhere returns the survivors on other hosts.
func (v *recovery) elsewhere() (list []core.Member) {
	for _, s := range v.Recovery.Survivors {
		if m, member := v.after.Find(s.Node); member && s.Dir == "" {
			list = append(list, m)
		}
	}
	return list
}

// check checks that the survivors are members of one cluster and no majority, and that the plan has
// not changed since it was confirmed.
func (v *recovery) check(before core.Membership) error {
	all, shown := v.RecoverRequest.Survivors, core.Membership{Members: before.Members}
	for _, id := range all {
		if _, member := before.Find(id); !member {
			return exit.Usagef("--survivors names node %d, which is not a member; the members are %v", id,
				shown)
		}
	}
	majority := func(role core.Role) bool {
		voters, left := before.With(role), 0
		for _, id := range voters {
			if slices.Contains(all, id) && v.canVote(id, before) {
				left++
			}
		}
		return 2*left > len(voters)
	}
	// Only a survivor's own host knows that its vote does not count, so no host can count such
	// survivors. The host of any one of them prints a plan, which is then carried out on all hosts.
	isSpread := len(v.Held) > 0
	lacksVote := slices.ContainsFunc(before.With(core.Voter), func(id core.NodeID) bool {
		return !v.canVote(id, before)
	})
	mayBeNeeded := lacksVote || v.RecoverRequest.Confirm == v.code()
	isAllowed := isSpread && mayBeNeeded
	if !isAllowed && majority(core.Voter) &&
		(len(before.With(core.Outgoing)) == 0 || majority(core.Outgoing)) {
		next := "start them"
		if isSpread {
			next += ". If cluster why says that the vote of one does not count, make the plan on its host"
		}
		return exit.Usagef("the survivors are a majority of %v: recovery is not necessary; %s. If "+
			"their directories were copied or moved, use --all in place of --survivors", shown, next)
	}
	for _, s := range v.Recovery.Survivors {
		if s.Dir != "" && s.owner.Cluster != v.cluster() {
			return exit.Usagef("%s belongs to cluster %q, others to %q: give only the directories of one "+
				"cluster", s.Dir, s.owner.Cluster,
				v.cluster())
		}
	}
	if c := v.RecoverRequest.Confirm; c != "" && c != v.Recovery.Confirm {
		return exit.Usagef("--confirm %s does not match the current plan, %s: review it with --plan",
			c, v.Recovery.Confirm)
	}
	return nil
}

// canVote reports whether a survivor counts in a majority without a recovery: its disk is the one
// that it votes with, and its log lacks nothing. Survivors on other hosts are assumed to.
func (v *recovery) canVote(id core.NodeID, before core.Membership) bool {
	i := slices.IndexFunc(v.Recovery.Survivors, func(s Survivor) bool { return s.Node == id })
	if i < 0 || v.Recovery.Survivors[i].Dir == "" {
		return true
	}
	s := v.Recovery.Survivors[i]
	if m, _ := before.Find(id); before.Placed && m.Disk != s.owner.Disk {
		return false
	}
	// Neither an empty log nor a restored backup has a membership that names disks, so the test above
	// cannot see a new one.
	isUnused := s.Last.Index == 0 || s.Last.Index == s.owner.RestoredIndex
	if isUnused && s.Last.Before(v.best.Last) {
		return false
	}
	return !s.hasLostEnd()
}

// cluster returns the name of the cluster.
func (v *recovery) cluster() string {
	for _, s := range v.Recovery.Survivors {
		if s.Dir != "" {
			return s.owner.Cluster
		}
	}
	return defaults.Cluster
}

// commands returns the next commands, in order. node runs a node, and client a client command.
func (v *recovery) commands(node, client string) []string {
	var held, list []string
	var ids []string
	destroyed := ""
	if len(v.Lost) > 0 {
		destroyed = " --destroyed " + strings.Join(quote.Each(v.Lost), ",")
	}
	for _, s := range v.Recovery.Survivors {
		held = append(held, fmt.Sprintf("%d=%d.%d", s.Node, s.Last.Term, s.Last.Index))
		ids = append(ids, fmt.Sprint(s.Node))
	}
	for _, s := range v.Recovery.Survivors {
		if s.Dir == "" {
			others := slices.DeleteFunc(slices.Clone(held), func(h string) bool {
				return strings.HasPrefix(h, fmt.Sprintf("%d=", s.Node))
			})
			list = append(list, fmt.Sprintf("on the host of node %d: tidelock recover DIR --survivors %s "+
				"--held %s --confirm %s%s", s.Node, strings.Join(ids, ","), strings.Join(others, ","),
				v.Recovery.Confirm, destroyed))
		}
	}
	list = append(list, v.starts(node, client)...)
	if slices.ContainsFunc(v.Recovery.Survivors, func(s Survivor) bool { return s.Machines != nil }) {
		list = append(list, client+" cluster recover --on-machine '*' --plan, for the "+
			"machines that have lost their majority")
	}
	return append(list, client+" cluster status")
}

// starts returns the steps that start the survivors and replace the lost nodes. A directory that
// is not in the data path of a node with discovery may have been moved, so it gets the steps
// with and without --discover.
func (v *recovery) starts(node, client string) (list []string) {
	const withDiscovery = "take the lost hosts out of the DNS name, and start the survivors with " +
		"their usual command; empty nodes then join by themselves"
	if slices.ContainsFunc(v.Recovery.Survivors, Survivor.isInDataPath) {
		return []string{withDiscovery}
	}
	start, _ := v.after.Find(v.Start)
	name := ""
	if v.cluster() != defaults.Cluster {
		name = " --cluster " + quote.Shell(v.cluster())
	}
	list = append(list, fmt.Sprintf("%s --id %d%s, as it was started before", node, v.Start, name))
	for _, s := range v.Recovery.Survivors {
		if s.Node != v.Start {
			list = append(list, fmt.Sprintf("%s --id %d%s --join %s in place of --peers, otherwise as "+
				"before", node, s.Node, name, quote.Shell(fmt.Sprintf("%d=%s", v.Start, start.Addr))))
		}
	}
	for range v.Lost {
		list = append(list, client+" cluster add ID HOST:PORT, with an id that was never used")
	}
	return append(list, "with --discover, in place of the lines with --id and cluster add: "+
		withDiscovery)
}

// isInDataPath reports whether a node with discovery has run on the parent of the directory.
func (s Survivor) isInDataPath() bool {
	_, err := os.Stat(filepath.Join(s.Dir, "..", nodedir.PathLockName))
	return s.Dir != "" && err == nil
}
