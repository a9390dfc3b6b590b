package up

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

// inDirWith changes to a new directory with these files.
func inDirWith(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for path, text := range files {
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// runUp runs a command line, and returns its output. Instead of a start it prints the addresses.
func runUp(t *testing.T, line string) (string, exit.Code) {
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	command, _ := New(s)
	command.Action = action(s, 0, func(o options, _ context.Context, c *cli.Context) error {
		p, err := o.plan(c)
		for _, n := range p.Nodes {
			fmt.Fprintf(&out, "%d=%s,%s ", n.ID, n.Peers, n.Client)
		}
		out.WriteString(p.gateway + strings.Join(p.changes, "\n") + "$")
		return err
	})
	root := &cli.Command{Name: "tidelock", Subcommands: []*cli.Command{command}}
	code := program.Run(t.Context(), s, root, strings.Fields("tidelock up "+line))
	return strings.ReplaceAll(out.String(), "127.0.0.1", ""), code
}

func TestPlans(t *testing.T) {
	const five = "1=:9001,:8101 2=:9002,:8102 3=:9003,:8103 4=:9004,:8104 5=:9005,:8105 :8001"
	inDirWith(t, map[string]string{
		"three.ini": "base_address = 127.0.0.1\nbase_port = 9001\npersistent_state_path = state/",
		"listed.ini": "[nodes]\n7 = 127.0.0.1:70\n9 = 127.0.0.1\n[gateway]\nlisten = :80\n" +
			"insecure = true",
		"shared.ini": "data = d", "old/node1/identity.json": "", "old/node2/identity.json": "",
		"lost/node1/identity.json": "", "lost/up.json": `{"Data":"node1","Nodes":2}`,
		"again/up.json": `{"Flags":["--config=listed.ini"],"From":".."}`, "bad/up.json": "{",
		"moved/up.json":            `{"Flags":["--config=kept.ini"],"From":"..","Data":"../kept/node1"}`,
		"kept/node1/identity.json": "", "kept.ini": "persistent_state_path = kept/",
	})
	for _, c := range []struct {
		line, want string
		code       exit.Code
	}{
		{"", five, exit.OK},
		{"--config three.ini", five, exit.OK},
		{"--config listed.ini", "7=:70,:8107 9=:9009,:8109 :80", exit.OK},
		{"--dir again", "7=:70,:8107 9=:9009,:8109 :80", exit.OK},
		{"--dir moved --election 1s", "now without: --config=kept.ini. To keep them, run: tidelock " +
			"down --dir moved && tidelock up --dir moved --config=kept.ini --election=1s\n" +
			"this is a different cluster", exit.OK},
		{"--dir moved --election 1s --config kept.ini", ":8001$", exit.OK},
		{"--dir old", "2=:9002,:8102 :8001", exit.OK},
		{"--dir lost", "2=:9002,:8102 :8001", exit.OK},
		{"--nodes 2 --base-port 10 --api-port 20 --gateway :30 --insecure",
			"1=:11,:21 2=:12,:22 :30", exit.OK},
		{"--nodes 1 --election 150ms", "1=:9001,:8101 :8001", exit.OK},
		{"--nodes 65", "--nodes is 65, want 1 to 64", exit.Usage},
		{"--nodes 3 --dir old", "has the data of 2", exit.Usage},
		{"--nodes 3 --config listed.ini", "listed.ini has 2", exit.Usage},
		{"--config shared.ini", "nodes 1 and 2 would both use d", exit.Usage},
		{"--api-port 65531", "--api-port is 65531, want 1 to 65530", exit.Usage},
		{"--api-port 9001", "would both use :9002", exit.Usage},
		{"--script none.lua", "none.lua", exit.Usage},
		{"--dir bad", "up.json", exit.Failed},
		{"dwon", `did you mean tidelock up down?`, exit.Usage},
	} {
		if got, code := runUp(t, c.line); code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %d, %s; want %d, %s", c.line, code, got, c.code, c.want)
		}
	}
}

func TestLogsBeginWithTheirLastLines(t *testing.T) {
	long := strings.Repeat("x", pieceBytes+1)
	inDirWith(t, map[string]string{
		"cluster/gateway.log": "", "cluster/node1.log": "a\nb\nc\nunfinished",
		"cluster/node2.log": "d\n", "other/node1.log": "e\n" + long + "\n",
	})
	for line, want := range map[string]string{
		"logs --lines 2":             "node1   | b\nnode1   | c\nnode2   | d\n",
		"logs --lines 0":             "",
		"logs 2":                     "node2   | d\n",
		"logs gateway":               "",
		"logs --dir other --lines 1": "node1   | " + long[1:] + "\nnode1   | x\n",
	} {
		if got, code := runUp(t, line); got != want || code != exit.OK {
			t.Errorf("%s: got %d, %.80q, want %.80q", line, code, got, want)
		}
	}
}

func TestRemovedNodeIsNotWaitedFor(t *testing.T) {
	s := supervisor.Status{
		Plan:  supervisor.Plan{Nodes: []supervisor.Place{{ID: 1}, {ID: 2}}},
		Nodes: []supervisor.State{{PID: 7, Members: []core.NodeID{1, 2}}, {PID: 8, Problem: "late"}},
	}
	if got, err := pending(s); len(got) != 1 || err != nil {
		t.Errorf("of a member: got %v, %v", got, err)
	}
	s.Nodes[0].Members = []core.NodeID{1}
	if got, err := pending(s); len(got) != 0 || err != nil {
		t.Errorf("of a removed node: got %v, %v", got, err)
	}
}

func TestUpWaitsUntilVotesCount(t *testing.T) {
	s := supervisor.Status{
		Plan:  supervisor.Plan{Nodes: []supervisor.Place{{ID: 1}, {ID: 2}}},
		Nodes: []supervisor.State{{PID: 7, Members: []core.NodeID{1, 2, 9}}, {PID: 8}},
	}
	for id, want := range map[core.NodeID]int{1: 1, 2: 1, 9: 0} { // up has not started node 9
		s.Nodes[1].Waiting = []core.NodeID{id}
		if got, err := settling(s); len(got) != want || err != nil {
			t.Errorf("while node %d does not count: got %v, %v", id, got, err)
		}
	}
}
