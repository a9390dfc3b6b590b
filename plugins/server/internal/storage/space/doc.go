// Package space connects the guard of memory and disk, package capacity, to a node. It measures,
// locks and logs, and decides nothing about commands or replicas.
//
// It also keeps the files that let a node work on a full disk. The ballast is a file of four times
// capacity.Disk.Unit that is removed when a write finds the disk full. The ballast and the retained
// log count as free space.
//
// Read next: keeper.go runs the rounds, measure.go makes their input from disk.go and gauge.go, and
// snapshots.go keeps a snapshot from filling the disk.
package space
