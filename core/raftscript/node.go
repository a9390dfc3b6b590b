package raftscript

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// Node is one replica with its disk and its machine.
type Node struct {
	ID   core.NodeID
	Raft *raft.Raft // nil while it is down

	c              *Cluster
	config         raft.Config
	first          core.Membership // the membership at its first start
	disk           *Disk           // the durable state
	lostDisks      []lostDisk      // its earlier disks
	log            *Disk           // the disk after all pending writes: the log as the replica sees it
	writes         []pendingWrite
	applyQueue     []pendingApply
	machine        machine
	out            raft.Output
	reportedCommit core.Index     // the commit index printed last
	commits        []commitRecord // since the last check

	auto struct{ write, apply bool } // done immediately, not by command
}

// commitRecord is a commit index of a node, and the membership whose quorum committed it. The log
// may already contain a newer membership.
type commitRecord struct {
	index      core.Index
	membership core.Membership
}

// lostDisk is a former disk of a node. What it held counts for entries that were committed while
// the node had it.
type lostDisk struct {
	id   core.DiskID
	disk *Disk
}

// held reports whether the disk that counts for the node in membership m has the entry at p, or had
// it when it was lost.
func (n *Node) held(m core.Membership, p core.Position) bool {
	member, _ := m.Find(n.ID)
	if !m.Placed || member.Disk == n.config.Disk {
		return n.disk.holds(p)
	}
	return slices.ContainsFunc(n.lostDisks, func(l lostDisk) bool {
		return l.id == member.Disk && l.disk.holds(p)
	})
}

type pendingWrite struct {
	seq    uint64
	update core.Update
	hash   uint64 // of the entries, to detect changes
	after  []core.Message
}

type pendingApply struct {
	restore *core.SnapshotMeta
	entries []core.Entry
	hash    uint64
}

// machine is a state machine whose digest depends on all entries and their order.
type machine struct {
	applied core.Index
	digest  uint64
}

func (m *machine) apply(e core.Entry) {
	m.applied = e.Index
	m.digest = m.digest*31 + hashEntries([]core.Entry{e})
}

// hashEntries returns a hash of entries.
func hashEntries(entries []core.Entry) uint64 {
	h := fnv.New64a()
	for _, e := range entries {
		fmt.Fprintf(h, "%d %d %d %d %q\n", e.Term, e.Index, e.Kind, e.Time, e.Data)
	}
	return h.Sum64()
}

// start starts the node from its disk.
func (n *Node) start() error {
	n.log = n.disk.Clone()
	n.config.Incarnation++
	r, err := raft.New(n.config, n.disk.State(), n.disk)
	if err != nil {
		return err
	}
	n.Raft, n.reportedCommit = r, r.Commit()
	n.machine = n.c.bodies[n.disk.snapshot.Position]
	return n.settle()
}

// crash stops the node. The first lucky pending writes still reach the disk.
func (n *Node) crash(lucky int) error {
	for _, w := range n.writes[:lucky] {
		if err := n.disk.Write(w.update); err != nil {
			return err
		}
	}
	n.Raft, n.writes, n.applyQueue = nil, nil, nil
	return nil
}

// maxTakes limits settle, in case a replica never runs out of output.
const maxTakes = 1000

// settle processes the output of the replica until there is none.
func (n *Node) settle() error {
	for range maxTakes {
		n.commits = append(n.commits, commitRecord{n.Raft.Commit(), n.Raft.Status().Membership})
		if !n.Raft.Take(&n.out) {
			if err := n.Raft.Err(); err != nil {
				return err
			}
			return n.c.checker.node(n)
		}
		if err := n.carryOut(); err != nil {
			return fmt.Errorf("node %d: %w", n.ID, err)
		}
	}
	return fmt.Errorf("node %d still has output after %d takes", n.ID, maxTakes)
}

