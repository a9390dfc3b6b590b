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
package server
