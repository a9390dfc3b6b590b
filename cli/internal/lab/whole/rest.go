package whole

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// restTime is how long a cluster without faults has to finish its work.
const restTime = 2 * Patience

// Rest waits until a cluster without faults has finished all work, and returns its machine
// directory. It ends the seed if that takes too long.
func (w *World) Rest() *directory.Directory {
	j := w.Judge("rest", "Without faults, all work ends: each node has the replicas that belong on "+
		"it and no others, all of them vote, and their states are equal.")
	hasEnlarged := false
	for end := time.Now().Add(restTime); ; w.Pass(250 * time.Millisecond) {
		w.checkRunning()
		census, err := w.Unrest()
		if err == nil {
			j.Succeeds("rests", nil)
			return census.Directory
		}
		if time.Now().After(end) && !hasEnlarged && w.enlargeNeededDisks() {
			end, hasEnlarged = time.Now().Add(restTime), true
		}
		if time.Now().After(end) {
			why, _ := w.Operate(commandTime, "cluster", "why") // it fails for findings
			j.Holds("rests", false, "%v; cluster why says: %s", err, why)
			w.Abort()
		}
	}
}

// Unrest returns the census of a cluster at rest, or an error that names unfinished work.
func (w *World) Unrest() (census directory.Census, err error) {
	leader := w.LeaderOf(core.DefaultMachine)
	var stalled []core.NodeID
	for _, id := range w.IDs() {
		switch m, err := w.Member(id); {
		case err != nil:
			return census, err
		case !w.answers(id):
			return census, fmt.Errorf("node %d does not run", id)
		case w.mayStall(id, core.DefaultMachine, w.Host(id).Group()):
			stalled = append(stalled, id)
			continue
		case w.Host(id).Group().Stalled != "":
			return census, fmt.Errorf("the default machine has stalled on node %d, which has room", id)
		case m.ID == 0 || m.Role == "joining" || m.Place != "" || !m.Alive && id != leader ||
			m.Role == "voter" && m.Disk != w.Host(id).Status().DiskID:
			return census, fmt.Errorf("the leader has node %d as %+v", id, m)
		}
		if g := w.Host(id).Group(); g.Leader != leader || g.Unready != "" {
			return census, fmt.Errorf("node %d has the leader %d, and says %q", id, g.Leader, g.Unready)
		}
	}
	if err := w.Ask(leader, directory.Request{Verb: directory.Survey}, &census); err != nil {
		return census, err
	}
	d := census.Directory
	isDown := func(n directory.Node) bool {
		return n.Down && !slices.Contains(stalled, n.ID) || w.Node(n.ID) == nil
	}
	if !isSettled(d) || slices.ContainsFunc(d.Nodes, isDown) {
		return census, fmt.Errorf("the directory is not settled: %s", directory.Encode(d))
	}
	return census, w.compareReplicas(census)
}

// mayStall reports whether a replica has stalled, and may stay so at rest. A machine grows as far
// as a majority has room, so a load may keep it too large for one disk. That disk must lack the
// reserve beside a copy of the leader's files, or beside two copies once the replica's own files
// are gone. No load keeps the memory full until a rest.
func (w *World) mayStall(id core.NodeID, machine string, own core.GroupStatus) bool {
	h := w.Host(id)
	if own.Stalled != core.StalledDisk || !w.Truth.LacksRoom() || h.Disk == nil {
		return false
	}
	ahead, _ := w.Replica(cmp.Or(own.Leader, id), machine)
	free, _ := h.Volume.Space("")
	needed := ahead.DiskBytes + max(ahead.DiskBytes-own.DiskBytes, 0)
	return int64(free) < needed+int64(h.Status().Disk.ReserveBytes)
}

// enlargements is how often a needed disk is doubled. The machine may fill disks of twice its size,
// and the replica needs room for two copies beside its own files.
const enlargements = 3

// enlargeNeededDisks gives space to each replica that may stall, if another failure has left its
// machine without a majority. It reports whether there was one. No work can end before, because
// docs/operate/capacity.md counts a stall as a failure: "Writes go on, but the machine tolerates
// one failure fewer".
func (w *World) enlargeNeededDisks() (found bool) {
	for _, machine := range slices.Sorted(maps.Keys(w.Look().Machines)) {
		var g core.GroupStatus // of the leader, or else of any replica
		for _, id := range w.IDs() {
			if own, _ := w.Replica(id, machine); g.Members == nil || own.Role == "leader" {
				g = own
			}
		}
		var stalled []core.NodeID
		voters, working := 0, 0
		for _, m := range g.Members {
			if m.Role != "voter" {
				continue
			}
			voters++
			if w.Node(m.ID) == nil { // it was removed
				continue
			}
			switch own, _ := w.Replica(m.ID, machine); {
			case m.Place != "" || !holdsVote(own, m.ID):
			case w.mayStall(m.ID, machine, own):
				stalled = append(stalled, m.ID)
			default:
				working++
			}
		}
		if 2*working > voters || working+len(stalled) == voters { // stalls must leave a majority
			continue
		}
		for _, id := range stalled {
			w.Note("machine %s has no majority without node %d, whose disk is enlarged", machine, id)
			for range enlargements {
				w.Host(id).Volume.Enlarge()
			}
			found = true
		}
	}
	return found
}

