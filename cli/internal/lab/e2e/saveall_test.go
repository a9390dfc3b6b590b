package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
)

// TestBackupOfAllMachinesKeepsDigestsAndNoSecret restores named machines into a new cluster.
func TestBackupOfAllMachinesKeepsDigestsAndNoSecret(t *testing.T) {
	b := &biller{dir: t.TempDir(), url: fmt.Sprint("http://127.0.0.1:", FreePorts(t, 1)[0])}
	config, all := b.config(t, "first"), filepath.Join(b.dir, "all.tar")
	c := programs.Cluster(t, 1, "--config", config)
	c.Settled(t, 1)
	var said string
	for _, line := range []string{
		"machine create keys --script kv", "put a 1 --on-machine keys",
		"machine create cache --script redis", "call set a 1 --on-machine cache",
		"machine create bills --script " + b.file(t, "billing.lua", fmt.Sprintf(billingScript, 1, "")),
		"call tell pending --on-machine bills", "machine list", "status --on-machine bills",
		"describe --on-machine bills", "calls list --on-machine bills",
		"cluster snapshot save --all " + all,
	} {
		o := c.Client(t, append(strings.Fields(line), "--output", "json")...)
		o.Want(t, exit.OK, "")
		said += o.Out
	}
	wantNoSecret(t, map[string]string{"status": said, "backup": unpacked(t, all)})

	before := digestsOf(t, c, "keys")
	n := c.Node(1)
	n.Kill(t)
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
	c.tool(t, append([]string{"restore", all, "--cluster", "restored"}, n.flags()...)...).
		Want(t, exit.OK, "OK")
	n.Restart(t, "--cluster", "restored")
	c.Client(t, "machine", "restore", "--all", all, "--cluster", "restored").
		Want(t, exit.OK, "restored=3")
	if after := digestsOf(t, c, "keys"); !maps.Equal(after, before) {
		t.Errorf("got the digests %v, want %v", after, before)
	}
	// The digest of redis changes with each leader, which renews its key for random numbers.
	c.Client(t, "query", "get", "a", "--on-machine", "cache").Want(t, exit.OK, "1")
}

// digestsOf returns the digest of the script, the data and the sessions of each machine. It leaves
// out the link to the users of the cluster, which a restore replaces.
func digestsOf(t *testing.T, c *Cluster, machines ...string) map[string]uint64 {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	digests := map[string]uint64{}
	for _, name := range machines {
		path := filepath.Join(t.TempDir(), name)
		c.Client(t, "cluster", "snapshot", "save", path, "--on-machine", name).Want(t, exit.OK, "OK")
		file, err := os.Open(path)
		must(err)
		defer file.Close()
		body, err := backup.NewReader(file, path)
		must(err)
		inner, err := scripting.NewEmpty(scripting.KV(), scripting.Config{})
		must(err)
		m := session.Wrap(inner)
		defer m.Close()
		must(m.Restore(body))
		m.Detach(false)
		digests[name] = m.Digest()
	}
	return digests
}
