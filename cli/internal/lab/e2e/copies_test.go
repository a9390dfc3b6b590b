package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// mailingCounter counts, and makes outside calls that are never answered.
const mailingCounter = `local m, mail = state.map("m"), service("mail")
	return { name = "counter", version = 1, commands = {
		add = function() mail:call({ n = 1 }) return m:add("n", 1) end },
		queries = { count = function() return m:get("n") end } }`

// awaitAnswer waits until a node has applied enough for a query to give a number.
func (c *Cluster) awaitAnswer(t *testing.T, n *Node, query string, want int) {
	t.Helper()
	words := strings.Fields(fmt.Sprint(query, " --read stale --target ", n.ID))
	Eventually(t, "the answer to "+query, func() bool {
		return strings.TrimSpace(c.Client(t, words...).Out) == fmt.Sprint(want)
	})
}

// recoverFrom plans a recovery, and carries it out.
func recoverFrom(t *testing.T, words ...string) {
	t.Helper()
	words = append([]string{"recover"}, words...)
	p := programs.Start(t, t.TempDir(), "tidelock", append(words, "--plan", "--output", "json")...)
	var plan struct{ Confirm string }
	if code := p.Wait(t); code != exit.OK || json.Unmarshal([]byte(p.Output()), &plan) != nil {
		t.Fatalf("the plan: got code %d, %s", code, p.Output())
	}
	check(t, programs.Start(t, t.TempDir(), "tidelock", append(words, "--confirm", plan.Confirm)...),
		exit.OK, "OK recovered")
}

// TestSnapshotsOfDifferentTimesBecomeACluster at other addresses, beside the original. The newest
// logs are on node 1, and no snapshot but its own has the machine late.
func TestSnapshotsOfDifferentTimesBecomeACluster(t *testing.T) {
	mail := fmt.Sprintf("[service.mail]\nurl = http://127.0.0.1:%d/\n", FreePorts(t, 1)[0])
	flags := []string{"--snapshot-entries", "5", "--config", fileWith(t, "mail.ini", mail)}
	c, staging := programs.Cluster(t, 3, flags...), programs.newCluster(t, 3)
	script := fileWith(t, "counter.lua", mailingCounter)
	Eventually(t, "machines to be possible", func() bool { return c.State(t, c.Leader(t)).Placed })
	c.says(t, "machine create early --script "+script, exit.OK, "")
	words := []string{"--copy", "staging", "--addresses", ""}
	for i, n := range []*Node{c.Node(3), c.Node(2), c.Node(1)} {
		if n.ID == 1 {
			c.says(t, "machine create late --script "+script, exit.OK, "")
			c.says(t, "call add --on-machine late", exit.OK, "1")
			c.awaitAnswer(t, n, "query count --on-machine late", 1)
		}
		c.says(t, "call add --on-machine early", exit.OK, fmt.Sprint(i+1))
		c.says(t, "call incr n", exit.OK, fmt.Sprint(i+1))
		c.awaitAnswer(t, n, "get n", i+1)
		c.awaitAnswer(t, n, "query count --on-machine early", i+1)
		n.Stop(t)
		to := staging.Node(n.ID)
		if err := os.CopyFS(to.Dir, os.DirFS(n.Dir)); err != nil {
			t.Fatal(err)
		}
		n.Restart(t)
		words[3] += fmt.Sprintf(",%d=%s", n.ID, to.Addr)
		words = append(words, to.Dir)
	}
	words[3] = words[3][1:]
	check(t, programs.Start(t, t.TempDir(), "tidelock", append([]string{"recover", "--plan"},
		words[4:]...)...), exit.Failed, "--copy NAME")
	recoverFrom(t, words...)
	for _, n := range staging.Nodes() {
		n.args = slices.Concat(n.flags(), flags, []string{"--cluster", "staging"})
		n.Restart(t)
	}
	Eventually(t, "all replicas to vote", func() bool {
		o := staging.Client(t, "cluster", "why")
		return o.Code == exit.OK && strings.Contains(o.Out, "the weakest tolerates 1 failure")
	})
	staging.says(t, "cluster why", exit.OK, "calls resume --on-machine '*'")
	staging.Node(1).Kill(t)
	for _, c := range []*Cluster{staging, c} {
		c.says(t, "call incr n", exit.OK, "4")
		c.says(t, "call add --on-machine early", exit.OK, "4")
		c.says(t, "call add --on-machine late", exit.OK, "2")
	}
}

// TestPlanNamesAMachineWithoutALog finds the machine in the log, and in a snapshot.
func TestPlanNamesAMachineWithoutALog(t *testing.T) {
	for _, flags := range [][]string{nil, {"--snapshot-entries", "2"}} {
		c := programs.Cluster(t, 3, flags...)
		Eventually(t, "machines to be possible", func() bool { return c.State(t, c.Leader(t)).Placed })
		c.says(t, "machine create lone --script kv --replicas 1", exit.OK, "")
		for i := range 5 {
			c.says(t, "call incr n", exit.OK, fmt.Sprint(i+1))
		}
		for _, n := range c.Nodes() {
			c.awaitAnswer(t, n, "get n", 5)
		}
		missing := 0
		for _, n := range c.Nodes() {
			n.Stop(t)
			p := programs.Start(t, t.TempDir(), "tidelock", "recover", n.Dir, "--copy", "staging",
				"--plan")
			check(t, p, exit.OK, "machine  default continues")
			missing += strings.Count(p.Output(), "missing  machine lone has no log")
		}
		if missing != 2 {
			t.Errorf("%v: got %d plans that name the machine as missing, want 2", flags, missing)
		}
	}
}