func (n *Node) carryOut() error {
	out := &n.out
	n.printOutput()
	if out.HasWrite {
		if err := n.log.Write(out.Write); err != nil {
			return err
		}
		n.writes = append(n.writes, pendingWrite{
			seq: out.Seq, update: out.Write, hash: hashEntries(out.Write.Entries),
		})
	}
	if k := len(n.writes); len(out.AfterWrite) > 0 {
		if k == 0 || n.writes[k-1].seq != out.Seq {
			return fmt.Errorf("messages wait for write %d, which is not under way", out.Seq)
		}
		w := &n.writes[k-1]
		w.after = append(w.after, slices.Clone(out.AfterWrite)...)
	}
	for _, m := range out.Send {
		if err := n.c.send(n, m); err != nil {
			return err
		}
	}
	if out.Restore != nil {
		n.applyQueue = append(n.applyQueue, pendingApply{restore: out.Restore})
	}
	if len(out.Apply) > 0 {
		work := pendingApply{entries: out.Apply, hash: hashEntries(out.Apply)}
		n.applyQueue = append(n.applyQueue, work)
	}
	for _, read := range out.Reads {
		if err := n.c.checker.read(read); err != nil {
			return err
		}
	}
	return n.carryOutAuto()
}

func (n *Node) carryOutAuto() error {
	for n.auto.write && len(n.writes) > 0 {
		if err := n.wrote(); err != nil {
			return err
		}
	}
	for n.auto.apply && len(n.applyQueue) > 0 {
		if err := n.apply(); err != nil {
			return err
		}
	}
	return nil
}

// wrote makes the oldest pending write durable.
func (n *Node) wrote() error {
	w := n.writes[0]
	n.writes = n.writes[1:]
	if hashEntries(w.update.Entries) != w.hash {
		return fmt.Errorf("entries of write %d were overwritten", w.seq)
	}
	if err := n.disk.Write(w.update); err != nil {
		return err
	}
	for _, m := range w.after {
		if err := n.c.send(n, m); err != nil {
			return err
		}
	}
	n.Raft.Wrote(w.seq)
	return nil
}

// apply applies the oldest pending work of the machine.
func (n *Node) apply() error {
	w := n.applyQueue[0]
	n.applyQueue = n.applyQueue[1:]
	if w.restore != nil {
		n.machine = n.c.bodies[w.restore.Position]
	}
	if hashEntries(w.entries) != w.hash && w.restore == nil {
		return fmt.Errorf("entries to apply were overwritten")
	}
	for _, e := range w.entries {
		if e.Index != n.machine.applied+1 {
			return fmt.Errorf("entry %d to apply, but applied is %d", e.Index, n.machine.applied)
		}
		n.machine.apply(e)
		if err := n.c.checker.applied(n); err != nil {
			return err
		}
	}
	replaced := func(w pendingApply) bool { return w.restore != nil }
	if !slices.ContainsFunc(n.applyQueue, replaced) { // the state will be replaced: do not report it
		n.Raft.Applied(n.machine.applied)
	}
	return nil
}

// snapshot takes a snapshot of the machine and compacts the log.
func (n *Node) snapshot(compact core.Index) error {
	at := n.machine.applied
	term, err := n.log.Term(at)
	if err != nil {
		return err
	}
	var wall int64
	if entries, err := n.log.Entries(nil, at, at+1, 0); err == nil {
		wall = entries[0].Time
	}
	meta := core.SnapshotMeta{
		Position: core.Position{Term: term, Index: at}, Time: wall,
		Membership: n.Raft.MembershipAt(at), Size: 8,
	}
	if err := n.Raft.Snapshotted(meta, compact); err != nil {
		return err
	}
	n.c.bodies[meta.Position] = n.machine
	return nil
}

// Disk returns the ID of the node's disk.
func (n *Node) Disk() core.DiskID { return n.config.Disk }

// Empty reports whether the disk has neither entries nor a snapshot.
func (n *Node) Empty() bool { return n.disk.last() == core.Position{} }

// Memberships returns the memberships in the log, from the one at the durable commit index on.
func (n *Node) Memberships() []core.Membership {
	d := n.disk
	if n.Raft != nil {
		d = n.log
	}
	all := []core.Membership{d.snapshot.Membership}
	for _, e := range d.entries {
		if e.Kind != core.EntryMembership {
			continue
		}
		if m, _, err := core.DecodeMembership(e.Data); err == nil {
			if e.Index <= n.disk.hard.Commit {
				all = all[:0]
			}
			all = append(all, m)
		}
	}
	return all
}

// Log describes the log on disk: term, vote and entries.
func (n *Node) Log() string { return n.disk.describe() }

// LostLog is Log for the disk that Swap would restore.
func (n *Node) LostLog() string {
	if len(n.lostDisks) == 0 {
		return ""
	}
	return n.lostDisks[len(n.lostDisks)-1].disk.describe()
}

func (d *Disk) describe() string { return describeHard(d) + describeEntries(d.entries) }
