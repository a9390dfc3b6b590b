package datadir

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// incrWithKey increments n, at most once for a key.
func (n *running) incrWithKey(t *testing.T, key string) any {
	t.Helper()
	data := append(must(core.CommandKey{Key: key}.AppendBinary(nil)),
		must(scripting.EncodeCall("incr", "n"))...)
	reply, err := n.Do(t.Context(), core.Request{Kind: core.RequestKeyed, Data: data})
	if err != nil {
		t.Fatal(err)
	}
	return must(scripting.DecodeValue(reply.Result.Value))
}

func (n *running) group() core.GroupStatus {
	g, _ := n.Status().Group(core.DefaultGroup)
	return g
}

// atLevel returns a copy of a backup as a cluster at another feature level would have made it.
func atLevel(t *testing.T, path string, level core.FeatureLevel) string {
	in := must(os.Open(path))
	defer in.Close()
	r := must(backup.NewReader(in, path))
	meta := r.Meta()
	meta.Snapshot.Membership.Level = 0
	meta.Snapshot.Membership = meta.Snapshot.Membership.AtLevel(level)
	out := must(os.Create(filepath.Join(t.TempDir(), "copy.snap")))
	w := must(backup.NewWriter(out, meta))
	must(io.Copy(w, r))
	if err := errors.Join(w.Close(), out.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Name()
}

func TestRestoredClusterRaisesALowLevelAndKeepsItsKeys(t *testing.T) {
	path := saved(t)
	for _, level := range []core.FeatureLevel{core.FeatureLevel2, core.FeatureLevel3} {
		c := server.Config{ID: 7, Dir: t.TempDir(), Cluster: "new"}
		must(restoreForTest(t, c, atLevel(t, path, level)))
		n := runForTest(t, c)
		if got := n.incrWithKey(t, "a"); got != int64(2) || n.group().FeatureLevel != core.ServedLevel {
			t.Errorf("from level %d: got %v and %+v", level, got, n.group())
		}
		n.close(t)
	}
}

// fastClock is a month ahead.
type fastClock struct{ core.Clock }

func (c fastClock) Wall() int64 { return c.Clock.Wall() + int64(30*24*time.Hour) }

func TestRestoreSetsTimeBackOnlyIfAsked(t *testing.T) {
	old := runForTest(t, server.Config{
		ID: 1, Dir: t.TempDir(), Cluster: "old", Clock: fastClock{node.NewClock()},
	})
	old.incrWithKey(t, "a")
	file := must(os.Create(filepath.Join(t.TempDir(), "file.snap")))
	if err := errors.Join(old.Backup(t.Context(), file), file.Close()); err != nil {
		t.Fatal(err)
	}
	old.close(t)
	for _, reset := range []bool{false, true} {
		var c server.Config
		var done [2]Restored
		for i := range done { // as for two nodes
			c = must(server.Config{ID: 7, Dir: t.TempDir(), Cluster: "new"}.Complete())
			done[i] = must(Restore(RestoreRequest{
				File: file.Name(), Dir: c.Dir, Cluster: c.Cluster, Members: c.Members(), ResetTime: reset,
				Store: c.Store.Name, Machine: c.Machine.Name, Env: plugins.Env{Node: c.ID},
			}))
		}
		if done[0].Digest != done[1].Digest || (done[0].Ahead == 0) != reset ||
			(done[0].SetBack > time.Hour) != reset {
			t.Errorf("reset %v: got %+v", reset, done)
		}
		n := runForTest(t, server.Config{ID: 7, Dir: c.Dir, Cluster: "new"})
		if got := n.incrWithKey(t, "a"); got != int64(1) {
			t.Errorf("reset %v: a key of the backup gives %v, want 1", reset, got)
		}
		must(n.client.Do(t.Context(), client.Request{Kind: core.RequestProbe}))
		if ahead := time.Until(time.Unix(0, n.group().LogTime)); (ahead < time.Hour) != reset {
			t.Errorf("reset %v: the log is %v ahead", reset, ahead)
		}
		n.close(t)
	}
}
