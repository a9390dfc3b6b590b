package link_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/grpc"
	"github.com/tidelock-raft/tidelock/transport/http"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

func TestTroubleWithAnotherTransportAsksForTheFlag(t *testing.T) {
	opens := map[string]func(link.Config, core.Inbox) (*link.Transport, error){
		"tcp": tcp.Open, "grpc": grpc.Open, "http": http.Open,
	}
	for ours, theirs := range map[string]string{"grpc": "tcp", "http": "tcp", "tcp": "grpc"} {
		inbox := recorder{make(chan struct{}, 1), make(chan struct{}, 1)}
		open := func(name string, id core.NodeID) *link.Transport {
			opened, err := opens[name](link.Config{Node: id, Cluster: 7, Listen: "127.0.0.1:0"}, inbox)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = opened.Close() })
			return opened
		}
		a, b := open(ours, 1), open(theirs, 2)
		a.Send(b.Addr(), []core.Message{{Kind: core.MsgTimeoutNow, Group: 1, From: 1, To: 2, Term: 3}})
		select {
		case <-inbox.lost:
		case <-time.After(time.Minute):
		}
		want := "node 2 closed the connection. Does it use --transport " + ours + " too"
		if got := a.Troubles(); len(got) != 1 || !strings.HasPrefix(got[0].Error, want) {
			t.Errorf("%s to %s: got %v, want %q", ours, theirs, got, want)
		}
	}
}
