//go:build !quick

package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// This sends an encoded command to a cluster of one node, and reads the status of that node.
func Example() {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	node, err := server.Start(ctx, server.Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	c, err := client.New(client.Config{Endpoints: []string{node.Addr()}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	put, _ := scripting.EncodeCall("put", "greeting", "hello")
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestCommand, Data: put})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(scripting.DecodeValue(reply.Value))
	status, err := c.Status(ctx, reply.Endpoint)
	fmt.Println("node", status.Node, err)
	// Output:
	// OK <nil>
	// node 1 <nil>
}
