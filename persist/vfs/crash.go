package vfs

import (
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
)

// sectorBytes is the unit that a disk writes atomically.
const sectorBytes = 512

// Cut configures which unsynced changes survive a power cut.
type Cut struct {
	Keep    float64 // probability for each sector of each write, and for each change of a length
	Names   float64 // probability for each create, rename and remove
	Lengths bool    // files keep their length, with zeros for lost bytes
	Garbage bool    // lost sectors may have noise in the written bytes
	// Only, if set, replaces Keep and Names: it reports whether change number n survives. It is
	// called once for each sector, length and name, in an order that depends only on its results.
	Only func(n int) bool
}

// cutter applies a Cut.
type cutter struct {
	Cut
	rng   *rand.Rand
	asked int
}

func (c *cutter) keeps(chance float64) bool {
	if c.Only == nil {
		return c.rng.Float64() < chance
	}
	c.asked++
	return c.Only(c.asked - 1)
}

// Crash simulates a power cut, with a Cut drawn from the seed, and returns the resulting disk.
func (m *Memory) Crash() *Memory {
	m.mu.Lock()
	chances := [...]float64{0, 0.1, 0.5, 0.9, 1, m.rng.Float64()}
	cut := Cut{
		Keep:    chances[m.rng.IntN(len(chances))],
		Names:   chances[m.rng.IntN(len(chances))],
		Lengths: m.rng.IntN(2) == 0,
		Garbage: m.rng.IntN(2) == 0,
	}
	m.mu.Unlock()
	return m.CrashWith(cut)
}

// CrashWith is Crash with a given Cut.
func (m *Memory) CrashWith(cut Cut) *Memory {
	after := m.Kill()
	c := &cutter{Cut: cut, rng: after.rng}
	for _, path := range slices.Sorted(maps.Keys(after.dirs)) {
		d := after.dirs[path]
		d.crash(c)
		for _, name := range slices.Sorted(maps.Keys(d.names)) {
			d.names[name].crash(c)
		}
	}
	return after
}

// Kill ends all processes, but not the host: handles and locks are invalid, and unsynced changes
// are still pending, so that a later Crash can lose them.
func (m *Memory) Kill() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended = true
	return &Memory{rng: m.rng, dirs: m.dirs, locks: map[string]bool{}}
}

// Fork returns a copy of the disk, including unsynced changes. The copy has no open handles and no
// locks, and draws from the seed.
func (m *Memory) Fork(seed uint64) *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	fork := NewMemory(seed)
	fork.ended = m.ended
	copies := map[*node]*node{nil: nil}
	for path, d := range m.dirs {
		fork.dirs[path] = d.fork(copies)
	}
	return fork
}

func (d *directory) fork(copies map[*node]*node) *directory {
	of := func(n *node) *node {
		if _, ok := copies[n]; !ok {
			copies[n] = &node{data: slices.Clone(n.data), durable: slices.Clone(n.durable),
				pending: slices.Clone(n.pending)}
		}
		return copies[n]
	}
	fork := newDirectory()
	for name, n := range d.names {
		fork.names[name] = of(n)
	}
	for name, n := range d.durable {
		fork.durable[name] = of(n)
	}
	for _, c := range d.pending {
		c.node = of(c.node)
		fork.pending = append(fork.pending, c)
	}
	return fork
}

// FailSync simulates a failed sync of a file or a directory on Linux: the unsynced changes are lost
// on the disk, later syncs do not write them, and reads return them until the host restarts or a
// store evicts the file from the page cache. A later SyncDir does make all names durable: a real
// file system refuses every change after it has lost one of a directory.
func (m *Memory) FailSync(path string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if d := m.dirs[filepath.Clean(path)]; d != nil && !m.ended {
		d.pending = nil
		return nil
	}
	_, _, n, err := m.existing("sync", path)
	if err == nil {
		n.pending = nil
	}
	return err
}

// Flip changes bits of one byte durably, without an error, like a failing disk.
func (m *Memory) Flip(path string, off int64, mask byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, _, n, err := m.existing("flip", path)
	if err != nil {
		return err
	}
	for _, image := range [][]byte{n.data, n.durable} {
		if off < int64(len(image)) {
			image[off] ^= mask
		}
	}
	return nil
}

// crash undoes some of the pending changes. If a change is undone, so are later ones of the same
// file, which depend on it.
func (d *directory) crash(cut *cutter) {
	undone := map[string]bool{}
	for _, c := range d.pending {
		if undone[c.from] || undone[c.to] || !cut.keeps(cut.Names) {
			undone[c.from], undone[c.to] = c.from != "", c.to != ""
			continue
		}
		c.do(d.durable)
	}
	d.names, d.pending = maps.Clone(d.durable), nil
}

// crash undoes some of the pending changes, independently for each sector.
func (n *node) crash(cut *cutter) {
	length := int64(len(n.data))
	for _, c := range n.pending {
		if c.data == nil {
			if cut.keeps(cut.Keep) {
				n.durable = c.do(n.durable)
			}
			continue
		}
		for piece := range sectors(c) {
			switch {
			case cut.keeps(cut.Keep):
			case cut.Garbage && cut.rng.IntN(2) == 0:
				piece.data = make([]byte, len(piece.data)) // forks share pending changes
				for i := range piece.data {
					piece.data[i] = byte(cut.rng.Uint32())
				}
			default:
				continue
			}
			n.durable = piece.do(n.durable)
		}
	}
	if cut.Lengths && length > int64(len(n.durable)) {
		n.durable = resized(n.durable, length)
	}
	n.data, n.pending = slices.Clone(n.durable), nil
}

// sectors splits a write at sector boundaries.
func sectors(c contentChange) func(yield func(contentChange) bool) {
	return func(yield func(contentChange) bool) {
		for len(c.data) > 0 {
			size := min(int64(len(c.data)), sectorBytes-c.off%sectorBytes)
			if !yield(contentChange{off: c.off, data: c.data[:size]}) {
				return
			}
			c.off, c.data = c.off+size, c.data[size:]
		}
	}
}
