// Package faults has the parts of a seed that disturb a cluster of package whole: faults of
// processes, links, clocks and disks, and the commands of an operator.
//
// Read next: whole.Strike, and processes.go.
package faults

import "github.com/tidelock-raft/tidelock/cli/internal/lab/whole"

// Parts returns new faults and commands.
func Parts() []whole.Part {
	return append([]whole.Part{
		crashes(), hangs(), cuts(), delays(), clocks(), gateway(), brokenBackups(),
		lostDisks(), fullDisks(), fullDiskKills(), damagedFiles(), olderCopies(),
		restarts(), replacements(), transportSwaps(), storeSwaps(),
	}, append(episodes(), commands()...)...)
}

// How many of n members a fault strikes.
func one(int) int        { return 1 }
func two(int) int        { return 2 }
func minority(n int) int { return n / 2 }
func majority(n int) int { return n/2 + 1 }
func everyone(n int) int { return n }
