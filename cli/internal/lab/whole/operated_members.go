package whole

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/rejoin"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// insist runs a command about a member under the present faults, and then without them until the
// leader shows its effect.
func (w *operatedWorld) insist(id core.NodeID, isDone func(core.MemberStatus) bool, words ...any) {
	w.command(words...)
	w.mend()
	w.await(fmt.Sprintf("%v", words), func() error {
		m, err := w.member(id)
		if err == nil && !isDone(m) {
			return errors.Join(fmt.Errorf("the member is %+v", m), w.command(words...).err)
		}
		return err
	})
}

func (w *operatedWorld) add() {
	if len(w.ids()) >= maxMembers {
		return
	}
	w.newest++
	h := w.Host(w.newest)
	h.Peers, h.Join = w.ids(), true
	h.Start()
	w.insist(h.ID, func(m core.MemberStatus) bool { return m.ID != 0 },
		"cluster add", h.ID, h.PeerAddr(), pick(w.r, "", "", "--learner"))
	w.truth.Nodes = append(w.truth.Nodes, rules.Node{ID: h.ID, API: h.API})
	w.clients.Follow(w.truth)
	w.faultAt = time.Now()
}

// changeAddress gives a node another port for its peers.
func (w *operatedWorld) changeAddress() {
	if w.rest() == nil {
		return
	}
	h := w.Host(pick(w.r, w.ids()...))
	w.node(h.ID).State = rules.Stopped
	h.Stop()
	h.moves++
	w.insist(h.ID, func(m core.MemberStatus) bool { return string(m.Addr) == h.PeerAddr() },
		"cluster address --force", h.ID, h.PeerAddr())
	clear(w.copies) // they have the old address
	for _, other := range w.hosts {
		other.Peers, other.Join = nil, false // the logs have the members
	}
	w.isFaulty = true
	w.rest()
}

// hasSpareVoter reports whether three voters are left without one.
func (w *operatedWorld) hasSpareVoter() bool {
	return len(slices.DeleteFunc(w.ids(), func(id core.NodeID) bool {
		m, _ := w.member(id)
		return m.Role != "voter"
	})) > 3
}

// remove asks to remove a node, preferably one that is drained.
func (w *operatedWorld) remove() {
	if w.hasSpareVoter() {
		w.command("cluster remove", pick(w.r, append(slices.Clone(w.drained), w.anyNode())...))
		w.mend()
		w.Pass(time.Second) // the request may still be on its way
		w.rest()
	}
}

// lose makes some nodes look lost to the leader and to the others of blind. They are killed, cut
// off from all, or cut off from those only. It returns the node to ask, and whether a member
// reaches the lost nodes.
func (w *operatedWorld) lose(lost, blind []core.NodeID) (contact core.NodeID, isReached bool) {
	others := slices.DeleteFunc(w.ids(), func(id core.NodeID) bool {
		return slices.Contains(lost, id)
	})
	contact = others[0]
	if leader := w.leader(); slices.Contains(others, leader) {
		contact = leader
	} else {
		w.command("cluster transfer", contact)
	}
	blind = append(slices.Clip(blind), contact)
	if w.r.IntN(3) == 0 {
		blind = others
	}
	if w.r.IntN(4) == 0 {
		ending(rules.Killed, everyone)(w.world, "kill", slices.Clone(lost))
	} else {
		count := func(int) int { return len(lost) }
		cutting(count, everyone, true, true)(w.world, "cut off", slices.Concat(lost, blind))
		isReached = slices.ContainsFunc(others, func(id core.NodeID) bool {
			return !slices.Contains(blind, id)
		})
	}
	w.isFaulty = true
	w.Pass(downTime + time.Second)
	return contact, isReached
}

// removeByForce removes a node that works or looks lost, by raft-client or as a Go program does.
// The operator then drops the machines that had their only replica there.
func (w *operatedWorld) removeByForce() {
	d := w.rest()
	if d == nil || !w.hasSpareVoter() {
		return
	}
	id := w.holder(w.anyMachine())
	var doomed []string
	for _, g := range d.Groups {
		if slices.Equal(g.Replicas, []core.NodeID{id}) {
			doomed = append(doomed, g.Name)
			w.endClients(g.Name, true)
		}
	}
	contact, isReached := id, true
	if len(doomed) > 0 || w.r.IntN(2) == 0 {
		contact, isReached = w.lose([]core.NodeID{id}, nil)
	}
	what := fmt.Sprint("the forced removal of node ", id, " at node ", contact)
	if w.r.IntN(3) == 0 {
		w.command("cluster remove --force", id)
	} else {
		c := core.Change{Force: true, Steps: []core.ChangeStep{{Op: core.ChangeRemove, Node: id}}}
		w.record(outcome{line: what, err: w.request(contact, core.RequestChange, c, nil)})
	}
	w.mend()
	w.Pass(time.Second) // the request may still be on its way
	var m core.MemberStatus
	w.await("read the members", func() (err error) { m, err = w.member(id); return err })
	if len(doomed) > 0 {
		w.seen.Claims = append(w.seen.Claims,
			rules.Claim{At: time.Now(), What: what, IsReached: isReached, IsDone: m.ID == 0})
	}
	if m.ID == 0 {
		w.retire(id)
		for _, name := range doomed {
			w.await("drop "+name, func() error { return w.dropGone(name) })
		}
	}
	w.rest()
}

