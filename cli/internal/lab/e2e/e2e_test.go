package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// programs are built by TestMain.
var programs *Programs

// programsVariable names the directory of the programs to a test that another test has started.
const programsVariable = "E2E_PROGRAMS"

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == grpcurlName {
		os.Exit(grpcurl(os.Args[1:]))
	}
	if dir := os.Getenv(programsVariable); dir != "" {
		programs = &Programs{dir}
		os.Exit(m.Run())
	}
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "e2e")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	os.Setenv("ZONEINFO", os.DevNull) // so that cluster why ignores the zone rules of this host
	if programs, err = Build(dir); err == nil {
		err = linkGRPCurl(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func TestAcknowledgedWritesSurviveKilledNodes(t *testing.T) {
	c := programs.Cluster(t, 3)
	first := c.Leader(t)
	c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")
	c.Client(t, "get", "x").Want(t, exit.OK, "1\n")

	c.Node(first).Kill(t)
	second := c.Leader(t)
	if second == first {
		t.Fatalf("node %d leads after it was killed", first)
	}
	c.Client(t, "get", "x").Want(t, exit.OK, "1\n")
	c.Client(t, "put", "y", "2").Want(t, exit.OK, "OK leader=")
	c.Node(first).Restart(t)
	c.Settled(t, 3)
	c.Client(t, "get", "y", "--read", "stale", "--target", fmt.Sprint(first)).Want(t, exit.OK, "2\n")

	for _, n := range c.Nodes() { // as in a power failure
		n.Kill(t)
	}
	for _, n := range c.Nodes() {
		n.Restart(t)
	}
	c.Leader(t)
	c.ClientWithInput(t, "get x\nget y\n", "batch", "-").Want(t, exit.OK, "1\n2\n")
	for _, n := range c.Nodes() {
		if code := n.Stop(t); code != exit.OK {
			t.Errorf("node %d ended with code %d", n.ID, code)
		}
	}
}

func check(t *testing.T, p *Process, code exit.Code, text string) {
	t.Helper()
	if got := p.Wait(t); got != code || !strings.Contains(p.Output(), text) {
		t.Errorf("got code %d, want %d and %s, in\n%s", got, code, text, p.Output())
	}
}
