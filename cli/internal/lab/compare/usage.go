package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"syscall"
)

// counterNames name the elements of counters.
var counterNames = [...]string{
	"µs of processor time", "allocations", "allocated bytes", "read and write calls",
	"context switches", "page faults",
}

// counters are the resources that a process has used.
type counters [len(counterNames)]float64

func readCounters() counters {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // the arguments are valid
	var ignored, reads, writes float64
	text, _ := os.ReadFile("/proc/self/io") // without it, the calls are zero
	_, _ = fmt.Sscanf(string(text), "rchar: %g\nwchar: %g\nsyscr: %g\nsyscw: %g", &ignored, &ignored,
		&reads, &writes)
	return counters{
		float64(r.Utime.Nano()+r.Stime.Nano()) / 1e3, float64(memory.Mallocs),
		float64(memory.TotalAlloc), reads + writes, float64(r.Nvcsw + r.Nivcsw), float64(r.Minflt),
	}
}

// usage is what a process has used during a measurement.
type usage struct {
	Counters counters
	Profile  []byte // of the processor time, in the format of pprof
}

// profiler measures the usage of this process.
type profiler struct {
	running bool
	before  counters
	samples bytes.Buffer
}

// toggle begins a measurement, or ends it and writes the usage to a file.
func (p *profiler) toggle(path string) error {
	if p.running = !p.running; p.running {
		p.before = readCounters()
		return pprof.StartCPUProfile(&p.samples)
	}
	u := usage{Counters: readCounters()}
	pprof.StopCPUProfile()
	u.Profile = p.samples.Bytes()
	for i := range u.Counters {
		u.Counters[i] -= p.before[i]
	}
	text, err := json.Marshal(u)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}

func readUsage(path string) (u usage, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &u)
	}
	return u, err
}
