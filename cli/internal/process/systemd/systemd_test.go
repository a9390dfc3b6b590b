package systemd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// leaders is node 1. Each of its statuses waits for the id of the leader.
type leaders chan core.NodeID

func (l leaders) Done() <-chan struct{} { return nil }

func (l leaders) Status() core.NodeStatus {
	return core.NodeStatus{
		Node: 1, Groups: []core.GroupStatus{{Group: core.DefaultGroup, Leader: <-l, Term: 7}},
	}
}

func environment(socket, limit, pid string) func(string) string {
	values := map[string]string{"NOTIFY_SOCKET": socket, "WATCHDOG_USEC": limit, "WATCHDOG_PID": pid}
	return func(name string) string { return values[name] }
}

func TestWatchdogIsResetOnlyWhileTheNodeAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, node := make(chan string), make(leaders)
		expect := func(want string) {
			t.Helper()
			var got string
			select {
			case got = <-sent:
			case <-time.After(time.Hour):
			}
			if got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		n := Notifier{period: time.Second, send: func(m string) error { sent <- m; return nil }}
		go n.Run(ctx, node)
		expect("READY=1")
		expect("")
		for leader, want := range []string{
			"is not ready: no leader is known", "leads in term 7", "follows node 2 in term 7",
		} {
			node <- core.NodeID(leader)
			expect("WATCHDOG=1\nSTATUS=node 1 " + want)
		}
		stop()
		expect("STOPPING=1\nSTATUS=stopping")
	})
}

func TestStatusOfANodeWithoutIDNamesNone(t *testing.T) {
	got := describe(core.NodeStatus{Unreached: "it is waiting for its cluster"})
	if want := "the node is not ready: it is waiting for its cluster"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEnvironmentSetsThePeriod(t *testing.T) {
	if n, err := New(environment("", "x", ""), nil); n != nil || err != nil {
		t.Errorf("without a socket: got %v, %v", n, err)
	}
	for _, c := range []struct {
		limit, pid string
		want       time.Duration
	}{
		{"", "", maxPeriod}, {"1000000", "", time.Second / 2}, {"60000000", "", maxPeriod},
		{"1000000", "0", maxPeriod},
	} {
		if n, err := New(environment("s", c.limit, c.pid), nil); err != nil || n.period != c.want {
			t.Errorf("%v: got %v, %v", c, n, err)
		}
	}
	for _, limit := range []string{"0", "-1", "soon", "99999999999999999999"} {
		if _, err := New(environment("s", limit, ""), nil); !errors.Is(err, exit.ErrUsage) {
			t.Errorf("%s: got %v", limit, err)
		}
	}
}

func TestMessagesReachASocketThatAppearsLater(t *testing.T) {
	t.Chdir(t.TempDir())
	var log strings.Builder
	n, err := New(environment("socket", "", ""), slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	n.notify("lost")
	n.notify("lost")
	if strings.Count(log.String(), "cannot be notified") != 1 {
		t.Errorf("want one warning, got %s", &log)
	}
	conn, err := net.ListenPacket("unixgram", "socket")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for tries := 0; n.isFailing; tries++ {
		if tries == 60 {
			t.Fatal("no message was sent")
		}
		n.notify("READY=1")
	}
	buf := make([]byte, 100)
	if size, _, err := conn.ReadFrom(buf); err != nil || string(buf[:size]) != "READY=1" {
		t.Errorf("got %q, %v", buf[:size], err)
	}
}
