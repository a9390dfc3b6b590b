package kv

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
)

func TestDel(t *testing.T) {
	cluster := &connecttest.Cluster{Value: true}
	got := cluster.Run(t, NewDel, "", "del", "x")
	if want := (connecttest.Outcome{Out: "true leader=1 index=1\n"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if len(cluster.Calls) != 1 || cluster.Calls[0] != `del ["x"]` {
		t.Errorf("got calls %q", cluster.Calls)
	}
}
