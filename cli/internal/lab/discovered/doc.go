// Package discovered runs whole nodes that find each other by discovery, in the virtual time and on
// the network of package whole. That package knows a node by a fixed id. Here a host has an address
// and a volume, both of which may change, and the nodes get their ids themselves.
//
// A seed forms a cluster, and then draws a few episodes, while clients write. The rules in check.go
// hold at all times. After each episode the cluster must come to rest by itself: see rest.go. A
// seed repeats its draws, but not the order of goroutines.
//
// Read next: run.go, host.go, episodes.go, and docs/contribute/testing.md.
package discovered
