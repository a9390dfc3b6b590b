package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// tally counts the commands that contain its word. Without a word it accepts any command and any
// snapshot.
type tally struct {
	word  string
	count int
}

func init() {
	shared := &tally{word: "tick"}
	for name, open := range map[string]func() *tally{
		"ticks": func() *tally { return &tally{word: "tick"} }, "lax": func() *tally { return &tally{} },
		"tocks": func() *tally { return &tally{word: "tock"} }, "shared": func() *tally { return shared },
	} {
		plugins.RegisterMachine(name, func(plugins.Env, struct{}) (core.StateMachine, error) {
			return open(), nil
		})
	}
}

func (m *tally) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		result := core.Result{Failure: &core.Failure{Code: "usage", Message: "say " + m.word}}
		if bytes.Contains(e.Data, []byte(m.word)) {
			m.count++
			result = m.Query(nil)
		}
		dst = append(dst, result)
	}
	return dst, nil
}

func (m *tally) Query([]byte) core.Result {
	return core.Result{Value: value.AppendNumber(nil, float64(m.count))}
}

func (m *tally) Restore(r io.Reader) error {
	if _, err := fmt.Fscanf(r, m.word+" %d", &m.count); err != nil && m.word != "" {
		return fmt.Errorf("%w: %w", core.ErrCorrupt, err)
	}
	return nil
}

func (m *tally) WriteTo(w io.Writer) (int64, error) {
	n, err := fmt.Fprintf(w, "%s %d", m.word, m.count)
	return int64(n), err
}

func (m *tally) Snapshot() (core.Snapshot, error) { return new(*m), nil }
func (*tally) Release()                           {}
func (*tally) Close() error                       { return nil }

// aloneWith configures the only node of a cluster.
func aloneWith(dir, machine string) Config {
	return Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0", Machine: Plugin{Name: machine},
		Store: Plugin{Options: map[string]string{"segment": "64KiB"}},
		Tick:  time.Millisecond, Heartbeat: 5 * time.Millisecond, Election: 20 * time.Millisecond,
	}
}

// live runs a node for one command, and takes a snapshot if asked. It then removes the machine from
// the identity, as earlier versions do.
func live(t *testing.T, dir, machine, command string, snapshot bool) (result any) {
	t.Helper()
	c := aloneWith(dir, machine)
	if snapshot {
		c.SnapshotEntries = 1
	}
	n, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if command == "" {
		_, err = n.Query(t.Context(), "get", "n") // waits for the script
	} else {
		result, err = n.Call(t.Context(), command, "n")
	}
	for err == nil && snapshot && n.Status().Groups[0].SnapshotIndex == 0 {
		_, err = n.Query(t.Context(), "get", "n")
	}
	if err := errors.Join(err, n.Close()); err != nil {
		t.Fatal(err)
	}
	if got := setMachine(t, dir, ""); got != machine {
		t.Errorf("the identity names machine %q, want %q", got, machine)
	}
	return result
}

func setMachine(t *testing.T, dir, machine string) (old string) {
	t.Helper()
	owner := must(nodedir.ReadIdentity(vfs.OS(), dir))
	old, owner.Machine = owner.Machine, machine
	if err := owner.Write(vfs.OS(), dir); err != nil {
		t.Fatal(err)
	}
	return old
}

func wantRefusal(t *testing.T, dir, machine, why string) {
	t.Helper()
	n, err := Start(t.Context(), aloneWith(dir, machine))
	if err == nil {
		t.Fatalf("machine %s runs: %v", machine, n.Close())
	}
	if c, ok := errors.AsType[*ConfigError](err); !ok || c.Field != "Machine" ||
		!strings.Contains(err.Error(), why) {
		t.Errorf("machine %s: got %v, want %q", machine, err, why)
	}
}

func TestDirectoryRefusesAnotherMachine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	live(t, dir, "ticks", "tick", false)
	setMachine(t, dir, "ticks")
	wantRefusal(t, dir, "lua", "the data belong to machine ticks, but this node is configured for lua")
	wantRefusal(t, dir, "lax", "set Config.Machine to ticks")
	if got := live(t, dir, "ticks", "tick", false); got != int64(2) {
		t.Errorf("got %v, want 2", got)
	}
}

