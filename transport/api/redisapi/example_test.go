package redisapi

import (
	"context"
	"fmt"
	"io"
	"net"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
)

func Example() {
	machine, _ := scripting.New(scripting.NewestRedis(), scripting.Config{Language: 7})
	defer machine.Close()
	listener, _ := net.Listen("tcp", "127.0.0.1:0")
	server := New(Config{}, Node{})
	defer server.Drain(context.Background())
	go server.Serve(listener, apitest.NewNode(machine))

	link, _ := net.Dial("tcp", listener.Addr().String())
	defer link.Close()
	fmt.Fprintln(link, "TTL nothing\nQUIT")
	replies, _ := io.ReadAll(link)
	fmt.Printf("%q\n", replies)
	// Output: ":-2\r\n+OK\r\n"
}
