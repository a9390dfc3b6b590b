package testcluster

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// This file reads what Linux reports in /proc. A process that has ended counts as zero.

// Tick is the unit of processor time in /proc, on every architecture.
const Tick = 10 * time.Millisecond

// Stat is the state of a process.
type Stat struct {
	State  string // such as R for running and T for stopped; empty if the process has ended
	Parent int
	Time   time.Duration // of the processor, in user mode and in the kernel
}

// StatOf returns the state of a process.
func StatOf(pid int) Stat {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return parseStat(string(text))
}

func parseStat(text string) Stat {
	fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:]) // the name may be any text
	if len(fields) < 13 {
		return Stat{}
	}
	number := func(i int) int {
		n, _ := strconv.Atoi(fields[i]) // the kernel writes numbers
		return n
	}
	return Stat{fields[0], number(1), time.Duration(number(11)+number(12)) * Tick}
}

// ProcessorTime returns the processor time that processes have used so far.
func ProcessorTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		sum += StatOf(pid).Time
	}
	return sum
}

// Resident returns the bytes of memory that processes have now.
func Resident(pids ...int) int64 { return memory("VmRSS", pids) }

// PeakResident returns the sum of the most bytes that each of the processes has had.
func PeakResident(pids ...int) int64 { return memory("VmHWM", pids) }

func memory(field string, pids []int) (sum int64) {
	for _, pid := range pids {
		sum += bytesIn(fmt.Sprintf("/proc/%d/status", pid), field)
	}
	return sum
}

// bytesIn returns the value of the line "field: N kB" of a file, or zero.
func bytesIn(path, field string) int64 {
	text, _ := os.ReadFile(path)
	_, rest, _ := strings.Cut(string(text), "\n"+field+":")
	var kib int64
	_, _ = fmt.Sscan(rest, &kib)
	return kib << 10
}
