package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// servedLanguage is the newest language of a cluster with old data, until cluster upgrade.
const servedLanguage = 12

// TestReleasedDataChangesLanguage starts nodes on data of 0.1, which runs scripts in language 5,
// and changes between that and servedLanguage under load.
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
	for _, one := range []struct {
		command  string
		language uint32
	}{
		{"upgrade", servedLanguage}, {"rollback", scripting.OldestLanguage},
		{"upgrade", servedLanguage},
	} {
		more()
		c.Client(t, "script", one.command).Want(t, exit.OK, "OK version=2 ")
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
	c.Client(t, "script", "upgrade").Want(t, exit.OK, "OK version=2 ")
	c.runsIn(t, servedLanguage)
	c.Client(t, "put", "after", "restore").Want(t, exit.OK, "OK leader=")
	c.Settled(t, 3)
	reads(t, c, append(held, [2]string{"get after", "restore"}))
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
