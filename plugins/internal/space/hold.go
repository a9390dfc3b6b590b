package space

// Commands that do not grow a machine go on when growth is refused, but their entries take space
// until the next snapshot. If they took the room of that snapshot, nothing could free them. So they
// wait for it, with core.ErrBusy, and the replicas take it at once.

// holdRounds is how long commands wait for a snapshot that does not come, plus a round for each
// pauseBytes of the machine. They may be the deletions without which it does not fit.
const holdRounds = 30

// snapshotRoom returns the free space that the snapshot of a machine of this size needs.
func (r *room) snapshotRoom(size int64) int64 { return size + r.snapshotFloor(size) }

// keptRoom returns the free space below which commands wait for a snapshot. It includes a margin
// for the next segments of the log, which take their space in advance.
func (r *room) keptRoom(size int64) int64 {
	return min(r.snapshotRoom(size)+r.reserve/4, r.needs(grows, size))
}

// worthFreeing returns the bytes of entries from which commands wait for them to be freed.
func (r *room) worthFreeing() int64 { return r.reserve / 16 }

// isPressed reports whether a group with this much log has to take a snapshot before written more
// bytes are stored: the snapshot fits on the disk of a member now, but soon would not.
func (v *view) isPressed(g *group, log, written int64) bool {
	for r := range v.roomsOf(g) {
		if log < r.worthFreeing() || r.free < r.snapshotRoom(g.size) {
			continue
		}
		taken := written
		if r.writesTwice {
			taken *= 2
		}
		if r.free-taken < r.keptRoom(g.size) {
			return true
		}
	}
	return false
}

// holds reports whether a command that does not grow the state has to wait for a snapshot. Only
// Admit calls it.
func (v *view) holds(g *group, d demand) bool {
	if !v.isPressed(g, g.log+g.admitted.recent(v.round), d.written) {
		g.isHeld = false
		return false
	}
	if !g.isHeld || g.log < g.heldLog { // or a snapshot has been taken since
		g.isHeld, g.heldAt = true, v.round
	}
	g.heldLog = g.log
	return v.round-g.heldAt < holdRounds+int(g.size/pauseBytes)
}