func TestBackupNamesThePluginOfItsMachine(t *testing.T) {
	n := must(Start(t.Context(), aloneWith(t.TempDir(), "ticks")))
	must(n.Call(t.Context(), "tick"))
	var file bytes.Buffer
	if err := errors.Join(n.Backup(t.Context(), &file), n.Close()); err != nil {
		t.Fatal(err)
	}
	if got := must(backup.NewReader(&file, "file")).Meta().Plugin; got != "ticks" {
		t.Errorf("got plugin %q, want ticks", got)
	}
}

func TestEarlierDirectoryRecordsOnlyTheMachineThatReadsIt(t *testing.T) {
	for _, c := range []struct {
		machine, command string
		snapshot         bool
		others           map[string]string
	}{
		{"ticks", "tick", false, map[string]string{
			"lua": "the log does not begin with a script", "tocks": "refuses every command"}},
		{"ticks", "tick", true, map[string]string{
			"lua": "cannot read the snapshot", "tocks": "cannot read the snapshot"}},
		{"lua", "incr", false, map[string]string{"lax": "those of a Lua script", "ticks": "Lua"}},
		{"lua", "incr", true, map[string]string{"lax": "those of a Lua script", "ticks": "Lua"}},
	} {
		dir := filepath.Join(t.TempDir(), "d")
		live(t, dir, c.machine, c.command, c.snapshot)
		for other, why := range c.others {
			wantRefusal(t, dir, other, why)
		}
		if got := live(t, dir, c.machine, c.command, false); got != int64(2) {
			t.Errorf("%+v: got %v, want 2", c, got)
		}
	}
}

// TestScriptBeforeTheCommandsOfAnotherMachine: an earlier version was first started without its
// machine.
func TestScriptBeforeTheCommandsOfAnotherMachine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	live(t, dir, "lua", "", false)
	wantRefusal(t, dir, "tocks", "those of a Lua script")
	setMachine(t, dir, "tocks")
	live(t, dir, "tocks", "tock", false)
	wantRefusal(t, dir, "lua", "refuses every command")
	live(t, dir, "tocks", "tock", false)
}

func TestTrialLeavesNoTraceInASharedMachine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	live(t, dir, "ticks", "tick", false)
	machine := must(plugins.OpenMachine("shared", plugins.Env{}, nil))
	machine.(*tally).count = 0
	if got := live(t, dir, "shared", "tick", false); got != int64(2) {
		t.Errorf("got %v, want 2", got)
	}
}

// TestRefusedNodeMayChangeItsMachine, because it has no entries.
func TestRefusedNodeMayChangeItsMachine(t *testing.T) {
	c := aloneWith(filepath.Join(t.TempDir(), "d"), "")
	c.Peers, c.Listen = []Peer{{ID: 2, Addr: "127.0.0.1:2"}}, "127.0.0.1:1"
	c.Transports = []Plugin{{Name: "memory", Options: map[string]string{"network": c.Dir}}}
	for _, c.Machine.Name = range []string{"lua", "ticks"} {
		if err := must(Start(t.Context(), c)).Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := setMachine(t, c.Dir, ""); got != "ticks" {
		t.Errorf("the identity names machine %q", got)
	}
}

func TestOnlyTheFirstStartChecksTheZonesOfTheScript(t *testing.T) {
	dir, file := filepath.Join(t.TempDir(), "d"), filepath.Join(t.TempDir(), "s.lua")
	write(t, file, `return { name = "s", version = 1, commands = { x = function() end },
		internal = { t = function() end }, schedules = { t = { "0 9 * * *", zone = "New/Place" } } }`)
	c := aloneWith(dir, "lua")
	c.Machine.Options = map[string]string{"script": file}
	start := func() error {
		n, err := Start(t.Context(), c)
		if err != nil {
			return err
		}
		return n.Close()
	}
	for range 2 { // a refused start is not the first
		if err := start(); !errors.Is(err, zoneinfo.ErrUnknownZone) {
			t.Fatalf("without data: got %v, want an unknown zone", err)
		}
	}
	live(t, dir, "lua", "", false)
	if err := start(); err != nil {
		t.Errorf("with data: %v", err)
	}
}
