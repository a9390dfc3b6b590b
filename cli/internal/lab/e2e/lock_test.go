package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// locked starts a shell script under the lock l.
func (c *Cluster) locked(t *testing.T, ttl, script string) *Process {
	t.Helper()
	return programs.Start(t, c.Dir, "raft-client", "lock", "l", "--endpoints", c.Endpoints(),
		"--ttl", ttl, "--", "sh", "-c", script)
}

// TestLockedCommandsNeverOverlap has two commands append their tokens to one file for as long as
// they run. On a busy computer the first may lose its lock; the order must hold all the same.
func TestLockedCommandsNeverOverlap(t *testing.T) {
	const script = `echo running; n=0
		until [ -e end ] && [ $n -gt 3 ]; do
			echo $RAFT_LOCK_TOKEN >> tokens; n=$((n+1)); sleep 0.02
		done`
	c := programs.Cluster(t, 3)
	c.Leader(t)
	first := c.locked(t, "10s", script)
	first.WaitFor(t, "running")
	second := c.locked(t, "10s", script)
	Eventually(t, "the second command", func() bool { return second.Output() != "" })
	c.Node(c.Leader(t)).Kill(t)
	c.Leader(t)
	renewals := func() int { return strings.Count(c.Client(t, "log", "show").Out, "renew l") }
	before := renewals()
	Eventually(t, "a renewal", func() bool {
		return renewals() > before || strings.Contains(second.Output(), "running")
	})
	writeScript(t, c.Dir, "end", "")
	for _, p := range []*Process{first, second} {
		if code := p.Wait(t); code != exit.OK && code != exit.NoLock {
			t.Errorf("got exit code %d", code)
		}
	}
	var tokens []int
	for word := range strings.FieldsSeq(text(t, c.Dir, "tokens")) {
		token, _ := strconv.Atoi(word)
		tokens = append(tokens, token)
	}
	if turns := slices.Compact(tokens); len(turns) != 2 || turns[0] >= turns[1] {
		t.Errorf("the commands wrote in the order %v, want one token and then a higher one", turns)
	}
}

// TestLockLeavesNoProcess: Wait returns only when all processes have closed the output.
func TestLockLeavesNoProcess(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	p := c.locked(t, "1h", `sleep 999 & echo $RAFT_LOCK_NAME ${#RAFT_LOCK_TOKEN} digits; exit 42`)
	check(t, p, 42, "l 16 digits\n")
	check(t, c.locked(t, "1h", `kill -USR1 $$`), 128+exit.Code(syscall.SIGUSR1), "")
	c.Client(t, "lock", "l", "--", "no-such-program").Want(t, 127, "not found")
	const usage = "must be NAME -- COMMAND"
	c.Client(t, "lock", "l", "echo", "--wait", "0s").Want(t, exit.Usage, usage)
	c.Client(t, "lock", "--", "echo", "true").Want(t, exit.Usage, usage)
	c.Client(t, "lock", "l", "echo", "--", "true").Want(t, exit.Usage, usage)

	p = c.locked(t, "1h", `trap 'exit 9' TERM; sleep 999 & echo running; wait`)
	p.WaitFor(t, "running")
	c.Client(t, "lock", "l", "--wait", "0s", "--", "true").Want(t, exit.NoLock, "l is held by")
	if code := p.Stop(t); code != 9 {
		t.Errorf("got exit code %d after SIGTERM, want that of the trap", code)
	}
	c.Client(t, "query", "holder", "l").Want(t, exit.OK, "(nil)")

	p = c.locked(t, "1h", `sleep 999 & echo running; wait`)
	p.WaitFor(t, "running")
	p.Kill(t)
}

func TestCommandOfLockWritesToTheClusterOfItsEnvironment(t *testing.T) {
	data, locks := programs.Cluster(t, 1), programs.Cluster(t, 1)
	data.Leader(t)
	locks.Leader(t)
	writeScript(t, data.Dir, "node.ini", "peer-apis = "+data.Endpoints()+"\n")
	client := filepath.Join(programs.dir, "raft-client")
	for i, c := range []struct{ variable, flags, warning string }{
		{"RAFT_ENDPOINTS=" + data.Endpoints(), "--endpoints " + locks.Endpoints(), data.Endpoints()},
		{"RAFT_CONFIG=node.ini", "--endpoints " + locks.Endpoints(), data.Endpoints()},
		{"RAFT_CONFIG=node.ini", "", ""}, // the lock is there too
	} {
		key := strconv.Itoa(i)
		command := exec.Command("env", slices.Concat([]string{c.variable, client, "lock", "l"},
			strings.Fields(c.flags), []string{"--", client, "put", key, "written"})...)
		command.Dir = data.Dir
		check(t, launch(t, command), exit.OK, c.warning)
		data.Client(t, "get", key).Want(t, exit.OK, "written")
		locks.Client(t, "get", key).Want(t, exit.OK, "(nil)")
	}
}

// TestBuiltInMachinesArePushed: kv replaces its first text, and no script of the user's own.
func TestBuiltInMachinesArePushed(t *testing.T) {
	first, err := os.ReadFile("../../../../scripting/machines/first/kv.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 1, "--script", writeScript(t, t.TempDir(), "kv.lua", string(first)))
	c.Leader(t)
	c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK")
	c.Client(t, "script", "show").Want(t, exit.OK, "version 5 of kv is available")
	c.Client(t, "script", "push", "kv").Want(t, exit.OK, "OK version=5")
	c.Client(t, "get", "x", "--details").Want(t, exit.OK, "1 revision=")
	c.Client(t, "script", "push", "kv").Want(t, exit.OK, "nothing to do")

	own := programs.Cluster(t, 1, "--script", writeScript(t, c.Dir, "kv.lua", string(first)+"-- own"))
	own.Leader(t)
	own.Client(t, "script", "push", "kv").Want(t, exit.Refused, "--force")
	own.Client(t, "script", "push", "kv", "--force").Want(t, exit.OK, "OK version=5")
}

func TestNewClusterTakesAnyFirstScript(t *testing.T) {
	c := programs.Cluster(t, 1)
	c.Leader(t)
	shop := writeScript(t, c.Dir, "shop.lua", `local rows = state.map("rows")
return { name = "shop", version = 1, commands = {
  set = function(x) rows:set(1, x) end, unset = function() rows:delete(1) end } }`)
	c.Client(t, "script", "push", "redis").Want(t, exit.OK, "OK version=")
	c.Client(t, "script", "push", shop).Want(t, exit.OK, "OK version=1")
	c.Client(t, "call", "set", "1").Want(t, exit.OK, "OK")
	c.Client(t, "call", "unset").Want(t, exit.OK, "OK")
	c.Client(t, "script", "push", "kv").Want(t, exit.Refused, "machine create")
}

// TestReleasedRedisIsPushed restores the backup of a release, and brings it the newest machine.
func TestReleasedRedisIsPushed(t *testing.T) {
	dir := unpack(t, "testdata/released/2e7144e/redis-wal.tar.gz")
	t.Setenv("RAFT_TOKEN", text(t, dir, "secrets/root"))
	c := programs.Restored(t, 1, filepath.Join(dir, "backup.snap"))
	c.Client(t, "script", "show").Want(t, exit.OK, "of redis is available")
	c.Client(t, "script", "push", "redis").Want(t, exit.Failed, "cluster upgrade")
	c.Client(t, "cluster", "upgrade").Want(t, exit.OK, "OK")
	c.Client(t, "script", "push", "redis").Want(t, exit.OK, "OK version=6")
	c.Client(t, "get", "p16").Want(t, exit.OK, "700")
}
