// Package cmd has a folder for each command of tidelock. A subcommand is a file or a folder in that
// of its group: machine restore is machine/restore.go, and cluster why is cluster/why.
//
// To add a command, write a package here with Options, New and run; kv/put is a short example. Then
// add its New to one of these lists, and run go generate ./cli to update its list of commands:
//
//   - a subcommand: the New of its group
//   - a command that calls a running cluster: client/client.go, under a heading that cli/cli.go
//     also shows at the top level
//   - any other: commandWith in cli/cli.go
//
// RAFT_PLAN stops a new command unless it has connect.PlanFlag, or program/plan.go lists it.
//
// A flag refuses a token unless it is declared by args.Data.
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
//
// Each folder of cli/internal imports only those that follow it here:
//
//	lab        tests of whole clusters under faults, and measurements
//	cmd        the commands
//	process    local clusters, their supervision, systemd, the queue of log lines
//	recovery   the readers of backups, archived logs and stopped nodes
//	connect    the flags and requests of client commands
//	config     the configuration file; the flags of plugins and TLS
//	input      the words, rows and scripts that a user supplies
//	program    streams, parsing, help, errors and exit codes
package cmd
