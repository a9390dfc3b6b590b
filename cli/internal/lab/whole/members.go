package whole

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// NewMember returns the host of a node with a new id, which joins the members once it is started.
// The truth has it from now on.
func (w *World) NewMember() *Host {
	w.newest++
	h := w.Host(w.newest)
	h.Peers, h.Join = w.IDs(), true
	w.Truth.Nodes = append(w.Truth.Nodes, rules.Node{ID: h.ID, API: h.API, Routes: h.Routes})
	if w.Site != nil {
		w.Site.Enlist(h)
	}
	return h
}

// Forget takes a node that is no member any more out of the truth, and out of the flags of the
// others. It may keep running.
func (w *World) Forget(id core.NodeID) {
	w.Truth.Nodes = slices.DeleteFunc(w.Truth.Nodes, func(n rules.Node) bool { return n.ID == id })
	for _, other := range w.IDs() {
		if h := w.Host(other); h.Peers != nil {
			h.Peers = w.IDs()
		}
	}
	if w.Site != nil {
		w.Site.delist(id)
	}
	w.Tell(fmt.Sprint("node ", id, " is removed"))
}

// answers reports whether a member runs, and its event loop too.
func (w *World) answers(id core.NodeID) bool {
	return w.Node(id).State == rules.Running && w.Host(id).Node != nil
}

// Replica returns the status of a node's own replica of a machine, if it has an open one.
func (w *World) Replica(id core.NodeID, machine string) (core.GroupStatus, bool) {
	if !w.answers(id) {
		return core.GroupStatus{}, false
	}
	if machine == core.DefaultMachine {
		return w.Host(id).Group(), true
	}
	var own directory.Census
	err := w.Ask(id, directory.Request{Verb: directory.Survey, Stale: true}, &own)
	if err != nil || len(own.Nodes) == 0 {
		return core.GroupStatus{}, false // it has no machine directory yet, or is no member
	}
	g := own.Directory.Find(machine, directory.Ready)
	for _, r := range own.Nodes[0].Replicas {
		if g != nil && r.Group == g.ID && r.Error == "" {
			return r.GroupStatus, true
		}
	}
	return core.GroupStatus{}, false
}

// LeaderOf returns the leader of a machine in the newest term among the nodes that run, or zero.
func (w *World) LeaderOf(machine string) (leader core.NodeID) {
	var term core.Term
	for _, id := range w.IDs() {
		if g, _ := w.Replica(id, machine); g.Role == "leader" && g.Term > term {
			leader, term = id, g.Term
		}
	}
	return leader
}

// Member returns a node as the leader of the default machine sees it; zero if it is no member.
func (w *World) Member(id core.NodeID) (m core.MemberStatus, err error) {
	leader := w.LeaderOf(core.DefaultMachine)
	if leader == 0 {
		return m, errors.New("no leader")
	}
	for _, member := range w.Host(leader).Group().Members {
		if member.Outgoing {
			return m, errors.New("the membership is joint")
		}
		if member.ID == id {
			m = member
		}
	}
	return m, nil
}

// maxVoters is the number of voters beyond which a cluster with machines promotes no node.
const maxVoters = 5

// AwaitVoter waits until the vote of a node that runs counts. It promotes one beyond maxVoters,
// and any with discovery, where a fourth node would stay a spare.
func (w *World) AwaitVoter(id core.NodeID) {
	w.Await(fmt.Sprintf("wait for node %d to count", id), func() error {
		m, err := w.Member(id)
		if m.Role == "learner" && (len(w.IDs()) > maxVoters || w.Site != nil) {
			_, _ = w.Try("cluster promote", id) // it is refused until the node has caught up
			w.Pass(time.Second)
		}
		g := w.Host(id).Group()
		if err == nil && (m.Role != "voter" || m.Place != "" || g.Leader == 0 || g.Unready != "") {
			err = fmt.Errorf("it is %+v, and says %q", m, g.Unready)
		}
		return err
	})
}

// AwaitMember repeats a command until a node is a member, or is none. With discovery, a node joins
// without the command.
func (w *World) AwaitMember(id core.NodeID, isMember bool, words ...any) {
	w.Await(fmt.Sprintf("%v", words), func() error {
		m, err := w.Member(id)
		if err == nil && m.ID != id && isMember && w.Site != nil {
			err = errors.New("it has not joined")
		}
		if err == nil && (m.ID == id) != isMember {
			_, err = w.Try(words...)
		}
		return err
	})
}

// OnlyOn returns the machines whose only replica a node has. The cluster has to be at rest.
func (w *World) OnlyOn(id core.NodeID) (names []string) {
	for _, g := range w.Rest().Groups {
		if slices.Equal(g.Replicas, []core.NodeID{id}) {
			names = append(names, g.Name)
		}
	}
	return names
}
