// Package wal (not meant for users) is the default core.Store: one write-ahead log for all groups
// of a node.
//
// A Write becomes one frame, appended with one write and made durable with one fdatasync, whatever
// the number of groups and entries in it. Frames fill segments, files of a fixed length that are
// written with zeros before their first use (zeros.go), so that fdatasync has no metadata to write.
// An index in memory has the position of each entry. Entries are read from the files and checked at
// each read.
//
//   - format.go draws the files byte by byte.
//   - recover.go distinguishes an unfinished write from damage; damage.go reads past damage,
//     with rebuild.go and loss.go; salvage.go reads what is intact of a log that cannot be opened.
//   - write.go writes, read.go reads; pages.go keeps the cached pages that a write changes small.
//   - maintain.go makes new segments and removes old ones; clean.go moves live entries out of an
//     old segment so that it can be removed; tidy.go does so for a log without load.
//   - check.go finds damage while the log is open, and repair.go removes the damaged segments.
//   - erase.go removes the files that still have removed entries.
//
// Asynchronous writes past the cache (O_DIRECT with RWF_DSYNC, or io_uring) would take a third less
// processor time than fdatasync, but under load the goroutine that the poller wakes waits for a
// processor: p99 was 1.3 to 1.7 times as long from 256 clients on.
//
// The package does not store the bodies of snapshots: see persist/snapfile.
package wal
