// Package cmd has the commands of tidelock. A large command has a folder, such as cluster/why. The
// small commands of one group share a package, and so a test program, which takes longer to link
// than to run. Each has its own files there: machine restore is machine/restore.go.
//
// To add a command, write a file with its options, its constructor and the function that runs it;
// kv/put.go is a short example. Then add the constructor to one of these lists, and run
// go generate ./cli to update its list of commands:
//
//   - a subcommand: the New of its group
//   - a command that calls a running cluster: client/client.go, under a heading that cli/cli.go
//     also shows at the top level
//   - any other: commandWith in cli/cli.go
//
// RAFT_PLAN stops a new command unless it has connect.PlanFlag, or program/plan.go lists it.
//
// A flag refuses a token unless it is declared by args.Data, and so do the arguments of a command
// without args.DataArguments.
//
// These folders do not have the name of their command:
//
//	about            version, completion, man
//	call             call, query, batch, watch, export
//	cluster/change   cluster add, promote, demote, remove, address, rebalance, drain, transfer,
//	                 resync, admit, upgrade
//	cluster/inspect  status, cluster status, cluster health, cluster members
//	cluster/recover  recover, cluster recover
//	create           new
//	credentials      user, token, role, access, context, certs
//	importer         import
//	kv               put, get, del, keys, txn, lock
//	links            the programs raft-node and raft-client
//	pending          timers, calls, timezones
//	repair           diag, ready, wal, rejoin, accept-replay
//	try              check, test, run, profile
//	up               up, down, fixture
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
