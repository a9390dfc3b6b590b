// Visits is a web server that counts its visitors. The count is replicated: each of three processes
// runs a node of the cluster itself, and no other program is needed.
//
//	go run ./examples/visits -id 1 &
//	go run ./examples/visits -id 2 &
//	go run ./examples/visits -id 3 &
//	curl 127.0.0.1:8001
//
// It also has init, restore and the other commands of tidelock, as in visits cluster status.
// docs/plugins/embedding.md runs it on several hosts.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

type visits struct{ Count int }

func init() {
	gomachine.Register(gomachine.Spec{
		Name:  "visits",
		State: visits{},
		Commands: map[string]any{
			"visit counts a visitor.": func(v *visits) int { v.Count++; return v.Count },
		},
		Queries: map[string]any{"count": func(v *visits) int { return v.Count }},
	})
}

func main() {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		if os.Args[1] == "init" { // short for node init
			os.Args = slices.Insert(os.Args, 1, "node")
		}
		cli.Main() // exits
	}
	id := flag.Uint64("id", 0, "this process: 1, 2 or 3; default 1, or found by $RAFT_DISCOVER")
	flag.Parse()
	if err := serve(config(core.NodeID(*id))); err != nil {
		log.Fatal(err)
	}
}

// serve runs the node and the web server, until a signal arrives or one of them fails.
func serve(c server.Config) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := server.Start(ctx, c)
	if err != nil {
		return err
	}
	address := net.JoinHostPort(cmp.Or(c.Bind, "127.0.0.1"), fmt.Sprint(8000+max(int(c.ID), 1)))
	failed := make(chan error, 1)
	go func() { failed <- http.ListenAndServe(address, counter(node)) }() // ends with the process
	select {
	case err = <-failed:
	case <-node.Done():
	}
	return cmp.Or(node.Close(), err)
}

// config returns the configuration of a node. It reads the variables that the commands of tidelock
// read, so that both agree. Without discovery, the node is one of three on this host.
func config(id core.NodeID) server.Config {
	c := server.Config{
		ID: id, Machine: server.Plugin{Name: "visits"}, Log: slog.Default(),
		Bind: os.Getenv("RAFT_BIND"), Dir: os.Getenv("RAFT_DATA"),
		PeerTLS: secure.Peers{Files: files("RAFT_TRANSPORT_TLS_")},
		APITLS:  secure.API{Files: files("RAFT_API_TLS_")},
	}
	if names := os.Getenv("RAFT_DISCOVER"); names != "" {
		c.Discovery.Names = strings.Split(names, ",")
		return c
	}
	c.ID = max(id, 1)
	for peer := core.NodeID(1); peer <= 3; peer++ {
		if peer != c.ID {
			c.Peers = append(c.Peers, server.Peer{ID: peer})
		}
	}
	return c
}

// files returns the files for TLS that the variables with a prefix name.
func files(prefix string) secure.Files {
	return secure.Files{
		Cert: os.Getenv(prefix + "CERT"), Key: os.Getenv(prefix + "KEY"), CA: os.Getenv(prefix + "CA"),
	}
}

// counter counts each request with a command.
func counter(node *server.Node) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		count, err := node.Call(r.Context(), "visit")
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, "You are visitor %d.\n", count)
	}
}
