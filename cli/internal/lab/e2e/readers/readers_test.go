//go:build released

package readers

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting"
)

// programVariable makes the test binary act as tidelock, with the plugins of this package.
const programVariable = "READERS_AS_TIDELOCK"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) != "" {
		cli.Main() // exits
	}
	m.Run()
}

// must panics on an error, so that calls can be nested.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func asJSON(v any) string { return string(must(json.Marshal(v))) }

// codeOf returns the code with which a call has failed.
func codeOf(_ any, err error) string {
	if f, ok := errors.AsType[*core.Failure](err); ok {
		return f.Code
	}
	return fmt.Sprint(err)
}

// reader has a copy of the data of one release, and collects what a test prints.
type reader struct {
	*testing.T
	release string // the directory of the release
	dir     string // the unpacked data
	printed strings.Builder
}

// open unpacks an archive of a release. The test fails unless it prints the file printed.
func open(t *testing.T, commit, archive string) *reader {
	t.Helper()
	r := &reader{T: t, release: filepath.Join("../testdata/released", commit), dir: t.TempDir()}
	tar := exec.Command("tar", "-xzf", filepath.Join(r.release, "program", archive),
		"--no-same-owner", "-C", r.dir)
	if output, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, output)
	}
	want := must(os.ReadFile(filepath.Join(r.release, "program", "printed")))
	t.Cleanup(func() {
		if got := r.printed.String(); got != string(want) {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
	return r
}

func (r *reader) print(words ...any) { fmt.Fprintln(&r.printed, words...) }

// file returns a file of the archive.
func (r *reader) file(name string) []byte { return must(os.ReadFile(filepath.Join(r.dir, name))) }

// script returns a script in the directory of the release.
func (r *reader) script(path string) scripting.Source {
	return must(scripting.ReadSource(filepath.Join(r.release, path)))
}

// tidelock runs a command, and returns its standard output.
func (r *reader) tidelock(input string, args ...string) []byte {
	r.Helper()
	command := exec.CommandContext(r.Context(), must(os.Executable()), args...)
	var messages bytes.Buffer
	command.Env = []string{programVariable + "=1"}
	command.Stdin, command.Stderr = strings.NewReader(input), &messages
	output, err := command.Output()
	if err != nil && len(output) == 0 {
		r.Fatalf("tidelock %s: %v\n%s", strings.Join(args, " "), err, &messages)
	}
	return output
}

// printDigest prints what the log in a data directory replays to.
func (r *reader) printDigest(dir string) {
	r.Helper()
	var replayed struct {
		Digest string
		Index  core.Index
	}
	output := r.tidelock("", "log", "replay", filepath.Join(r.dir, dir), "--output", "json")
	if err := json.Unmarshal(output, &replayed); err != nil {
		r.Fatal(err)
	}
	r.print("digest:", replayed.Digest, "at", uint64(replayed.Index))
}

// withNode runs the only node of a cluster on a data directory, until use returns.
func (r *reader) withNode(dir, machine string, use func(*server.Node)) {
	node := must(server.Start(r.Context(), server.Config{
		ID: 1, Dir: filepath.Join(r.dir, dir), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Machine: server.Plugin{Name: machine}, DiskReserve: 8 << 20,
	}))
	defer func() {
		if err := node.Close(); err != nil {
			r.Error(err)
		}
	}()
	use(node)
}

// machine is a Lua machine without a node. Its entries have the times that a test gives them.
type machine struct {
	*scripting.Machine
	index core.Index // of the last entry
}

// empty returns a machine that has applied nothing.
func (r *reader) empty() *machine {
	m := &machine{Machine: must(scripting.NewEmpty(scripting.NewestKV(), scripting.Config{}))}
	r.Cleanup(func() { m.Close() })
	return m
}

// restored returns the machine in a snapshot, which goes on after the entry with this index.
func (r *reader) restored(file string, index core.Index) *machine {
	r.Helper()
	m := r.empty()
	if err := m.Restore(bytes.NewReader(r.file(file))); err != nil {
		r.Fatal(err)
	}
	m.index = index
	return m
}

// apply applies a command in the next entry.
func (m *machine) apply(timeNS int64, command []byte) core.Result {
	m.index++
	return must(m.Apply(nil, []core.Entry{{
		Position: core.Position{Index: m.index, Term: 3}, Kind: core.EntryCommand,
		Time: timeNS, Data: command,
	}}))[0]
}

func (m *machine) query(name string, args ...any) any {
	return must(scripting.DecodeValue(m.Query(call(name, args...)).Value))
}

// call encodes a call. Its arguments keep their empty objects and nulls.
func call(name string, args ...any) []byte {
	return must(scripting.EncodeCallIn(scripting.NewestLanguage, name, args...))
}

// outcome returns "ok", or the code of the failure.
func outcome(r core.Result) string {
	if r.Failure != nil {
		return r.Failure.Code
	}
	return "ok"
}