// holdsVote reports whether a replica is open, and is not a new one in place of a lost one. It goes
// by the replica's own status, because a machine without a majority often has no leader to ask.
func holdsVote(own core.GroupStatus, id core.NodeID) bool {
	return slices.ContainsFunc(own.Members, func(m core.MemberStatus) bool {
		return m.ID == id && m.Place == ""
	})
}

// AwaitCatchUp checks that no replica stays stalled, now that there is room.
func (w *World) AwaitCatchUp() {
	j := w.Judge("caught up", "A replica that has stalled catches up once it has room.")
	for end := time.Now().Add(Patience); ; w.Pass(250 * time.Millisecond) {
		var census directory.Census
		err := w.Ask(w.IDs()[0], directory.Request{Verb: directory.Survey}, &census)
		for _, id := range w.IDs() {
			if lack := w.Host(id).Group().Stalled; lack != "" {
				err = fmt.Errorf("the default machine lacks %s on node %d", lack, id)
			}
		}
		for _, h := range census.Nodes {
			for _, r := range h.Replicas {
				if r.Stalled != "" {
					err = fmt.Errorf("%s lacks %s on node %d", r.Name, r.Stalled, h.Node)
				}
			}
		}
		if err == nil || time.Now().After(end) {
			j.Succeeds("replicas", err)
			w.Rest()
			return
		}
	}
}

// compareReplicas returns an error unless the nodes have the replicas of the directory, all of them
// vote, and their states are equal.
func (w *World) compareReplicas(census directory.Census) error {
	d, voters, held := census.Directory, map[core.GroupID][]core.NodeID{}, map[core.GroupID]int{}
	digests := map[string]uint64{} // by machine and index
	stalled := map[core.GroupID][]core.NodeID{}
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			if w.mayStall(h.Node, r.Name, r.GroupStatus) {
				stalled[r.Group] = append(stalled[r.Group], h.Node)
			}
		}
	}
	for _, h := range census.Nodes {
		if h.Error != "" {
			return errors.New(h.Error)
		}
		for _, r := range h.Replicas {
			if g := d.Group(r.Group); g == nil || !slices.Contains(g.Replicas, h.Node) {
				return fmt.Errorf("node %d keeps a replica of %s that does not belong there", h.Node, r.Name)
			}
			isExcused := slices.Contains(stalled[r.Group], h.Node)
			if r.Stalled != "" && !isExcused {
				return fmt.Errorf("%s lacks %s on node %d, which has room", r.Name, r.Stalled, h.Node)
			}
			if r.Error != "" || r.Leader == 0 || r.Unready != "" && !isExcused {
				return fmt.Errorf("%s on node %d: %s", r.Name, h.Node, cmp.Or(r.Error, r.Unready, "no leader"))
			}
			held[r.Group]++
			state := fmt.Sprint(r.Name, " at ", r.AppliedIndex)
			digests[state] = cmp.Or(digests[state], r.Digest)
			if r.Digest != 0 && digests[state] != r.Digest {
				return fmt.Errorf("the replicas of %s differ", state)
			}
			for _, m := range r.Members {
				isUp := m.Alive || m.ID == h.Node || slices.Contains(stalled[r.Group], m.ID)
				// A replica that was rebuilt gets its vote only once it has had the room to catch up.
				hasVote := m.Place == "" || slices.Contains(stalled[r.Group], m.ID)
				if r.Role == "leader" && m.Role == "voter" && hasVote && isUp && !m.Differs {
					voters[r.Group] = append(voters[r.Group], m.ID)
				}
			}
		}
	}
	for _, g := range d.Groups {
		if !slices.Equal(voters[g.ID], g.Replicas) || held[g.ID] != len(g.Replicas) {
			return fmt.Errorf("machine %s has %d replicas and the voters %v, want %v", g.Name, held[g.ID],
				voters[g.ID], g.Replicas)
		}
	}
	return nil
}
