// Package repair has the commands that examine or repair nodes: diag, ready, wal, rejoin and
// accept-replay.
package repair
