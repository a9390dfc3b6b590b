package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// hangHooks has a func() by data directory, which the machines below call once in order to hang.
var hangHooks sync.Map

// hanging is a tally that calls its hook for the command hang, and for a snapshot.
type hanging struct {
	tally
	hook func()
}

func (m *hanging) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		if bytes.Contains(e.Data, []byte("hang")) {
			m.hook()
		}
	}
	return m.tally.Apply(dst, entries)
}

func (m *hanging) Snapshot() (core.Snapshot, error) {
	m.hook()
	return m.tally.Snapshot()
}

func init() {
	hookOf := func(e plugins.Env) func() {
		return func() {
			if hook, ok := hangHooks.LoadAndDelete(filepath.Dir(e.Dir)); ok {
				hook.(func())()
			}
		}
	}
	plugins.RegisterMachine("hanging", func(e plugins.Env, _ struct{}) (core.StateMachine, error) {
		return &hanging{tally{word: "tick"}, hookOf(e)}, nil
	})
	plugins.RegisterMachine("spec", func(e plugins.Env, _ struct{}) (core.StateMachine, error) {
		hang := func(*int) { hookOf(e)() }
		return gomachine.New(gomachine.Spec{
			Name: "spec", State: 0, Queries: map[string]any{"peek()": hang},
			Commands: map[string]any{"hang()": hang, "tick()": func(n *int) int { *n++; return *n }},
		})
	})
	plugins.RegisterMachine("filing", func(e plugins.Env, _ struct{}) (core.StateMachine, error) {
		write := func(*int) error { return os.WriteFile(filepath.Join(e.Dir, "counter"), nil, 0o600) }
		return gomachine.New(gomachine.Spec{
			Name: "filing", State: 0, Commands: map[string]any{"write()": write},
		})
	})
}

// whyOf returns the findings of cluster why about a single node.
func whyOf(n *Node) string {
	status := n.Status()
	return fmt.Sprint(diagnose.NewView([]diagnose.Node{{ID: 1, Status: &status}}).Findings())
}

func eventually(t *testing.T, what string, isSo func() bool) {
	t.Helper()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(time.Minute); !isSo(); <-ticker.C {
		if time.Now().After(end) {
			t.Fatalf("no %s within a minute", what)
		}
	}
}

func TestCloseGivesUpOnACallOfItsOwnNodeButNotOnASnapshot(t *testing.T) {
	t.Parallel()
	c := aloneWith(t.TempDir(), "hanging")
	c.SnapshotEntries = 1
	hasBegun, mayEnd, closed := make(chan bool), make(chan bool), make(chan error, 1)
	hangHooks.Store(c.Dir, func() { close(hasBegun); <-mayEnd })
	saving := must(Start(t.Context(), c))
	go saving.Call(t.Context(), "tick")
	<-hasBegun
	go func() { closed <- saving.Close() }()

	var cases sync.WaitGroup // t.Parallel would run only as many as there are processors
	for _, c := range []struct{ machine, function, want string }{
		{"spec", "hang", `the command "hang"`}, {"hanging", "hang", `the command "hang"`},
		{"spec", "peek", `the query "peek"`},
	} {
		cases.Go(func() {
			t.Run(c.machine+" "+c.function, func(t *testing.T) {
				closeStuck(t, c.machine, c.function, c.want)
			})
		})
	}
	cases.Wait()
	close(mayEnd)
	if err := <-closed; err != nil {
		t.Errorf("after a snapshot that took longer than %v: %v", stopWait, err)
	}
}

// closeStuck closes a node whose function waits for a call of that node, and starts it again.
func closeStuck(t *testing.T, machine, function, want string) {
	c := aloneWith(t.TempDir(), machine)
	c.Tick, c.Heartbeat, c.Election = 0, 0, 0
	n := must(Start(t.Context(), c))
	must(n.Call(t.Context(), "tick"))
	ctx, release := context.WithCancel(t.Context())
	defer release()
	hangHooks.Store(c.Dir, func() { n.Query(ctx, "peek") })
	if function == "peek" {
		go n.Query(ctx, function)
	} else {
		go n.Call(ctx, function)
	}
	eventually(t, "finding", func() bool { return strings.Contains(whyOf(n), want) })
	why := whyOf(n)
	if !strings.Contains(why, "calls its own node") || strings.Contains(why, "steps") {
		t.Errorf("got the findings %s", why)
	}
	err := n.Close()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Close returned %v, want it to name %s", err, want)
	}
	if _, err := Start(t.Context(), c); !errors.Is(err, vfs.ErrLocked) {
		t.Fatalf("got %v while the call runs, want %v", err, vfs.ErrLocked)
	}
	release()
	eventually(t, "free directory", func() bool {
		n, err = Start(t.Context(), c)
		return !errors.Is(err, vfs.ErrLocked)
	})
	if err != nil {
		t.Fatal(err)
	}
	count, err := n.Call(t.Context(), "tick")
	if err := errors.Join(err, n.Close()); err != nil || fmt.Sprint(count) != "2" {
		t.Errorf("got %v, %v after the restart, want 2", count, err)
	}
}

func TestFilesOfAMachineAreRefusedAndKept(t *testing.T) {
	for machine, call := range map[string]string{"filing": "write", "spec": "tick"} {
		c := aloneWith(t.TempDir(), machine)
		c.Store.Name = "wal"
		n := must(Start(t.Context(), c))
		must(n.Call(t.Context(), call))
		must(0, n.Close())
		if machine == "filing" {
			_, err := Start(t.Context(), c)
			left := must(os.ReadDir(c.machineDir()))
			if err == nil || !strings.Contains(err.Error(), c.machineDir()) || len(left) != 1 {
				t.Fatalf("got %v and the files %v, want a refusal, and one file", err, left)
			}
			must(0, os.Remove(filepath.Join(c.machineDir(), left[0].Name())))
		}
		must(0, must(Start(t.Context(), c)).Close())
	}
}

func TestFilesOfAStoreAreNotRefused(t *testing.T) {
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		c := aloneWith(t.TempDir(), "spec")
		c.Store, c.SnapshotEntries = Plugin{Name: store}, 2
		for range 2 {
			n := must(Start(t.Context(), c))
			for range 5 {
				must(n.Call(t.Context(), "tick"))
			}
			must(0, n.Close())
			must(0, os.Remove(nodedir.Machine(c.Dir))) // as in the directory of an earlier release
		}
		must(0, os.WriteFile(filepath.Join(c.Dir, store, "counter"), nil, 0o600))
		if _, err := Start(t.Context(), c); err == nil || !strings.Contains(err.Error(), "counter") {
			t.Errorf("%s: got %v, want a refusal of the file", store, err)
		}
	}
}
