package capacity

// HasRoomToResume reports whether a conversion that has stopped for lack of memory can convert a
// row that adds n bytes. Only the group and the machine of c count.
//
// The machine must be able to grow as by any command. That ceiling is well below the one at which a
// conversion stops, so freed buffers do not resume it.
func (g *Guard) HasRoomToResume(c *Command, n int64) bool {
	a := admission{g, c, g.byGroup[c.Group]}
	if a.r == nil || a.lacks(n, true) != nil {
		return false
	}
	b := a.memoryBound()
	return b == nil || 2*n <= b.Memory.Exempt-c.currentSize() // a standing bound may be lower
}

// HasDiskToConvert reports whether the disks have room for a step of a conversion that adds n
// bytes. Only the group and the machine of c count.
func (g *Guard) HasDiskToConvert(c *Command, n int64) bool {
	a := admission{g, c, g.byGroup[c.Group]}
	if a.r == nil || !a.countsDisks {
		return true
	}
	unreported := max(c.currentSize()-a.r.Size-a.r.Events, 0) // a round has many steps
	return a.lacksDisk(n+unreported, true) == nil
}
