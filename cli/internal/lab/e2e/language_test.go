package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// withLedger writes the version that follows the script of 0.1, with a list in place of its fields
// migrate and rollback.
func withLedger(t *testing.T) string {
	next := regexp.MustCompile(`(?m)^  (migrate|rollback) = .*\n`).
		ReplaceAllString(text(t, "testdata/released", "v2.lua"), "")
	return writeScript(t, t.TempDir(), "v3.lua", strings.Replace(next, "version = 2,",
		`version = 3, migrations = { { name = "start", since = 2 } },`, 1))
}

// TestReleasedDataChangesLanguage starts nodes on data of 0.1, which runs scripts in language 5,
// and changes between that and the newest under load.
func TestReleasedDataChangesLanguage(t *testing.T) {
	dir := filepath.Join(unpack(t, "testdata/released/wal-68d9779.tar.gz"), "wal")
	c := released(t, dir, "wal")
	before, err := strconv.Atoi(strings.TrimSpace(c.Client(t, "query", "len").Out))
	if err != nil {
		t.Fatal(err)
	}
	var written atomic.Int64
	stop := putNewKeys(t, c, &written)
	more := func() {
		goal := written.Load() + 200
		Eventually(t, "more writes", func() bool { return written.Load() >= goal })
	}
	push := "push " + withLedger(t)
	c.Client(t, "script", "upgrade").Want(t, exit.Failed, "cluster upgrade")
	c.upgradeCluster(t)
	for _, one := range []struct {
		command, version string
		language         uint32
	}{
		{push, "3", scripting.NewestLanguage}, {"rollback", "2", scripting.OldestLanguage},
		{push, "3", scripting.NewestLanguage},
	} {
		more()
		c.Client(t, strings.Fields("script "+one.command)...).Want(t, exit.OK, "OK version="+one.version)
		more()
		c.runsIn(t, one.language)
	}
	stop()
	c.Settled(t, 3)
	reads(t, c, append(held, [2]string{"get after", "backup"},
		[2]string{"query len", fmt.Sprint(before + int(written.Load()))}))
	c.sameReplay(t)
}

// putNewKeys writes new keys and counts them, until stop is called. No write may fail.
func putNewKeys(t *testing.T, c *Cluster, written *atomic.Int64) (stop func()) {
	t.Helper()
	config := tidelock.Config{Timeout: Patience / 2}
	for _, n := range c.Nodes() {
		config.Endpoints = append(config.Endpoints, n.API)
	}
	conn, err := tidelock.DialConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	for worker := range 64 {
		workers.Go(func() { // ended by stop
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Sprint("new ", worker, " ", n)
				if _, err := tidelock.Call[string](context.Background(), conn, "put", key, n); err != nil {
					t.Errorf("put %s: %v", key, err)
					return
				}
				written.Add(1)
			}
		})
	}
	stop = sync.OnceFunc(func() {
		cancel()
		workers.Wait()
		_ = conn.Close()
	})
	t.Cleanup(stop)
	return stop
}

// TestReleasedBackupChangesLanguage restores a backup of 0.1 to a new cluster.
func TestReleasedBackupChangesLanguage(t *testing.T) {
	dir := filepath.Join(unpack(t, "testdata/released/wal-68d9779.tar.gz"), "wal")
	c := programs.Restored(t, 3, filepath.Join(dir, "backup.snap"))
	c.upgradeCluster(t)
	c.Client(t, "script", "push", withLedger(t)).Want(t, exit.OK, "OK version=3 ")
	c.runsIn(t, scripting.NewestLanguage)
	c.Client(t, "put", "after", "restore").Want(t, exit.OK, "OK leader=")
	c.Settled(t, 3)
	reads(t, c, append(held, [2]string{"get after", "restore"}))
}

// upgradeCluster runs cluster upgrade, once the nodes know each other's versions.
func (c *Cluster) upgradeCluster(t *testing.T) {
	Eventually(t, "cluster upgrade", func() bool {
		return c.Client(t, "cluster", "upgrade").Code == exit.OK
	})
}

// runsIn checks in a backup which version of the language the script runs in.
func (c *Cluster) runsIn(t *testing.T, language uint32) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "now.snap")
	c.Client(t, "cluster", "snapshot", "save", file).Want(t, exit.OK, "OK file=")
	check(t, programs.Start(t, c.Dir, "raft-client", "cluster", "snapshot", "inspect", file), exit.OK,
		fmt.Sprintf(", language %d, ", language))
}

// sameReplay stops all nodes and replays their logs, which must give the same digest.
func (c *Cluster) sameReplay(t *testing.T) {
	t.Helper()
	digests := map[string]bool{}
	for _, n := range c.nodes {
		n.Stop(t)
	}
	for _, n := range c.nodes {
		replay := programs.Start(t, c.Dir, "tidelock", "log", "replay", fmt.Sprint("node", n.ID))
		check(t, replay, exit.OK, "digest=")
		_, after, _ := strings.Cut(replay.Output(), "digest=")
		digest, _, _ := strings.Cut(after, " ")
		digests[digest] = true
	}
	if len(digests) != 1 {
		t.Errorf("log replay: got digests %v, want the same on all nodes", digests)
	}
}

// TestRecordedMistakesAreReplayed replays a released log that depends on every difference between
// versions 6 and 7 of the language.
func TestRecordedMistakesAreReplayed(t *testing.T) {
	const recorded = "../../../../scripting/testdata/language6"
	dir := unpack(t, recorded+"/node.tar.gz")
	replay := programs.Start(t, dir, "tidelock", "log", "replay", "node")
	check(t, replay, exit.OK, text(t, recorded, "replayed")+"\n"+
		`lost keys: index=5 switches.lua:58, row seen "holes": 7=true`)
}

// TestRecordedLogOfLanguage7IsReplayed is the same for the differences between versions 7 and 8.
func TestRecordedLogOfLanguage7IsReplayed(t *testing.T) {
	const recorded = "../../../../scripting/testdata/language7"
	dir := unpack(t, recorded+"/node.tar.gz")
	replay := programs.Start(t, dir, "tidelock", "log", "replay", "node")
	check(t, replay, exit.OK, text(t, recorded, "replayed"))
}
