package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const salesScript = `local sales, total = state.map("sales"), state.value("total", 0)
return { name = "till", version = 1,
  commands = {
    sell = function(id, cents)
      sales:set(id, { cents = cents, large = cents > 100, by = ctx.user(), at = ctx.time() })
      total:set(total:get() + cents)
      if id == 60 then timer.at(ctx.time(), "close", id) end
    end,
  },
  internal = { close = function(id) sales:set("closed", math.random(1000000)) end },
  queries = { closed = function() return sales:has("closed") end },
}`

// sell makes the sales from lo to hi, both included. Every tenth is of 100 cents.
func sell(t *testing.T, c *Cluster, lo, hi int, flags string) {
	t.Helper()
	var lines strings.Builder
	for i := lo; i <= hi; i++ {
		fmt.Fprintln(&lines, "call sell", i, 100+i%10)
	}
	c.says(t, "batch "+fileWith(t, "sales.txt", lines.String())+flags, exit.OK, "")
}

// paste runs a printed command in a shell without endpoints of its own, and returns its output.
func paste(t *testing.T, line string) string {
	t.Helper()
	shell := patient(exec.CommandContext(t.Context(), "sh", "-c", line))
	shell.Env = append(shell.Env, "PATH="+programs.dir+":"+os.Getenv("PATH"))
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v, %s", line, err, out)
	}
	t.Logf("$ %s\n%s", line, out)
	return string(out)
}

var explainHint = regexp.MustCompile(`tidelock log explain .*`)

// wantMistake replays a script that takes 100 cents for a large sale, and follows the hint.
func wantMistake(t *testing.T, words string, calls, differ int) {
	t.Helper()
	out := paste(t, "raft-client script push "+words+" --replay 1h; test $? = 1")
	// A warning comes first if a node has stopped before it learned of its last commit.
	if !strings.Contains("\n"+out, fmt.Sprintf("\n%d calls ran again; %d differ", calls, differ)) {
		t.Fatalf("%s: want %d calls of which %d differ", words, calls, differ)
	}
	out = paste(t, explainHint.FindString(out))
	if !strings.Contains(out, "sales[10].large: false -> true") {
		t.Errorf("%s: the hint does not show the sale 10", words)
	}
}

// TestCallsRunAgainOnThreeNodes compares and explains calls with access control, across snapshots
// and a change of leader, from every source.
func TestCallsRunAgainOnThreeNodes(t *testing.T) {
	same := fileWith(t, "till.lua", salesScript)
	wrong := fileWith(t, "till.lua", strings.Replace(salesScript, "> 100", ">= 100", 1))
	archive := "file://" + t.TempDir()
	c := programs.Cluster(t, 3, "--script", same, "--election", steady, "--snapshot-entries", "20",
		"--backup", archive+"?log=1s")
	first := c.Leader(t)
	Eventually(t, "the first backup", func() bool {
		return strings.Contains(c.Client(t, "status", "--output", "json").Out, `.snap"`)
	})
	c.becomeAdmin(t)
	c.says(t, "user add ann --role write --no-password", exit.OK, "OK")
	asAnn := " --token-file " + fileWith(t, "ann", c.says(t, "token create ann", exit.OK, "tl.ann."))
	c.says(t, "access enable", exit.OK, "OK")
	sell(t, c, 1, 30, asAnn)
	c.says(t, "cluster transfer", exit.OK, "")
	sell(t, c, 31, 60, asAnn)
	Eventually(t, "the timer", func() bool { return c.Client(t, "query", "closed").Out == "true\n" })
	c.Settled(t, 3)
	Eventually(t, "a snapshot", func() bool { return c.State(t, first).SnapshotIndex > 0 })
	if g := c.State(t, first); g.Term < 2 {
		t.Fatalf("the leader has not changed: %+v", g)
	}

	endpoints := " --endpoints " + c.Endpoints()
	out := paste(t, "raft-client script push "+same+" --replay 1h"+endpoints)
	if !strings.HasPrefix(out, "61 calls ran again; 0 differ") {
		t.Error("want 61 calls of which none differs")
	}
	wantMistake(t, wrong+endpoints, 61, 6)
	wantMistake(t, wrong+" --from "+c.Node(2).API, 61, 6)
	c.says(t, "log show --last 3", exit.OK, "(timer) close 60")
	c.says(t, "log explain "+blamedIndex(t, c, "59", "sell 59 109"), exit.OK, `by = "ann"`)
	c.says(t, "log blame closed", exit.OK, "(timer) close 60")
	for _, line := range []string{"log explain 20", "script push " + same + " --replay 1h"} {
		c.says(t, line+asAnn, exit.Failed, "user ann may not read the log")
	}
	wantWordsForEveryEntry(t, c)
	explainOnMachines(t, c, same, wrong)

	Eventually(t, "the archive", func() bool {
		o := c.Client(t, "script", "push", same, archive, "--replay", "1h")
		return strings.HasPrefix(o.Out, "61 calls")
	})
	for _, n := range c.nodes {
		n.Stop(t)
	}
	dir := filepath.Join(c.Dir, "node1")
	wantMistake(t, wrong+" "+archive, 61, 6)
	wantMistake(t, wrong+" "+dir, 61, 6)
	wantMistake(t, wrong+" "+dir+" --on-machine second", 20, 2)
}

