// Package defaults (not meant for users) defines the defaults of a node's configuration that other
// programs also need: clients omit them from the command lines that they print, and load tests
// compute addresses from them.
package defaults

import "time"

// The defaults of a node. The ports are those of node 0: node N adds N to them.
const (
	Cluster   = "tidelock"
	Bind      = "127.0.0.1"
	BasePort  = 9000 // for peers
	APIPort   = 8100 // for clients
	Transport = "tcp"
	Store     = "wal"
	Machine   = "lua"
	Tick      = 10 * time.Millisecond
	Heartbeat = 100 * time.Millisecond
	Election  = 500 * time.Millisecond
	Retain    = time.Hour // of --history

	CheckFiles = 24 * time.Hour

	DiscoveryPort = 9000 // the same for all nodes

	// ReplaceVoteAfter is the default of --replace-after for a vote, whose exchange copies no data.
	ReplaceVoteAfter = 10 * time.Second
	// ReplaceAfter is the default of --replace-after for replicas. It is longer than a reboot.
	ReplaceAfter = 5 * time.Minute
)
