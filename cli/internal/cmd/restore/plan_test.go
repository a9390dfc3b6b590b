package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/scripting"
)

// rowBytes is the size of a row in a file of setOf.
const rowBytes = 64 << 10

// setOf writes a file of save --all with the machines default, m1, m2 and so on, which have the
// same rows. It returns the path, and the digest of each state.
func setOf(t *testing.T, machines, rows int, lacks ...backupset.Lack) (string, uint64) {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	p, err := moment.NewPlayer(defaults.Machine, core.DefaultGroup)
	check(err)
	defer p.Free()
	p.At.Membership.Members = []core.Member{{ID: 1, Role: core.Voter}}
	install, err := scripting.EncodeInstall(scripting.Default())
	check(err)
	play := func(data []byte) {
		at := core.Position{Term: 1, Index: p.At.Index + 1}
		check(p.Play(&core.Entry{Position: at, Kind: core.EntryCommand, Data: data}))
	}
	play(install)
	for i := range rows {
		put, err := scripting.EncodeCall("put", fmt.Sprint(i), strings.Repeat("x", rowBytes))
		check(err)
		play(put)
	}
	set, backups := backupset.Manifest{Version: backupset.FormatVersion, Lacks: lacks}, [][]byte{}
	for i := range machines {
		m := backupset.Machine{Name: core.DefaultMachine, Index: p.At.Index}
		meta := backup.Meta{Cluster: 1, Node: 1, Group: core.GroupID(i + 1)}
		meta.Taken = time.Now().Add(-time.Hour).UnixNano()
		if i > 0 {
			m.Name, m.Replicas, m.History = fmt.Sprint("m", i), 1, core.HistoryID(i)
			meta.Name, meta.History.ID = m.Name, m.History
		}
		var b bytes.Buffer
		check(p.WriteBackup(&b, p.Describe(meta)))
		m.Bytes = int64(b.Len())
		set.Machines, backups = append(set.Machines, m), append(backups, b.Bytes())
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "all.tar"))
	check(err)
	check(backupset.Write(file, set, time.Now(), func(w io.Writer, m backupset.Machine) error {
		_, err := w.Write(backups[m.History])
		return err
	}))
	check(file.Close())
	return file.Name(), p.Digest()
}

func TestPlanLoadsEveryMachineAndWritesNothing(t *testing.T) {
	path, digest := setOf(t, 3, 1)
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("TMPDIR", dir)
	config := filepath.Join(filepath.Dir(path), "tidelock.ini")
	if err := os.WriteFile(config, []byte("discover = db.invalid\ndata = d\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{nil, {"--config", config}} {
		code, out := runLine(append(flags, path, "--plan")...)
		if code != exit.OK || !strings.Contains(out, "machine m2: index=2 age=1h") ||
			strings.Count(out, fmt.Sprint("digest=", digest)) != 3 ||
			!strings.HasSuffix(out, "\nOK machines=3\n") {
			t.Errorf("%v: got code %d, %s", flags, code, out)
		}
	}
	_, out := runLine(path, "--plan", "--output", "json")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	var got struct {
		Machine, State, Digest string
		AgeMS                  int64 `json:"age_ms"`
	}
	if err := json.Unmarshal([]byte(lines[1]), &got); err != nil || got.Machine != "m1" ||
		got.State != "ok" || got.Digest != fmt.Sprint(digest) || got.AgeMS < time.Hour.Milliseconds() ||
		lines[3] != `{"machines":3,"ok":true}` {
		t.Errorf("got %s, %v", out, err)
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("got the files %v, %v", left, err)
	}
}

func TestPlanGoesOnAfterABadMachine(t *testing.T) {
	path, _ := setOf(t, 3, 4, backupset.Lack{Name: "locks", Reason: "no leader"})
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2] ^= 1
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	code, out := runLine(path, "--plan")
	for _, want := range []string{
		"m1: FAILED", "m2: index=5", "locks: FAILED: the backup lacks it", "2 of 4 machines have failed",
	} {
		if code != exit.Corrupt || !strings.Contains(out, want) || strings.Contains(out, "OK") {
			t.Errorf("got code %d, %s\nwant %q", code, out, want)
		}
	}
	code, out = runLine(path, "--plan", "--output", "json")
	if code != exit.Corrupt || strings.Count(out, `"error":"corrupt"`) != 3 {
		t.Errorf("got code %d, %s", code, out)
	}
}

func TestPlanTellsDamageFromAnUnavailableStore(t *testing.T) {
	scratch := filepath.Join(os.TempDir(), "tidelock-1")
	for err, want := range map[error]exit.Code{
		core.ErrCorrupt:     exit.Corrupt,
		fs.ErrNotExist:      exit.Corrupt,
		archive.ErrNoAnswer: exit.Unavailable,
		fs.ErrPermission:    exit.Unavailable,
		moment.ErrMemory:    exit.Failed,
		exit.ErrUsage:       exit.Usage,
		unloadable(io.EOF):  exit.Failed,

		&fs.PathError{Path: "/mnt/a.snap", Err: syscall.ESTALE}: exit.Unavailable,
		&fs.PathError{Path: scratch, Err: syscall.ENOENT}:       exit.Failed,
	} {
		if got := exit.Of(classify(fmt.Errorf("read: %w", err))); got != want {
			t.Errorf("%v: got code %d, want %d", err, got, want)
		}
	}
	if code, out := runLine("file://"+t.TempDir()+"/unmounted", "--plan"); code != exit.Unavailable {
		t.Errorf("got code %d, %s", code, out)
	}
}

// heapGauge notes the live heap whenever a line is written to it.
type heapGauge struct{ sizes []int64 }

func (g *heapGauge) Write(p []byte) (int, error) {
	runtime.GC()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	g.sizes = append(g.sizes, int64(live[0].Value.Uint64()))
	return len(p), nil
}

func TestPlanFreesEachMachineBeforeTheNext(t *testing.T) {
	const machines, rows = 4, 128
	path, _ := setOf(t, machines, rows)
	var g heapGauge
	_, _ = g.Write(nil)
	s := program.Streams{Out: &g, Err: io.Discard}
	code := program.Run(context.Background(), s, New(s), []string{"restore", path, "--plan"})
	if code != exit.OK || len(g.sizes) != machines+2 ||
		slices.Max(g.sizes)-g.sizes[0] > rows*rowBytes/2 {
		t.Errorf("got code %d, and heaps of %v bytes, for states of %d", code, g.sizes, rows*rowBytes)
	}
}
