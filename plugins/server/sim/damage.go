package sim

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Permanent damage to a disk is allowed only if the cluster does not need its data: a majority of
// hosts with undamaged disks must hold all committed entries durably. The damaged host may refuse
// to start or stop, but must never return wrong data.
//
// Two kinds of damage are left out because no log can detect them: the loss of the last write,
// after it was confirmed, and an old copy of the whole disk. A voter that comes back with an empty
// disk has forgotten its votes and entries. Some such hosts stay down, some get their data again
// within the limits of core/raft/emptylog.go, and some are replaced (FaultReplace).
//
// If votes belong to disks, a disk can be lost as long as the disks of a majority are left. A lost
// disk can come back (FaultReturn), as it still has its votes.

func init() {
	register(FaultRot, class{name: "bit rot", perMinute: 2, minSpan: shortest, draw: drawDamage,
		begin: down, end: damaging(rot)})
	register(FaultMissing, class{name: "missing file", perMinute: 1, minSpan: shortest,
		draw: drawDamage, begin: down, end: damaging(vanish)})
	register(FaultWipe, class{name: "lost disk", perMinute: 2, draw: drawDamage, begin: down,
		end: losing})
	register(FaultLostWrite, class{name: "lost write", perMinute: 1, minSpan: shortest,
		draw: drawDamage, begin: down, end: damaging(loseWrite)})
	register(FaultStrayWrite, class{name: "misdirected write", perMinute: 1, minSpan: shortest,
		draw: drawDamage, begin: down, end: damaging(strayWrite)})
	register(FaultReturn, class{name: "lost disk returns", perMinute: 4, draw: drawDamage,
		begin: leave, end: returning})
}

// canLose reports whether the cluster can lose the data of a host.
func (w *World) canLose(h *Host) bool {
	if w.oracle == nil || h.damaged {
		return h.damaged
	}
	newest := w.oracle.committed(w.oracle.commit)
	if newest.Index == 0 || w.pendingChanges > 0 {
		return false
	}
	return isQuorum(w.memberships(), func(id core.NodeID) bool {
		o := w.Host(id)
		return o != h && !o.damaged && w.oracle.disk(id).holds(newest)
	})
}

// canLoseDisk reports whether the cluster can lose the disk of a host if votes belong to disks: a
// majority of the disks is left, and no other disk is empty, as two hosts with empty disks could
// bootstrap the group again.
func (w *World) canLoseDisk(h *Host) bool {
	w.noteDisplaced()
	if h.damaged || h.isSoleFounder() {
		return false
	}
	return w.pendingChanges == 0 && !slices.ContainsFunc(w.Hosts, func(o *Host) bool {
		return o != h && w.oracle.disk(o.ID).last() == core.Position{}
	}) && isQuorum(w.memberships(), func(id core.NodeID) bool {
		return id != h.ID && !w.Host(id).damaged
	})
}

// noteDisplaced marks the hosts as damaged whose vote belongs to another of their disks. A leader
// may give it to a new disk after the former one has returned.
func (w *World) noteDisplaced() {
	for _, h := range w.Hosts {
		if !h.damaged && h.lostDisk != nil && h.isDisplaced() {
			h.damaged, h.amnesia = true, &amnesia{placed: true}
		}
	}
}

// isDisplaced reports whether a membership that may decide names another disk for the host.
func (h *Host) isDisplaced() bool {
	return slices.ContainsFunc(h.w.memberships(), func(m core.Membership) bool {
		member, _ := m.Find(h.ID)
		return member.Disk != 0 && member.Disk != h.diskID
	})
}

// isSoleFounder reports whether the host began the group alone. It knows no peers, so on an empty
// disk it would begin another history.
func (h *Host) isSoleFounder() bool { return len(h.bootstrap.Members) == 1 }

func drawDamage(d *drawer, f *Fault) {
	f.Node, f.Number = d.host(), d.rng.Uint64()
}

// down stops the host before the damage.
func down(w *World, a *activeFault) { w.Host(a.Node).end(StopKill) }

func damaging(damage func(h *Host, number uint64) bool) func(w *World, a *activeFault) {
	return func(w *World, a *activeFault) {
		h := w.Host(a.Node)
		if !h.Up() && !h.dead && h.amnesia == nil && w.canLose(h) && damage(h, a.Number) {
			h.damaged = true
			w.countFault(a.Kind)
		}
		h.tryStart()
	}
}

// losing replaces the disk by an empty one.
func losing(w *World, a *activeFault) {
	h := w.Host(a.Node)
	if w.oracle == nil || !w.votesOfDisks() {
		damaging(wipe)(w, a)
		return
	}
	if !h.Up() && !h.dead && w.canLoseDisk(h) {
		h.Wipe()
		h.replaceDisk()
		w.countFault(a.Kind)
	}
	h.tryStart()
}

// leave stops the host that gets its disk back. If it has not lost one, another host is selected.
func leave(w *World, a *activeFault) {
	i := slices.IndexFunc(w.Hosts, func(h *Host) bool { return h.lostDisk != nil && !h.dead })
	if i >= 0 && w.Host(a.Node).lostDisk == nil {
		a.Node = w.Hosts[i].ID
	}
	down(w, a)
}

// returning gives a host its previous disk back.
func returning(w *World, a *activeFault) {
	h := w.Host(a.Node)
	if !h.Up() && !h.dead && h.lostDisk != nil && w.votesOfDisks() &&
		(h.amnesia != nil || w.canLoseDisk(h)) {
		h.insert(*h.lostDisk)
		h.replaceDisk()
		w.countFault(a.Kind)
	}
	h.tryStart()
}

