package garbage

import (
	"io/fs"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync/atomic"
)

// none means that there is no limit, or that it is unknown.
const none = math.MaxInt64

// Machine is Limit.By where nothing but the host's memory limits the process.
const Machine = "/proc/meminfo"

// Given is Limit.By for the limit of SetLimit.
const Given = "--memory-limit"

// given is the limit of SetLimit; zero: none. There is one, as there is one heap.
var given atomic.Int64

// SetLimit replaces the limit that the process finds by itself, where that is wrong. What other
// processes use then does not count either. Zero undoes it. Call it before Tend.
func SetLimit(bytes int64) { given.Store(max(bytes, 0)) }

// Limit is the memory that a process may use.
type Limit struct {
	Bytes int64  // math.MaxInt64: unknown
	By    string // its source: a system file, RLIMIT_AS, RLIMIT_DATA, GOMEMLIMIT, Given
}

// FindLimit returns the least of these limits: those of the process's control groups up to the
// root, RLIMIT_AS, RLIMIT_DATA, GOMEMLIMIT, and the memory of the host. Limits that are not found
// under /proc are left out. A small RLIMIT_AS or RLIMIT_DATA is lowered by room for a large result.
func FindLimit() Limit {
	least := Limit{Bytes: none}
	if os.Getenv("GOMEMLIMIT") != "" { // otherwise the limit may be one that Tend has set
		least = Limit{debug.SetMemoryLimit(-1), "GOMEMLIMIT"}
	}
	return thisSystem().least(least).lessResult()
}

// FindHardLimit is FindLimit without GOMEMLIMIT: a process that exceeds this limit ends.
func FindHardLimit() Limit { return thisSystem().least(Limit{Bytes: none}).lessResult() }

// resultBytes is the address space for the largest result of a call and its reply.
const resultBytes = 76 << 20

// lessResult lowers a small limit of ulimit, by at most a quarter, so that resultBytes remain above
// the memory limit of the runtime. The runtime never unmaps its heap, and the gaps that garbage
// leaves there are too short for a large result.
func (l Limit) lessResult() Limit {
	if strings.HasPrefix(l.By, "RLIMIT_") {
		l.Bytes = min(l.Bytes, max((l.Bytes-resultBytes)/limitPercent*100, l.Bytes-l.Bytes/4))
	}
	return l
}

func thisSystem() system {
	mapped := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(mapped)
	return system{os.DirFS("/"), int64(mapped[0].Value.Uint64()), given.Load()}
}

// system reads limits from the kernel's files.
type system struct {
	fs.FS
	mapped int64 // bytes that the Go runtime has mapped
	given  int64 // by SetLimit
}

// limits returns all hard limits. Those of zero bytes are unknown.
func (s system) limits() []Limit {
	if s.given > 0 {
		return []Limit{{s.given, Given}}
	}
	limits := append(s.resources(), s.controlGroups()...)
	return append(limits, Limit{s.field("proc/meminfo", "MemTotal:") << 10, Machine})
}

func (s system) least(least Limit) Limit {
	for _, l := range s.limits() {
		if l.Bytes > 0 && l.Bytes < least.Bytes {
			least = l
		}
	}
	return least
}

// resources returns the limits that ulimit sets, less the address space that the process uses
// outside the Go runtime.
func (s system) resources() (limits []Limit) {
	for _, r := range []struct{ limit, used, name string }{
		{"Max address space", "VmSize:", "RLIMIT_AS"}, {"Max data size", "VmData:", "RLIMIT_DATA"},
	} {
		if bytes := s.field("proc/self/limits", r.limit); bytes > 0 {
			others := s.field("proc/self/status", r.used)<<10 - s.mapped
			limits = append(limits, Limit{max(bytes-max(others, 0), 1), r.name})
		}
	}
	return limits
}

// field returns the number after a name at the beginning of a line, or 0.
func (s system) field(file, name string) int64 {
	for line := range strings.Lines(s.read(file)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			return number(rest)
		}
	}
	return 0
}

// number returns the first word of a text as a number, or 0 if it is not one, such as unlimited or
// max.
func number(text string) int64 {
	words := strings.Fields(text)
	if len(words) == 0 {
		return 0
	}
	n, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (s system) read(file string) string {
	content, err := fs.ReadFile(s, strings.TrimPrefix(file, "/"))
	if err != nil { // another system, or one that does not report it
		return ""
	}
	return string(content)
}
