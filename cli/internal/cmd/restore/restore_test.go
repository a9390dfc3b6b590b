package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting"
)

func runLine(words ...string) (exit.Code, string) {
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	root := &cli.Command{Name: "prog", Subcommands: []*cli.Command{New(s)}}
	code := program.Run(context.Background(), s, root, append([]string{"prog", "restore"}, words...))
	return code, out.String()
}

// file writes a backup of a machine without a script.
func file(t *testing.T) string {
	t.Helper()
	inner, err := scripting.NewEmpty(scripting.Default(), scripting.Config{})
	if err != nil {
		t.Fatal(err)
	}
	machine := session.Wrap(inner)
	defer machine.Close()
	var content bytes.Buffer
	w, err := backup.NewWriter(&content, backup.Meta{
		Cluster: 99, Node: 3, Group: core.DefaultGroup,
		Snapshot: core.SnapshotMeta{
			Position:   core.Position{Term: 4, Index: 30},
			Membership: core.Membership{Members: []core.Member{{ID: 9, Role: core.Voter}}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Release()
	if _, err := snapshot.WriteTo(w); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "file.snap")
	if err := os.WriteFile(path, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestRestoreTakesTheFlagsOfANode restores to each store, with both formats of output.
func TestRestoreTakesTheFlagsOfANode(t *testing.T) {
	path := file(t)
	var digests []string
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		dir := filepath.Join(t.TempDir(), "data")
		code, out := runLine(path, "--id", "1", "--peers", "2,3=h:9", "--cluster", "new",
			"--store", store, "--data", dir, "--output", "json")
		var o outcome
		if err := json.Unmarshal([]byte(out), &o); err != nil || code != exit.OK || o.Index != 30 ||
			o.Term != 4 || strings.Join(o.Members, ",") != "node1,node2,node3" || o.Data != dir {
			t.Errorf("%s: got code %d, %s", store, code, out)
		}
		digests = append(digests, o.Digest)
		code, out = runLine(path, "--id", "1", "--cluster", "new", "--data", dir)
		if code != exit.Usage || !strings.Contains(out, "is not empty") {
			t.Errorf("%s, once more: got code %d, %s", store, code, out)
		}
	}
	if digests[0] == "" || digests[0] != digests[1] || digests[0] != digests[2] {
		t.Errorf("got digests %v", digests)
	}
	code, out := runLine(path, "--id", "5", "--cluster", "new", "--data", t.TempDir())
	if code != exit.OK || !strings.Contains(out, "index=30 term=4 voters=5 digest="+digests[0]) {
		t.Errorf("got code %d, %s", code, out)
	}
	if strings.Contains(out, "calls") {
		t.Errorf("got %s, want no note on outside calls for a state that has none", out)
	}
}

func TestRestoreSaysWhatIsWrong(t *testing.T) {
	path := file(t)
	for _, c := range []struct {
		words []string
		code  exit.Code
		says  string
	}{
		{nil, exit.Usage, "restore: wrong number of arguments: got 0, want [FILE|URL|DIR|-]"},
		{[]string{path, path}, exit.Usage, "restore: wrong number of arguments: got 2"},
		{[]string{path, "--output", "xml"}, exit.Usage, `--output must be table or json, got "xml"`},
		{[]string{path}, exit.Usage, "--id is missing"},
		{[]string{path, "--id", "1", "--peers", "x"}, exit.Usage, `"x" is not the id of a node`},
		{[]string{path, "--id", "1", "--join", "2"}, exit.Usage, "--join: restore starts a new cluster"},
		{[]string{path + "x", "--id", "1"}, exit.Failed, "no such file"},
		{[]string{filepath.Dir(path), "--id", "1"}, exit.Usage, "file://" + filepath.Dir(path)},
		{[]string{path, "--id", "1", "--store", "none"}, exit.Usage, "no store is named"},
	} {
		code, out := runLine(append(c.words, "--data", t.TempDir())...)
		if code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%v: got code %d, %s\nwant code %d, %s", c.words, code, out, c.code, c.says)
		}
	}
}

// TestRestoreDoesNotPassOverAnUnreadableBackup, which may be the newest.
func TestRestoreDoesNotPassOverAnUnreadableBackup(t *testing.T) {
	const good, bad = "20260102T000000.000Z-0000000000000007-node1.snap",
		"20260101T000000.000Z-0000000000000007-node1.snap"
	content, err := os.ReadFile(file(t))
	if err != nil {
		t.Fatal(err)
	}
	dir := archive.Dir(t.TempDir())
	for _, c := range []struct {
		name    string
		content []byte
		code    exit.Code
	}{{good, content, exit.OK}, {bad, content[:20], exit.Corrupt}} {
		for _, name := range []string{c.name, c.name + ".sha256"} {
			if err := dir.Put(t.Context(), name, bytes.NewReader(c.content)); err != nil {
				t.Fatal(err)
			}
		}
		code, out := runLine(dir.String(), "--id", "1", "--cluster", "new", "--data", t.TempDir())
		if code != c.code || !strings.Contains(out, good) || !strings.Contains(out, c.name) {
			t.Errorf("with %s: got code %d, %s", c.name, code, out)
		}
	}
}

func TestRestoreReadsStandardInput(t *testing.T) {
	content, err := os.ReadFile(file(t))
	if err != nil {
		t.Fatal(err)
	}
	temporary := t.TempDir()
	for size, want := range map[int]exit.Code{
		len(content): exit.OK, len(content) - 1: exit.Corrupt, 0: exit.Corrupt,
	} {
		var out strings.Builder
		dir := filepath.Join(t.TempDir(), "data")
		t.Setenv("TMPDIR", temporary)
		s := program.Streams{In: bytes.NewReader(content[:size]), Out: &out, Err: &out}
		code := program.Run(t.Context(), s, New(s),
			[]string{"restore", "-", "--id", "1", "--cluster", "new", "--data", dir})
		_, err := os.Stat(dir)
		left, _ := os.ReadDir(temporary)
		if code != want || (err == nil) != (want == exit.OK) || len(left) > 0 ||
			strings.Contains(out.String(), "standard input") == (want == exit.OK) {
			t.Errorf("%d bytes: got code %d, %s, directory: %v, files %v", size, code, &out, err, left)
		}
	}
}

func TestRestoreWithDiscoverySaysToRestoreNoOtherNode(t *testing.T) {
	path := file(t)
	for flags, want := range map[string]bool{
		"--discover 127.0.0.1,127.0.0.2 --bind 127.0.0.1":               true,
		"--discover 127.0.0.1,127.0.0.2 --bind 127.0.0.1 --output json": true,
		"--id 1 --peers 2,3": false,
	} {
		words := []string{path, "--cluster", "new", "--data", t.TempDir()}
		code, out := runLine(append(words, strings.Fields(flags)...)...)
		if code != exit.OK || strings.Contains(out, "restore no other node") != want {
			t.Errorf("%s: got code %d, %s", flags, code, out)
		}
	}
}

func TestFailedRestoreLeavesNothingInAMistypedDataPath(t *testing.T) {
	parent := t.TempDir()
	code, out := runLine(filepath.Join(t.TempDir(), "missing.tar"), "--bind", "127.0.0.1",
		"--discover", "127.0.0.1,127.0.0.2", "--data", filepath.Join(parent, "data", "node1"))
	if left, err := os.ReadDir(parent); code == exit.OK || err != nil || len(left) > 0 {
		t.Errorf("got code %d, %s, and the files %v, %v", code, out, left, err)
	}
}

func TestInterruptedRestoreSaysHowToGoOn(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	code := program.Run(ctx, s, New(s),
		[]string{"restore", file(t), "--discover", "127.0.0.1", "--insecure", "--data", t.TempDir()})
	if code == exit.OK || !strings.Contains(out.String(), "repeat the command") {
		t.Errorf("got code %d and %s", code, &out)
	}
}