// blamedIndex returns the entry that has written a key, and checks the call that blame names.
func blamedIndex(t *testing.T, c *Cluster, words, call string) string {
	t.Helper()
	row := regexp.MustCompile(`\n\S+ +\S+ +(\d+) `).FindStringSubmatch(
		c.says(t, "log blame "+words, exit.OK, call))
	if row == nil {
		t.Fatalf("log blame %s names no entry", words)
	}
	return row[1]
}

// wantWordsForEveryEntry explains the first entry of each form, as the nodes have written them.
func wantWordsForEveryEntry(t *testing.T, c *Cluster) {
	t.Helper()
	seen := map[string]bool{}
	for line := range strings.Lines(c.says(t, "log show --output json", exit.OK, "")) {
		var r struct {
			Index         int
			Kind, Command string
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if name, _, _ := strings.Cut(r.Command, " "); !seen[r.Kind+name] {
			seen[r.Kind+name] = true
			out := c.says(t, fmt.Sprint("log explain ", r.Index), exit.OK, fmt.Sprint("entry ", r.Index))
			head, _, _ := strings.Cut(out, "\n")
			t.Log(head)
			if strings.Contains(head, ": @") || strings.Contains(head, "cannot be read") {
				t.Errorf("no words for %s", line)
			}
		}
	}
	if len(seen) < 8 {
		t.Errorf("the log has only %v", seen)
	}
}

// explainOnMachines makes a second till, and imports into a key-value machine.
func explainOnMachines(t *testing.T, c *Cluster, same, wrong string) {
	t.Helper()
	c.says(t, "machine create second --script "+same, exit.OK, "OK")
	sell(t, c, 1, 20, " --on-machine second")
	wantMistake(t, wrong+" --on-machine second --endpoints "+c.Endpoints(), 20, 2)

	const on = " --on-machine store"
	c.says(t, "machine create store --script kv", exit.OK, "OK")
	rows := fileWith(t, "rows.jsonl", `{"key":"a","value":1}`+"\n"+`{"key":"b","value":2}`+"\n")
	c.says(t, "import "+rows+on, exit.OK, "OK")
	index := blamedIndex(t, c, "b"+on, "put")
	c.says(t, "log explain "+index+on, exit.OK, `kv["b"] created as 2`)
	c.says(t, "log undo --confirm "+index+on, exit.OK, "OK")
	c.says(t, "log blame b"+on, exit.OK, "(undo of ")
	shown := c.says(t, "log show"+on, exit.OK, "")
	t.Log(shown)
	if regexp.MustCompile(`@(batch|bytes|undo|install)`).MatchString(shown) {
		t.Errorf("got %s", shown)
	}
}

func TestCommandsOfRedisAreShownAndExplained(t *testing.T) {
	c := programs.Cluster(t, 1, "--script", "redis")
	c.Leader(t)
	c.says(t, "script show", exit.OK, "redis")
	conn, err := net.Dial("tcp", c.Node(1).API)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(Patience)) // a read reports a closed connection
	replies := bufio.NewReader(conn)
	for _, line := range []string{"SET a 1", "MULTI", "INCR a", "SET b 2", "EXEC"} {
		words := strings.Fields(line)
		fmt.Fprintf(conn, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(word), word)
		}
		if reply, err := replies.ReadString('\n'); err != nil || reply[0] == '-' {
			t.Fatalf("%s: got %q and %v", line, reply, err)
		}
	}
	shown := c.says(t, "log show", exit.OK, "  set a 1\n")
	found := regexp.MustCompile(`(?m)^(\d+) .*\(transaction of 2 calls\) incr a; set b 2$`).
		FindStringSubmatch(shown)
	if found == nil {
		t.Fatalf("got %s", shown)
	}
	c.says(t, "log blame b", exit.OK, "(in a transaction of 2 calls) set b 2")
	t.Log(c.says(t, "log explain "+found[1], exit.OK, `command incr("a")`))
}
