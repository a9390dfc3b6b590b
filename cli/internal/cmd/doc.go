// Package cmd has a folder for each command of tidelock. A subcommand is a file or a folder in that
// of its group: machine restore is machine/restore.go, and cluster why is cluster/why.
//
// To add a command, write a package here with Options, New and run; kv/put is a short example. Then
// add its New to a list: in client/client.go if it sends requests to a running cluster, in its
// group's New if it is a subcommand, and otherwise in commandWith of cli/cli.go.
//
// These folders do not have the name of their command:
//
//	acceptreplay     accept-replay
//	call             call, query
//	cluster/change   cluster add, promote, demote, remove, address
//	cluster/moves    cluster rebalance, drain
//	cluster/recover  recover, cluster recover
//	contexts         context
//	create           new
//	importer         import
//	kv               put, get, del, keys, txn, lock
//	links            the programs raft-node and raft-client
//	migratestore     migrate-store
//	up               up, down
//	users            user, token, role, access
package cmd
