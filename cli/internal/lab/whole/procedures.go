package whole

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// procedures are what an operator does, as the manual describes it. Each begins and ends
// without a fault, and has to be completed in time.
var procedures = []fault{
	{"transfer leadership", 1, (*world).transfer},
	{"restart all in order", 2, (*world).restartAll},
	{"lose a disk", 3, (*world).loseDisk},
	{"replace one", 2, replacing(one)},
	{"replace all", 2, replacing(everyone)},
	{"restore", 3, (*world).restore},
	{"step all clocks", 1, (*world).stepAllClocks},
}

// patience is how long a cluster without faults has for a step of a procedure.
const patience = 30 * time.Second

// await repeats a step until it succeeds.
func (w *world) await(what string, step func() error) {
	for end := time.Now().Add(patience); ; w.Pass(200 * time.Millisecond) {
		err := step()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			w.check(fmt.Errorf("%s: no success within %v: %w", what, patience, err))
		}
	}
}

// member returns a node as the leader sees it.
func (w *world) member(id core.NodeID) (m core.MemberStatus, err error) {
	leader := w.leader()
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

// awaitVoter waits until the vote of a node that runs counts.
func (w *world) awaitVoter(id core.NodeID) {
	w.await(fmt.Sprintf("wait for node %d to count", id), func() error {
		m, err := w.member(id)
		g := w.Host(id).Group()
		if err == nil && (m.Role != "voter" || m.Place != "" || g.Leader == 0 || g.Unready != "") {
			err = fmt.Errorf("it is %+v, and says %q", m, g.Unready)
		}
		return err
	})
}

// change repeats a command until a node is a member, or is none.
func (w *world) change(id core.NodeID, isMember bool, words ...string) {
	w.await(fmt.Sprint(words), func() error {
		m, err := w.member(id)
		if err == nil && (m.ID == id) != isMember {
			_, err = w.workload.Operate(context.Background(), words...)
		}
		return err
	})
}

func (w *world) transfer(name string, ids []core.NodeID) {
	w.truth.IsVague = true
	w.tell(name)
	to := fmt.Sprint(ids[len(ids)-1])
	_, _ = w.workload.Operate(context.Background(), "cluster", "transfer", to) // it may fail
	w.heal()
}

func (w *world) restartAll(name string, ids []core.NodeID) {
	for _, id := range ids {
		w.Pass(w.between(2*time.Second, 3*time.Second))
		ending(rules.Stopped, one)(w, name, []core.NodeID{id})
		w.Pass(w.between(0, time.Second))
		w.heal()
	}
}

// meanwhile has a fault strike for a moment, half of the time.
func (w *world) meanwhile() {
	if w.r.IntN(2) == 0 {
		w.Pass(w.between(0, time.Second) >> w.r.IntN(8))
		w.strike(draw(w.r.IntN, faults))
		w.Pass(w.between(0, 3*time.Second))
		w.healBut(true)
	}
}

// loseDisk starts a node again on an empty directory. That needs a majority with its data.
func (w *world) loseDisk(name string, ids []core.NodeID) {
	for _, id := range ids {
		w.awaitVoter(id)
	}
	ending(rules.Killed, one)(w, name, ids)
	w.Host(ids[0]).LoseDisk()
	w.Pass(w.between(0, 2*time.Second))
	w.healBut(true)
	w.meanwhile()
	w.awaitVoter(ids[0])
	w.heal()
}

// replacing returns a procedure that adds a node and removes another, for some members.
func replacing(count func(int) int) func(*world, string, []core.NodeID) {
	return func(w *world, name string, ids []core.NodeID) {
		for _, old := range ids[:count(len(ids))] {
			w.newest++
			h := w.Host(w.newest)
			h.Peers, h.Join = w.ids(), true
			w.truth.IsVague = true
			w.truth.Nodes = append(w.truth.Nodes, rules.Node{ID: h.ID, API: h.API})
			w.tell(fmt.Sprintf("%s, %d by %d", name, old, h.ID))
			h.Start()
			w.change(h.ID, true, "cluster", "add", fmt.Sprint(h.ID), h.PeerAddr())
			w.meanwhile()
			w.awaitVoter(h.ID)
			w.Pass(w.between(2*time.Second, 3*time.Second)) // a watch asks for the members each second
			w.change(old, false, "cluster", "remove", fmt.Sprint(old))
			w.Pass(w.between(0, time.Second)) // clients still use it
			w.truth.Nodes = slices.DeleteFunc(w.truth.Nodes, func(n rules.Node) bool { return n.ID == old })
			w.Host(old).Kill()
			for _, id := range w.ids() {
				w.Host(id).Peers = w.ids()
			}
			w.heal()
		}
	}
}

// restore kills all nodes, and begins a new history from a backup. The gateway and clients keep
// running.
func (w *world) restore(name string, ids []core.NodeID) {
	isScheduled := w.r.IntN(2) == 0
	ending(rules.Killed, everyone)(w, name, slices.Clone(ids))
	w.Pass(w.between(0, 2*time.Second))
	file := w.workload.LastBackup()
	if dir := filepath.Join(w.backups, w.name); isScheduled && w.backups != "" {
		newest, _, err := archive.Newest(context.Background(), archive.Dir(dir))
		w.check(err)
		if len(newest) > 0 && newest[0].Time.After(w.setUp) {
			file = filepath.Join(dir, newest[0].Name)
		}
	}
	w.Restore(w.ids(), file, "--reset-time")
	w.workload.Restored(file)
	w.healBut(true)
	for _, id := range ids {
		w.awaitVoter(id)
	}
	w.heal()
}

// stepAllClocks leaves the time of the log ahead, by less than the hour for which the keys of
// commands are remembered.
func (w *world) stepAllClocks(name string, ids []core.NodeID) {
	const step = 20 * time.Minute
	for _, id := range ids {
		w.node(id).Clock = step
	}
	w.tell(name)
	for _, id := range ids {
		w.Host(id).SetClock(step)
	}
	w.Pass(w.between(time.Second, 3*time.Second))
	w.heal()
}