func (w *operatedWorld) dropGone(name string) error {
	if o := w.drop(name); o.code != directory.CodeNotFound {
		return o.err
	}
	return nil
}

// recoverMachine recovers a machine of which two replicas look lost, by raft-client or as a Go
// program does.
func (w *operatedWorld) recoverMachine() {
	d := w.rest()
	if d == nil {
		return
	}
	g := d.Find(w.anyMachine(), directory.Ready)
	if g == nil || len(g.Replicas) != 3 {
		return
	}
	w.endClients(g.Name, true)
	ids := slices.Clone(g.Replicas)
	w.r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	contact, isReached := w.lose(ids[1:], ids[:1])
	var plan directory.Recovery
	q := directory.Request{Verb: directory.Recover, Name: g.Name, Replicas: 1, Plan: true}
	err := w.request(contact, core.RequestDirectory, q, &plan)
	what := fmt.Sprint("the recovery of ", g.Name, " without ", ids[1:], " at node ", contact)
	if err == nil && w.r.IntN(3) == 0 {
		w.command("cluster recover --replicas 1 --on-machine", g.Name, "--confirm", plan.Confirm,
			"--destroyed", fmt.Sprint(ids[1], ",", ids[2]))
	} else if err == nil {
		q.Plan, q.Confirm, q.Destroyed = false, plan.Confirm, plan.Lost
		err = w.request(contact, core.RequestDirectory, q, nil)
	}
	w.record(outcome{line: what, err: err})
	if d = w.rest(); d != nil {
		w.seen.Claims = append(w.seen.Claims,
			rules.Claim{At: time.Now(), What: what, IsReached: isReached, IsDone: d.Group(g.ID) == nil})
	}
}

// copyDisks copies the data directories of the nodes that run.
func (w *operatedWorld) copyDisks() {
	for _, id := range w.Running() {
		w.copies[id] = w.copyDisk(id)
	}
}

// rejoin puts an older copy of a data directory back, on a node that has no only replica. It
// prefers a node that has been drained since.
func (w *operatedWorld) rejoin() {
	d := w.rest()
	if d == nil {
		return
	}
	ids := slices.DeleteFunc(slices.Concat(w.drained, w.shuffled()), func(id core.NodeID) bool {
		isOnly := func(g *directory.Group) bool { return slices.Equal(g.Replicas, []core.NodeID{id}) }
		return w.node(id) == nil || w.copies[id] == nil || slices.ContainsFunc(d.Groups, isOnly)
	})
	if len(ids) == 0 {
		return
	}
	ending(rules.Killed, one)(w.world, "put an older copy back", ids[:1])
	w.copies[ids[0]]()
	delete(w.copies, ids[0])
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	words := []string{"rejoin", w.Host(ids[0]).dir()}
	if program.Run(context.Background(), s, rejoin.New(s), words) != exit.OK {
		w.check(errors.New(out.String()))
	}
	w.isFaulty = true
	w.mend()
	w.Pass(time.Second) // until then, a leader may count the replicas that the node had
	w.rest()
	w.record(outcome{line: fmt.Sprint("rejoin ", ids[0])})
}

// restartRemoved restarts a node that has heard of its removal, while it reaches no peer, and
// writes to the machines that it has had.
func (w *operatedWorld) restartRemoved(id core.NodeID) {
	h := w.Host(id)
	for end := time.Now().Add(downTime); h.Group().Role != "removed"; w.Pass(250 * time.Millisecond) {
		if time.Now().After(end) {
			return // the members that it knows are gone, or have other addresses
		}
	}
	for _, other := range w.Running() {
		w.Cut(h.IP, w.Host(other).IP)
		w.Cut(w.Host(other).IP, h.IP)
	}
	pick(w.r, h.Kill, h.Stop)()
	h.Start()
	w.Pass(1500 * time.Millisecond) // for an election
	r := rules.Return{At: time.Now(), Node: id, Role: h.Group().Role}
	var own directory.Directory
	list := directory.Request{Verb: directory.List, Stale: true}
	w.check(w.request(id, core.RequestDirectory, list, &own))
	for _, g := range own.Groups {
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		n, err := h.Machine(ctx, g.Name)
		if err == nil {
			_, err = n.Call(ctx, "write", "after the removal", 0)
		}
		cancel()
		if err == nil {
			r.Served = append(r.Served, g.Name)
		}
	}
	w.seen.Returns = append(w.seen.Returns, r)
	w.Heal()
}
