package machinesim

import (
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// recoverFrom stops all nodes, and continues core.DefaultGroup in a new history from the log of
// one, as tidelock recover does. That command takes the newest log among the survivors. Any log is
// taken here, so that the others may have acted on a directory that is lost.
func (w *world) recoverFrom(source *host, destroyed ...*host) {
	w.count(recovered)
	w.Logf("the cluster is recovered from node %d", source.id)
	for _, h := range w.hosts {
		h.stop()
	}
	for _, h := range destroyed {
		h.abandon()
	}
	delete(w.ledgers, core.DefaultGroup)
	for _, l := range w.ledgers {
		l.forgetDirectory()
	}
	w.truth, w.recoveries = new(directory.Directory), w.recoveries+1
	w.users.relax()
	w.users.revoked = nil
	w.Must(source.continueLog())
	for _, h := range w.living() {
		if h != source {
			w.Must(h.setLogAside(source.history.After))
		}
		w.After(w.Span(0, second), h.start)
	}
}

// forgetDirectory takes back what the lost history has decided. Its deletions count as faults.
func (l *ledger) forgetDirectory() {
	l.isDropped, l.hasEnded = false, false
	for disk, f := range l.disks {
		if f == deleted {
			l.disks[disk] = lost
		}
	}
}

// continueLog begins a history in which the host is the only voter.
func (h *host) continueLog() error {
	store, _, err := h.openStores(h.disk)
	if err != nil {
		return err
	}
	state, err := store.State(core.DefaultGroup)
	if err != nil {
		return err
	}
	before, err := nodedir.NewestMembers(store, state)
	if err != nil {
		return err
	}
	var members []core.Member
	for _, o := range h.w.living() {
		m := core.Member{ID: o.id, Role: core.Learner, Addr: virtual.Address(o.id)}
		if o == h {
			m.Role, m.Disk = core.Voter, h.diskID
		}
		members = append(members, m)
	}
	after := before.Succeeded(members)
	data, err := after.AppendBinary(nil)
	h.w.ledger(core.DefaultGroup).members = after
	last := state.Last.Index
	id := core.HistoryID(h.w.Rand.Uint64() | 1)
	h.history = core.History{ID: id, After: h.history.ID, From: last}
	hard := core.HardState{Term: state.Hard.Term.NextEra(), Vote: h.id, Commit: state.Hard.Commit}
	entries := []core.Entry{
		{Kind: core.EntryNoop, Data: h.history.Encode()}, {Kind: core.EntryMembership, Data: data},
	}
	for i := range entries {
		entries[i].Position = core.Position{Term: hard.Term, Index: last + 1 + core.Index(i)}
		entries[i].Time = h.w.Wall()
	}
	batch := []core.Update{{Group: core.DefaultGroup, Hard: hard, Entries: entries}}
	return errors.Join(err, store.Write(batch), store.Close())
}

// setLogAside removes core.DefaultGroup from a host, and keeps its other replicas.
func (h *host) setLogAside(lost core.HistoryID) error {
	h.history, h.lostLog = core.History{After: lost}, true
	h.diskID, h.first = h.w.newDiskID(), h.w.joining(h.id)
	return h.removeLog(core.DefaultGroup)
}

// removeLog removes the log and the snapshots of a group from a host that is down.
func (h *host) removeLog(g core.GroupID) error {
	store, snapshots, err := h.openStores(h.disk)
	if err != nil {
		return err
	}
	groups, err := store.Groups()
	if slices.Contains(groups, g) {
		err = store.Write([]core.Update{{Group: g, Remove: true}})
	}
	return errors.Join(err, snapshots.Retain(g), store.Close())
}

// setBack waits until a node sees an operation in progress, cuts it off from core.DefaultGroup, and
// later recovers the cluster from it.
func (w *world) setBack() {
	source := pick(w, w.hosts, (*host).isUp)
	isUnderWay := []func(*directory.Group) bool{
		(*directory.Group).IsMoving,
		func(g *directory.Group) bool { return g.State == directory.Creating },
		func(g *directory.Group) bool { return isReady(g) && len(g.Removed) > 0 },
		isLive,
	}[w.Rand.IntN(4)]
	w.Repeat(2*millisecond, func() bool {
		if source == nil || w.healed {
			return false
		}
		if !source.isUp() || !slices.ContainsFunc(source.process.directory().Groups, isUnderWay) {
			return true
		}
		join, disk := w.Network.Separate(defaultGroup, source.id), source.diskID
		w.After(w.Span(second, 7*second), func() {
			join()
			if !w.healed && !source.isGone && source.diskID == disk && source.history.ID != 0 {
				w.recoverFrom(source, w.drawDestroyed(source)...)
			}
		})
		return false
	})
}

func (w *world) drawDestroyed(survivor *host) (destroyed []*host) {
	for _, h := range w.living() {
		if h != survivor && w.Chance(0.2) && len(w.living())-len(destroyed) > 3 {
			destroyed = append(destroyed, h)
		}
	}
	return destroyed
}
