// Package server runs a node of a cluster in any Go program. It opens the store, the machine and
// the transports by name, connects them with core/node, and serves clients.
//
//	import (
//		_ "github.com/tidelock-raft/tidelock/plugins/standard"
//		"github.com/tidelock-raft/tidelock/plugins/server"
//	)
//
//	func main() {
//		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
//		defer stop()
//		if err := server.Run(ctx, server.Config{ID: 1}); err != nil {
//			log.Fatal(err)
//		}
//	}
//
// Start returns the running Node instead, for programs that send it requests. Other programs
// connect with transport/client or tidelock, whose other commands work on its data directory.
//
// The package changes no process-wide settings. A program that mostly runs a node also calls
// core/garbage.Tend, as tidelock node does.
//
// # Inside a node
//
// The state of a node belongs to its parts, the packages in the six folders of internal. A folder
// imports only those of the levels below it:
//
//	groups   machines, replicas, placement, reconcile, dispatch, seeds, commands
//	  v
//	members  discovery, peers, roster, cluster
//	serving  guard, issuer, relay, requests
//	web      routes, webhook, outbox
//	  v
//	storage  records, scrub, purge, capacity, space
//	base     small helpers
//
// Each part takes its own small Config, which this package fills in. A call upward or sideways is
// a function in that Config. A request passes the layers that service.go lists. With --discover,
// the part discovery gives the node its id and peers.
//
// The machines of a node share log files, syncs, connections and limits. Each looks like a separate
// cluster (core.Host.OnMachine), so APIs, sessions, streams and backups need no code for several.
//
// # Where to add
//
//   - State of a node is a field in the part that owns it.
//   - A kind of request is a core.RequestKind with a row in core/kinds.go. Handle it in
//     core/engine/requests.go or, like log, backup and directory requests, in this package. If
//     clients send it, add a wire.Op in transport/api/wire and a rule in guard.
//   - A replicated feature is a constant such as LevelDirectory in core/level.go. The leader checks
//     it in Replica.Admit or guard.Admit.
//   - The routes of an API are registered in transport/api/rules.go.
package server
