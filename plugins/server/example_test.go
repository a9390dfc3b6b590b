package server_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

// Example runs a cluster of one node in this program, and writes and reads a key.
func Example() {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	node, err := server.Start(ctx, server.Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0", // any free ports
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	fmt.Println(node.Call(ctx, "put", "greeting", "hello"))
	fmt.Println(node.Query(ctx, "get", "greeting"))
	// Output:
	// OK <nil>
	// hello <nil>
}

// ExampleStart runs one of three nodes, with the default addresses and data directory.
func ExampleStart() {
	ctx := context.Background()
	node, err := server.Start(ctx, server.Config{ID: 1, Peers: []server.Peer{{ID: 2}, {ID: 3}}})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	fmt.Println(node.Call(ctx, "incr", "visits"))
}

// Example_onLeader runs a job on the node that leads, for as long as it does.
func Example_onLeader() {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	working := make(chan struct{})
	export := func(ctx context.Context, term core.Term) {
		fmt.Println("leading default in term", term)
		close(working) // a single node has only one term
		<-ctx.Done()
		fmt.Println("no longer leading")
	}
	config := server.Config{ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0"}
	config.OnLeader = func(ctx context.Context, machine string, term core.Term) {
		if machine == core.DefaultMachine {
			export(ctx, term) // returns when ctx ends
		}
	}
	node, err := server.Start(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	<-working
	fmt.Println("closed:", node.Close())
	// Output:
	// leading default in term 1
	// no longer leading
	// closed: <nil>
}
