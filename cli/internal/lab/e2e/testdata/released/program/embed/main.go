// Embeds one replica with a machine in Go, or with a Lua script, in a program of its own.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

func main() {
	id := flag.Uint64("id", 1, "")
	lua := flag.Bool("lua", false, "")
	dir := flag.String("data", "", "")
	peers := flag.String("peers", "", "where nodes 1 to 3 listen for each other")
	apis := flag.String("apis", "", "where they listen for clients")
	flag.Parse()
	addrs, endpoints := strings.Split(*peers, ","), strings.Split(*apis, ",")
	logger := slog.New(slog.NewTextHandler(os.Stderr, nil))

	const cluster core.ClusterID = 4711
	var members core.Membership
	for i := 1; i <= 3; i++ {
		members.Members = append(members.Members, core.Member{
			ID: core.NodeID(i), Role: core.Voter, Addr: core.Addr(addrs[i-1]),
		})
	}
	fs := vfs.OS()
	check(fs.MkdirAll(filepath.Join(*dir, "wal")))
	store, err := wal.Open(fs, filepath.Join(*dir, "wal"), wal.Config{})
	check(err)
	snapshots, err := snapfile.Open(fs, filepath.Join(*dir, "snapshots"))
	check(err)
	n, err := node.New(node.Config{
		Engine:    engine.Config{Node: core.NodeID(*id), Incarnation: node.Incarnation(time.Now())},
		Cluster:   cluster,
		Groups:    []node.Group{{ID: core.DefaultGroup, Members: members}},
		Store:     store,
		Snapshots: snapshots,
		Machine: func(core.GroupID) (core.StateMachine, error) {
			if *lua {
				return scripting.New(scripting.Default(), scripting.Config{})
			}
			return new(Sum), nil
		},
		Log: logger,
	})
	check(err)
	transport, err := tcp.Open(link.Config{
		Node: core.NodeID(*id), Cluster: cluster, Listen: addrs[*id-1], Logger: logger,
	}, n)
	check(err)
	n.Start(transport)
	api, err := native.Serve(native.Config{Listen: endpoints[*id-1],
		APIAddr: func(id core.NodeID) string { return endpoints[id-1] }}, n)
	check(err)

	c, err := client.New(client.Config{Endpoints: endpoints})
	check(err)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	for i := 0; i < 3 && ctx.Err() == nil; i++ {
		command, query := []byte("add"), []byte("sum")
		if *lua {
			command, err = scripting.EncodeCall("incr", "hits", 1)
			check(err)
			query, err = scripting.EncodeCall("get", "hits")
			check(err)
		}
		reply, err := c.Do(ctx, client.Request{Data: command})
		fmt.Printf("write: value=%q index=%d err=%v\n", reply.Value, reply.Index, err)
		reply, err = c.Do(ctx, client.Request{Kind: core.RequestQuery, Data: query})
		value := any(string(reply.Value))
		if *lua {
			value, _ = scripting.DecodeValue(reply.Value)
		}
		fmt.Printf("read: value=%v index=%d err=%v\n", value, reply.Index, err)
	}
	select {
	case <-ctx.Done():
	case <-n.Done():
		log.Print(n.Err())
	}
	c.Close()
	api.Close()
	check(n.Close())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
