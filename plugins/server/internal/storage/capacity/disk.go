package capacity

// Small deletions go on when all else is refused. They leave minFloor or more for drops, elections
// and changes of members.
const (
	maxSmallBytes = 4 << 10
	minFloor      = 32 << 10
)

// Disk is the state of the disk of a node. Numbers are bytes.
type Disk struct {
	Free    int64 // with the ballast, and without what the store needs for itself
	Size    int64 // zero: unknown
	Reserve int64
	// Passing is the part of Free that new snapshots take until they have replaced the old ones.
	// Reports do not have it.
	Passing int64

	WritesTwice bool // its store may keep an entry in two files for a while
	LacksInodes bool

	used    int64 // by the machines
	isShort bool  // the node compacts its logs early
}

// DefaultReserve returns the reserve of a disk of this size, unless the operator sets one.
func DefaultReserve(size int64) int64 { return min(defaultReserve.Of(size), maxDefaultReserve) }

// Unit returns the step in which the last space is given to deletions.
func (d *Disk) Unit() int64 {
	return min(max(unit.Of(d.Reserve), min(mostUnit.Of(d.Reserve), minUnit)), maxUnit)
}

// AddFreePages counts free space within the files of the store. A snapshot cannot use that space,
// so it stands in only for the part of the reserve that is for the log.
func (d *Disk) AddFreePages(bytes int64) { d.Free += min(bytes, forLog.Of(d.Reserve)) }

// RetainedMargin returns the space that the retained log leaves free beside a machine of this
// size. Stores and snapshots then find the room that they would find without that log.
func (d *Disk) RetainedMargin(largest int64) int64 {
	return d.usualRoom(largest) + min(roundOfWrites.Of(d.Size), maxRoundBytes)
}

// WriterFloor returns the space that a snapshot leaves free once this much of it is written. It is
// less for a short one: the deletions that have emptied a machine may have used all but floor, and
// only the next snapshot frees the old one.
func (d *Disk) WriterFloor(size int64) int64 {
	floor := max(d.floor(0)/4, 4*size)
	if size <= d.floor(0) {
		floor = min(floor, d.floor(0))
	}
	return min(d.snapshotFloor(size), floor)
}

// usualRoom returns the free space that compaction at the usual pace needs for a machine.
func (d *Disk) usualRoom(size int64) int64 { return usualPace.Of(d.Reserve) + 2*size }

func (d *Disk) hasPlenty(largest int64) bool {
	return d.Size == 0 || d.Free > d.usualRoom(largest)+plentyBytes
}

// floor returns the space that a follower leaves free when it stores n bytes of commands.
func (d *Disk) floor(n int64) int64 {
	step := min(unit.Of(d.Reserve), maxUnit) // without minUnit, which leaders keep beyond the floor
	if n <= maxSmallBytes {
		step /= 8
	}
	return min(d.Unit(), max(step, minFloor))
}

// needs returns the free space that a command needs, by its effect on a machine of this size.
func (d *Disk) needs(e effect, size int64) int64 {
	growth := size + min(d.Reserve, 3*d.Unit()+4*size)
	switch e {
	case trims:
		return 2 * d.floor(0)
	case shrinks:
		return 2 * d.Unit()
	case keeps:
		return min(growth, forLog.Of(d.Reserve))
	}
	return growth
}

// freeAfter returns the free space once so many bytes of entries are written.
func (d *Disk) freeAfter(written int64) int64 {
	if d.WritesTwice && written > 0 {
		return d.Free - 2*written
	}
	return d.Free - written
}

// fits reports whether the disk has room for a demand. The entry needs space that is really free. d
// may be nil.
func (d *Disk) fits(want demand) bool {
	if d == nil {
		return true
	}
	free := d.freeAfter(want.bytes)
	return free >= d.needs(want.effect, want.size) && free-d.Passing >= d.floor(0)
}

// snapshotFloor returns the space that a snapshot of this size should leave free.
func (d *Disk) snapshotFloor(size int64) int64 {
	return min(forLog.Of(d.Reserve), 2*d.Unit()+size/4)
}

// snapshotRoom returns the free space that the snapshot of a machine of this size needs.
func (d *Disk) snapshotRoom(size int64) int64 { return size + d.snapshotFloor(size) }

// isPressed reports whether a machine with this much log has to take a snapshot before written more
// bytes are stored: the snapshot fits now, but soon would not.
func (d *Disk) isPressed(size, log, written int64) bool {
	keptRoom := min(d.snapshotRoom(size)+segments.Of(d.Reserve), d.needs(grows, size))
	return log >= worthFreeing.Of(d.Reserve) && d.Free >= d.snapshotRoom(size) &&
		d.freeAfter(written) < keptRoom
}

// stores reports whether a snapshot of this size can be written. d may be nil.
func (d *Disk) stores(size int64) bool { return d == nil || d.Free-size >= d.WriterFloor(size) }

// isSmall reports whether a machine of this size may live in the reserve.
func (d *Disk) isSmall(size int64) bool { return size < smallMachine.Of(d.Reserve) }

// isOverLimit reports whether the replica of a machine of this size has to stall, if the others can
// do without it. The replica then still has about the room for a snapshot, with which it can catch
// up. That of a small machine takes entries while they fit. d may be nil.
func (d *Disk) isOverLimit(size int64) bool {
	return d != nil && !d.isSmall(size) && d.Free < d.snapshotRoom(size)
}

// binds reports whether this disk can limit a machine of this size even if a majority has room. It
// does not limit a small machine, nor any once other programs have taken the reserve: the node is
// then treated like one that has failed.
func (d *Disk) binds(size int64) bool {
	isFilledByOthers := d.Free < forLog.Of(d.Reserve) && d.used < ownFill.Of(d.Size)
	return !d.isSmall(size) && !isFilledByOthers
}

// NoteSnapshots tells the Guard the free space that snapshots have left since the last round.
func (g *Guard) NoteSnapshots(left int64) { g.disk.Passing = max(g.disk.Passing, g.disk.Free-left) }

// measureDisk completes the disk of this node with the sizes of its replicas.
func (g *Guard) measureDisk(d Disk, p *Plan) {
	var logs, mostUnsaved, largestSnapshot int64
	for _, r := range g.replicas {
		e := &r.next
		d.used, logs = d.used+r.fileBytes(), logs+r.LogBytes
		largestSnapshot = max(largestSnapshot, e.size)
		g.sum.largest = max(g.sum.largest, e.size+e.unsaved, e.state/2)
		g.sum.unsaved, mostUnsaved = g.sum.unsaved+e.unsaved, max(mostUnsaved, e.unsaved)
		if e.isChanging {
			g.sum.changing++
		}
	}
	free := d.Free - (g.sum.unsaved - mostUnsaved) // largest has the rest
	d.isShort = d.Size > 0 && (free < d.usualRoom(g.sum.largest) || logs > longLogs.Of(d.Size))
	g.disk = d
	p.LargestBytes, p.NeededBytes = g.sum.largest, d.needs(grows, largestSnapshot)
}
