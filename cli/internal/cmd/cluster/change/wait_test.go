package change

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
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

// slow is a client of a cluster that needs some time for each status.
type slow struct {
	catchingUp
	delay, timeout time.Duration
}

func (s slow) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	<-time.After(min(s.delay, s.timeout))
	if s.delay > s.timeout {
		return core.NodeStatus{}, client.ErrUnavailable
	}
	return s.catchingUp.Status(ctx, endpoint)
}

func TestTimeoutOfTheEnvironmentDoesNotEndTheWait(t *testing.T) {
	for _, test := range []struct {
		variable, flags string
		delay           time.Duration
		want            exit.Code
	}{
		{"", "", 0, exit.OK},
		{"2s", "", 0, exit.OK},
		{"2s", "", 1500 * time.Millisecond, exit.OK},
		{"2s", "--timeout 1m", 0, exit.OK},
		{"1m", "--timeout 2s", 0, exit.Unavailable},
	} {
		t.Setenv("RAFT_TIMEOUT", test.variable)
		synctest.Test(t, func(t *testing.T) {
			c := catchingUp{clusterForTest(nil), time.Now(), "leader"}
			got := c.Run(t, func(env connect.Env) *cli.Command {
				env.Connect = func(config client.Config) (connect.Client, error) {
					return slow{c, test.delay, config.Timeout}, nil
				}
				return commands(env)
			}, "", strings.Fields("cluster add 4 k:9004 --wait --endpoints h:1 "+test.flags)...)
			saysDone := strings.HasSuffix(got.Err, "node 4 is running, and has caught up\n")
			if got.Code != test.want || saysDone != (test.want == exit.OK) {
				t.Errorf("%+v: got %+v", test, got)
			}
		})
	}
}
