package change

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connecttest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// catchingUp is a cluster whose node 4 starts after 7 s, gets 10 entries a second, and then votes.
type catchingUp struct {
	*connecttest.Cluster
	begun time.Time
	role  string // of the node that answers
}

func (c catchingUp) Status(context.Context, string) (core.NodeStatus, error) {
	m := core.MemberStatus{ID: 4, Role: "joining"}
	if running := time.Since(c.begun) - 7*time.Second; running >= 0 {
		m.Alive, m.Match = true, core.Index(running/(time.Second/10))
	}
	if m.Match >= 60 {
		m.Role = "voter"
	}
	return core.NodeStatus{Node: 1, Groups: []core.GroupStatus{{
		Group: 1, Role: c.role, Leader: 1, CommitIndex: 60, Members: []core.MemberStatus{m},
	}}}, nil
}

func TestWaitEndsWhenTheNodeVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := catchingUp{new(connecttest.Cluster), time.Now(), "leader"}
		o := connect.Options{Timeout: time.Second, Endpoints: []connect.Endpoint{{Address: "h:1"}}}
		o.Err, o.Connect = &log, func(client.Config) (connect.Client, error) { return c, nil }
		err := awaitMember(t.Context(), o, 4, 50)
		want := "node 4 does not answer yet\n" +
			"node 4 is catching up: 30 of 60 entries (50%), 10 entries/s, 3s left\n"
		if took := time.Since(c.begun); err != nil || log.String() != want || took != 13*time.Second {
			t.Errorf("got %v and %q after %v, want %q after 13s", err, &log, took, want)
		}
		if err := awaitMember(t.Context(), o, 5, 50); err == nil {
			t.Error("waited for a node that is no member")
		}
	})
}

func TestWaitThroughAFollowerEndsAtItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := catchingUp{new(connecttest.Cluster), time.Now(), "follower"}
		o := connect.Options{Timeout: time.Second, Endpoints: []connect.Endpoint{{Address: "h:1"}}}
		o.Err = new(strings.Builder)
		o.Connect = func(client.Config) (connect.Client, error) { return c, nil }
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		err := awaitMember(ctx, o, 4, 50)
		if took := time.Since(c.begun); !errors.Is(err, context.DeadlineExceeded) ||
			took != 3*time.Second {
			t.Errorf("got %v after %v, want a timeout after 3s", err, took)
		}
		if err := awaitMember(t.Context(), o, 4, 50); err != nil {
			t.Error(err)
		}
	})
}
