package garbage

import (
	"runtime"
	"runtime/metrics"
)

const (
	// largeBytes is the size from which a buffer is checked.
	largeBytes = 2 << 20
	// entryBytes is what an optional buffer must leave for the result of a committed entry.
	entryBytes = 34 << 20
	// stepBytes is what the runtime may map beyond a buffer: it rounds up, and adds metadata.
	stepBytes = 8 << 20
	// plentyBytes is the unused address space above which the heap may grow without a collection.
	plentyBytes = 256 << 20
	// roomPercent is above limitPercent, so that garbage alone does not reach it.
	roomPercent = 85
)

// turn is held from a check to its allocation. There is one, as there is one heap.
var turn = make(chan struct{}, 1)

// Prepare collects garbage if n more bytes would bring the process near its limit, and reports
// whether there is room for them. It checks nothing below 2 MiB.
//
// The runtime collects garbage after an allocation, not before, and ends the process if the kernel
// refuses memory. It also never unmaps its heap, so under ulimit -d or -v a buffer needs either
// unused address space or one free range of the heap.
func Prepare(n int) bool {
	if n < largeBytes {
		return true
	}
	turn <- struct{}{}
	defer func() { <-turn }()
	return prepare(int64(n))
}

// Grow returns a copy of buf with a capacity of size, after Prepare. If the copy is optional and
// there is no room, it returns nil.
func Grow(buf []byte, size int, isOptional bool) []byte {
	if size >= largeBytes {
		turn <- struct{}{}
		defer func() { <-turn }()
		if !prepare(int64(size)) && isOptional {
			return nil
		}
	}
	return append(make([]byte, 0, size), buf...)
}

// HasRoom reports whether n more bytes keep the process within 85% of its hard limit, if need be
// after a garbage collection. It is for work that allocates piece by piece, and can be given up.
func HasRoom(n int) bool {
	most := FindTightestLimit().Available() / 100 * roomPercent
	if readMemory().used+int64(n) <= most {
		return true
	}
	turn <- struct{}{}
	defer func() { <-turn }()
	runtime.GC()
	return readMemory().used+int64(n) <= most
}

func prepare(n int64) bool {
	if !readMemory().isNear(n) {
		return true
	}
	runtime.GC()
	m := readMemory()
	m.limit = none
	if l := FindTightestLimit(); l.By != "RLIMIT_DATA" && l.By != "RLIMIT_AS" {
		m.limit = l.Available()
	}
	return m.fits(n)
}

// memory describes the process, in bytes.
type memory struct {
	used     int64 // by the runtime, with garbage
	free     int64 // mapped by the runtime, in ranges of unknown length
	unmapped int64 // what ulimit still allows
	soft     int64 // the memory limit of the runtime
	limit    int64 // of the control group or the host; only for fits
}

func readMemory() memory {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/gomemlimit:bytes"},
	}
	metrics.Read(s)
	n := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return memory{used: n(0) - n(1) - n(2), free: n(1) + n(2), unmapped: unmapped(), soft: n(3)}
}

// isNear reports whether garbage must be collected before n bytes are allocated.
func (m memory) isNear(n int64) bool { return m.used+n > m.soft || m.unmapped-n < plentyBytes }

// fits reports whether n bytes leave room for a committed entry. The runtime does not report its
// longest free range, so half of the free heap is taken to be one.
func (m memory) fits(n int64) bool {
	spare := m.unmapped - stepBytes
	return n+entryBytes <= min(m.limit-m.used, m.free+spare) && n <= max(spare, m.free/2)
}

// unlimited is more address space than a process has, and can be added to without overflow.
const unlimited = 1 << 60