// replaceDisk notes that the current disk is not yet that of a voter.
func (h *Host) replaceDisk() {
	h.damaged, h.amnesia, h.firstIncarnation = true, &amnesia{placed: true}, h.incarnation+1
}

// files returns the paths of the log and of the snapshots.
func (h *Host) files() []string {
	var paths []string
	for _, dir := range []string{"snapshots", "wal"} {
		names, err := h.Disk.List(dir)
		if err != nil {
			continue // the directory does not exist yet
		}
		for _, name := range names {
			if name != "lock" {
				paths = append(paths, dir+"/"+name)
			}
		}
	}
	return paths
}

// pickFile selects a file, and returns its length without the last batch of a log, where damage
// cannot be distinguished from a torn write. rest is what number leaves for further choices.
func (h *Host) pickFile(number uint64) (path string, size int64, rest uint64) {
	paths := h.files()
	if len(paths) == 0 {
		return "", 0, 0
	}
	path = paths[number%uint64(len(paths))]
	size, err := h.Disk.Size(path)
	if err != nil {
		return "", 0, 0
	}
	if last, ok := h.lastWrites[path]; ok && strings.HasPrefix(path, "wal") {
		size = min(size, last)
	}
	return path, size, number / uint64(len(paths))
}

// rot flips a durable bit.
func rot(h *Host, number uint64) bool {
	path, size, rest := h.pickFile(number)
	return size > 0 && h.Disk.Flip(path, int64(rest/8%uint64(size)), 1<<(rest%8)) == nil
}

// vanish removes a file other than the newest.
func vanish(h *Host, number uint64) bool {
	paths := h.files()
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return path == paths[len(paths)-1]
	})
	if len(paths) == 0 {
		return false
	}
	path := paths[number%uint64(len(paths))]
	return h.Disk.Remove(path) == nil && h.Disk.SyncDir(path[:strings.IndexByte(path, '/')]) == nil
}

// amnesia describes a host that has lost its disk.
type amnesia struct {
	term   core.Term // of the last vote
	placed bool      // voting by disk is on, so the vote does not matter
}

// wipe replaces the disk by an empty one. In some cases the host stays down.
func wipe(h *Host, number uint64) bool {
	if h.damaged {
		return false
	}
	term := h.w.oracle.disk(h.ID).hard.Term
	if h.dead = number%4 == 0 || !h.refillable(term); h.dead {
		h.Disk = h.w.newDisk()
		return true
	}
	h.Wipe()
	h.amnesia, h.firstIncarnation = &amnesia{term, false}, h.incarnation+1
	return true
}

// refillable reports whether core/raft/emptylog.go covers the host after the loss of its disk: it
// is a voter from the start, no other host has lost its disk, and no leader of a term before its
// last vote is left.
func (h *Host) refillable(term core.Term) bool {
	member, _ := h.w.oracle.membership.Find(h.ID)
	if int(h.ID) > h.w.Options.Nodes || member.Role&core.Voter == 0 || h.isSoleFounder() {
		return false
	}
	return !slices.ContainsFunc(h.w.Hosts, func(o *Host) bool {
		return o.amnesia != nil || o.Up() && o.Status().Role == "leader" && o.Status().Term < term
	})
}

// isOver reports whether the host counts again: it holds all committed entries, the last of them
// from the term of its last vote or later, so no candidate of an earlier term can win with its
// help.
func (b *amnesia) isOver(h *Host, s *oracle, d *diskState) bool {
	newest := s.committed(s.commit)
	if b.placed {
		member, _ := s.membership.Find(h.ID)
		return member.Disk == h.diskID && d.last().Index >= s.membershipIndex && !h.isDisplaced()
	}
	return newest.Term >= b.term && d.last().Index >= newest.Index && d.holds(newest)
}

// sector calls change for one sector of a file, and reports whether that has changed the sector.
func sector(h *Host, number uint64, change func(f vfs.File, off int64, data []byte) error) bool {
	path, size, rest := h.pickFile(number)
	count := uint64(size) / sectorBytes
	return count > 0 && h.rewrite(path, int64(rest%count*sectorBytes), change) == nil
}

var errUnchanged = errors.New("sim: the sector is unchanged")

func (h *Host) rewrite(
	path string, off int64, change func(f vfs.File, off int64, data []byte) error,
) error {
	f, err := h.Disk.OpenReadWrite(path)
	if err != nil {
		return err
	}
	data := make([]byte, sectorBytes)
	if _, err = f.ReadAt(data, off); err == nil {
		err = change(f, off, data)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// loseWrite replaces a sector by zeros, as if it had never been written.
func loseWrite(h *Host, number uint64) bool {
	return sector(h, number, func(f vfs.File, off int64, data []byte) error {
		if !bytes.ContainsFunc(data, func(r rune) bool { return r != 0 }) {
			return errUnchanged
		}
		_, err := f.WriteAt(make([]byte, sectorBytes), off)
		return err
	})
}

// strayWrite replaces a sector by the previous one.
func strayWrite(h *Host, number uint64) bool {
	return sector(h, number, func(f vfs.File, off int64, data []byte) error {
		meant := make([]byte, sectorBytes)
		if _, err := f.ReadAt(meant, max(off-sectorBytes, 0)); err != nil {
			return err
		}
		if bytes.Equal(meant, data) {
			return errUnchanged
		}
		_, err := f.WriteAt(meant, off)
		return err
	})
}

// writeOffsets holds the offset of the last write to each file.
type writeOffsets map[string]int64

func (e writeOffsets) note(op vfs.Op) {
	if op.Kind == vfs.OpWrite {
		e[op.Path] = op.Offset
	}
}
