//go:build unix

package language

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

var (
	auditOnly = flag.String("entries", "", "BenchmarkPrices: measure only entries that match")
	auditFrom = flag.Uint("language", 0, "BenchmarkPrices: the oldest language to measure")
)

const (
	auditTime  = 8 * time.Millisecond // of one run, at least
	auditRuns  = 3                    // of which the fastest counts
	auditBytes = 64 << 10             // added to the counted bytes: the smallest limit of a script
	auditLimit = 20                   // the time of a step, in steps of the empty loop
)

// finding is the result of the audit for one entry in one version of the language.
type finding struct {
	nsPerStep   float64
	realPerByte float64
}

// BenchmarkPrices is the price audit, `make prices`. It prints the processor time of a step and the
// real bytes of a counted byte for each entry of testdata/prices.txt, the slowest first. It fails
// for a function without an entry, and for an entry above auditLimit in the newest version.
func BenchmarkPrices(b *testing.B) {
	wantEveryFunctionPriced(b)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // idle processors would add work of the collector
	// Allow 32 MiB of garbage, as a node does at least, whatever GOGC and GOMEMLIMIT say. The tuner of
	// package garbage would turn the collector on while memory measures.
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	ballast := make([]byte, 32<<20)
	defer runtime.KeepAlive(ballast)
	only := regexp.MustCompile(*auditOnly)
	for _, version := range audited {
		if uint(version) < *auditFrom {
			continue
		}
		findings := map[string]finding{}
		var names []string
		entries := append(readPriced(b), emptiedEntries(b)...)
		for i, p := range entries {
			if i == 0 || only.MatchString(p.name) && p.runsIn(version) {
				findings[p.name], names = newTrial(b, p, version).audit(), append(names, p.name)
			}
		}
		empty := min(findings[entries[0].name].nsPerStep, // again, because the load changes
			newTrial(b, entries[0], version).audit().nsPerStep)
		slices.SortFunc(names, func(a, b string) int {
			return cmp.Compare(findings[b].nsPerStep, findings[a].nsPerStep)
		})
		fmt.Printf("\nlanguage %d\n%10s %10s %10s\n", version, "ns/step", "x empty", "real/byte")
		for _, name := range names {
			f := findings[name]
			fmt.Printf("%10.1f %10.1f %10.1f  %s\n", f.nsPerStep, f.nsPerStep/empty, f.realPerByte, name)
			if version == audited[len(audited)-1] && f.nsPerStep > auditLimit*empty {
				b.Errorf("%s: a step takes %.0f times one of the empty loop", name, f.nsPerStep/empty)
			}
		}
	}
}

func (t *trial) audit() finding {
	n := 1
	for took, _ := t.timed(n); took < auditTime && !t.loop.IsNil(); took, _ = t.timed(n) {
		n = n * int(min(16, 1+auditTime/max(1, took)))
	}
	f := finding{nsPerStep: math.Inf(1), realPerByte: t.memory(n)}
	for range auditRuns {
		took, used := t.timed(n)
		f.nsPerStep = min(f.nsPerStep, float64(took)/float64(used.Steps))
	}
	return f
}

// timed returns the processor time of n runs, with that of undoing their writes.
func (t *trial) timed(n int) (took time.Duration, used lua.Limits) {
	onNewStack(func() {
		began := t.processorTime()
		used = t.run(n, lua.Value{})
		t.undo()
		took = t.processorTime() - began
	})
	return took, used
}

// memory returns the bytes of heap and stack that n runs keep, divided by those counted. Both
// include the places of the list that keeps the results.
func (t *trial) memory(n int) float64 {
	if !t.loop.IsNil() {
		t.prepare() // without the free memory of earlier runs
	}
	kept := lua.FromTable(lua.List(slices.Repeat([]lua.Value{lua.Bool(true)}, n+1)))
	var before, deepest, after runtime.MemStats
	var used lua.Limits
	runtime.GC()
	runtime.ReadMemStats(&before)
	percent := debug.SetGCPercent(-1) // it would shrink the stack
	onNewStack(func() {
		used = t.run(n, kept)
		runtime.ReadMemStats(&deepest)
	})
	debug.SetGCPercent(percent)
	runtime.GC()
	runtime.ReadMemStats(&after)
	runtime.KeepAlive(kept)
	t.undo()
	grown := int64(after.HeapAlloc-before.HeapAlloc) + int64(deepest.StackInuse-before.StackInuse)
	places := 16 * int64(n)
	return float64(max(0, grown)+places) / float64(used.Bytes+places+auditBytes)
}

// onNewStack calls f in a goroutine whose stack has not grown yet, and waits for it.
func onNewStack(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
}

func (t *trial) processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.tb.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
