package moment

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
)

// ErrMemory is returned by Open, Save and Replay.Play if the process lacks the memory for a
// state. No other span would help.
var ErrMemory = errors.New("moment: the process lacks memory")

const (
	// usePeriod and limitPeriod are the least times between two readings of the memory in use, and
	// of the limit, which takes several files.
	usePeriod, limitPeriod = time.Millisecond, 250 * time.Millisecond

	// The reserve is for what the runtime does not count, and what is allocated between two readings.
	// It is 1/reserveShare of the limit, at most maxReserve.
	reserveShare, maxReserve = 20, 64 << 20

	// sizePerMemory is the most that Report.Size exceeds the memory by, as for small ordered rows.
	sizePerMemory = 2
	// entryGrowth is the most that an entry is taken to add: the default allocation of a call.
	entryGrowth = 64 << 20
)

// Report is what a running replica says of its newest state. The zero value says nothing.
type Report struct {
	Index core.Index
	Time  int64 // of Index
	Size  int64 // core.GroupStatus.Size
}

// leastAt returns the memory that the state at a moment takes at least. That may be far less than
// now, as before a mistaken import.
func (r Report) leastAt(m Moment) int64 {
	least := r.Size / sizePerMemory
	switch {
	case m.Before != 0 && m.Before <= r.Index:
		later := min(r.Index-m.Before+1, core.Index(least/entryGrowth+1))
		return max(least-int64(later)*entryGrowth, 0)
	case m.Before == 0 && (r.Time == 0 || m.At.UnixNano() < r.Time):
		return 0
	}
	return least
}

// checkNeed refuses a span before it is loaded if its snapshot, or the state at the moment, cannot
// fit. If only the present state may not, it warns once; the replay then shows what is so.
func (r *replay) checkNeed(s *Span) error {
	err := r.checkCopies(max(s.Meta.Snapshot.Size, s.Report.leastAt(r.moment)))
	limit := r.memory.limit
	if err == nil && !r.hasWarned && s.Report.Size > limit.usable()/r.copies() {
		r.hasWarned = true
		r.warn("the replay may need about %s of memory, by the present size of the machine, and "+
			"this process may use %v", size(s.Report.Size*r.copies()), limit)
	}
	return err
}

// checkCopies returns ErrMemory unless Options.Copies states of this many bytes fit.
func (r *replay) checkCopies(bytes int64) error {
	limit, n := r.memory.limit, r.copies()
	switch {
	case bytes <= limit.usable()/n:
		return nil
	case n > 1:
		return limit.refusal("%d copies of the machine need at least %s of memory", n, size(n*bytes))
	}
	return limit.refusal("the replay needs at least %s of memory", size(bytes))
}

func (r *replay) copies() int64 { return int64(max(r.options.Copies, 1)) }

// size formats an amount of memory. What other processes leave may be negative.
func size(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }

// limit is the memory that the process may use.
type limit struct {
	bytes int64
	by    string
}

// findLimit returns what other processes leave to this one, or GOMEMLIMIT if that is less.
// GOMEMLIMIT always replaces the free memory of the host, which leaves out swap and some caches.
func findLimit() limit {
	hard := garbage.FindTightestLimit()
	l := limit{hard.Available(), hard.By}
	if hard.By == garbage.Machine {
		l.by = "the free memory of the host"
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		if soft := debug.SetMemoryLimit(-1); soft < l.bytes || hard.By == garbage.Machine {
			return limit{soft, "GOMEMLIMIT"}
		}
	}
	return l
}

// findHardLimit is findLimit without the limits that a process can exceed, by swapping or by
// collecting garbage more often. A restore must not be refused if it can succeed at all.
func findHardLimit() limit {
	hard := garbage.FindTightestLimit()
	if hard.By == garbage.Machine {
		return limit{math.MaxInt64, "no limit"}
	}
	return limit{hard.Available(), hard.By}
}

// String returns the limit and its source.
func (l limit) String() string { return fmt.Sprintf("%s (%s)", size(l.bytes), l.by) }

func (l limit) reserve() int64 { return min(l.bytes/reserveShare, maxReserve) }

// usable returns the memory that may be live. It leaves the reserve, and as much for garbage.
func (l limit) usable() int64 { return l.bytes - 2*l.reserve() }

// refusal returns an ErrMemory that begins with what is needed.
func (l limit) refusal(format string, args ...any) error {
	return exit.Mark(fmt.Errorf("%s, but this process may use %v, of which %s must stay free; "+
		"raise that limit, or run the command on a host with more memory",
		fmt.Sprintf(format, args...), l, size(2*l.reserve())), ErrMemory)
}

// gauge compares the memory of the process with its limit. One goroutine uses it at a time.
type gauge struct {
	find    func() limit
	limit   limit
	found   time.Time // when limit was read
	checked time.Time // when the memory in use was
	err     error
}

func newGauge(find func() limit) *gauge {
	return &gauge{find: find, limit: find(), found: time.Now()}
}

// check collects garbage if the process has reached the reserve, and fails if too little was freed.
func (g *gauge) check() error {
	if g.err != nil || time.Since(g.checked) < usePeriod {
		return g.err
	}
	if g.checked = time.Now(); g.checked.Sub(g.found) >= limitPeriod {
		g.limit, g.found = g.find(), g.checked
	}
	if memoryInUse() <= g.limit.bytes-g.limit.reserve() {
		return nil
	}
	debug.FreeOSMemory()
	if used := memoryInUse(); used > g.limit.usable() {
		g.err = g.limit.refusal("the replay needs more than %s of memory", size(used))
	}
	return g.err
}

// Write implements io.Writer. It is check for a snapshot that is being loaded.
func (g *gauge) Write(p []byte) (int, error) { return len(p), g.check() }

// memoryInUse returns the memory that the runtime has not given back to the system.
func memoryInUse() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}
