// Package change has the commands that change a cluster: add, promote, demote, remove, address,
// rebalance, drain, transfer, resync, admit and upgrade.
package change
