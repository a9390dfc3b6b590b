package cli_test

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
)

// ask runs a client command on the network of the system.
func ask(t *testing.T, format string, args ...any) (exit.Code, string) {
	t.Helper()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	env := connect.SystemEnv(s)
	root := &cli.Command{Name: "prog", Subcommands: []*cli.Command{cluster.New(env),
		inspect.NewNodeStatus(env)}}
	code := program.Run(t.Context(), s, root, strings.Fields("prog "+fmt.Sprintf(format, args...)))
	return code, out.String()
}

// balance returns an address that passes its first connection to one address, and all later ones to
// another.
func balance(t *testing.T, first, later string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); running.Wait() })
	pass := func(to, from net.Conn) { _, _ = io.Copy(to, from); _ = to.Close() }
	running.Go(func() {
		for address := first; ; address = later {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", address)
			if err != nil {
				_ = in.Close()
				continue
			}
			running.Go(func() { pass(in, out) })
			running.Go(func() { pass(out, in) })
		}
	})
	return l.Addr().String()
}

func TestAnIDMeansThatNode(t *testing.T) {
	c := servertest.Start(t, "")
	at := strings.Split(c.Endpoints(), ",")
	const save = "cluster snapshot save %s --from 2 --endpoints %s"
	for _, endpoints := range []string{c.Endpoints(), "2=" + at[0] + "," + at[1]} {
		code, out := ask(t, save, filepath.Join(t.TempDir(), "a"), endpoints)
		if code != exit.OK || !strings.Contains(out, " node=2 ") {
			t.Errorf("%s: got %d, %s, want a snapshot of node 2", endpoints, code, out)
		}
	}
	code, out := ask(t, "cluster resync 2 --timeout 1s --endpoints 2=%s", balance(t, at[1], at[2]))
	if code != exit.Unavailable || !strings.Contains(out, "this is node 3, not node 2") {
		t.Errorf("the endpoint leads to another node: got %d, %s", code, out)
	}
	if code, out := ask(t, "status --target 9 --endpoints 9=%s", at[0]); code != exit.Usage {
		t.Errorf("no member: got %d, %s", code, out)
	}
	if err := c.Node(2).Close(); err != nil {
		t.Fatal(err)
	}
	if code, out := ask(t, "status --target 2 --endpoints 2=%s", at[0]); code != exit.Unavailable {
		t.Errorf("node 2 is stopped: got %d, %s", code, out)
	}
	if _, out := ask(t, "status --endpoints %s", at[0]); !strings.Contains(out, "2     unreachable") {
		t.Errorf("got no row for node 2:\n%s", out)
	}
}

func TestAFollowerIsAskedAboutTheOtherVoters(t *testing.T) {
	c := servertest.Start(t, "")
	asked := c.Leader()%3 + 1
	const line = "cluster status --target %d --endpoints %s"
	code, out := ask(t, line, asked, c.Endpoints())
	if code != exit.OK || !strings.Contains(out, "tolerates 1 failure") {
		t.Errorf("all voters work: got %d\n%s", code, out)
	}
	if err := c.Node(asked%3 + 1).Close(); err != nil {
		t.Fatal(err)
	}
	// The leader notices the stop only with a later heartbeat.
	for end := time.Now().Add(time.Minute); code != exit.Unhealthy && time.Now().Before(end); {
		code, out = ask(t, line, asked, c.Endpoints())
	}
	if code != exit.Unhealthy {
		t.Errorf("a voter is stopped: got %d\n%s", code, out)
	}
}

func TestSilentEndpointStandsForATargetOnlyByItsForm(t *testing.T) {
	for endpoints, want := range map[string]exit.Code{
		"127.0.0.1:1": exit.Usage, "127.0.0.1:1,127.0.0.1:2": exit.Usage,
		"2=127.0.0.1:1": exit.Unavailable, "db@127.0.0.1:1": exit.Unavailable,
	} {
		code, out := ask(t, "status --target 2 --endpoints %s", endpoints)
		if code != want {
			t.Errorf("%s: got %d, %s, want %d", endpoints, code, out, want)
		}
	}
}
