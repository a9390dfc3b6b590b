package datadir

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// interrupted returns the files of testdata/interrupted.tar.gz by their paths. See interrupted.sh.
func interrupted(t *testing.T) map[string][]byte {
	t.Helper()
	packed := must(os.ReadFile("testdata/interrupted.tar.gz"))
	files, r := map[string][]byte{}, tar.NewReader(must(gzip.NewReader(bytes.NewReader(packed))))
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		noError(t, err)
		switch name := strings.TrimPrefix(h.Name, "./"); h.Typeflag {
		case tar.TypeReg:
			files[name] = must(io.ReadAll(r))
		case tar.TypeLink:
			files[name] = files[strings.TrimPrefix(h.Linkname, "./")]
		}
	}
}

// unpack returns the directories of nodes 1 and 2 in a state of interrupted.
func unpack(t *testing.T, state string) []string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range interrupted(t) {
		if rest, ok := strings.CutPrefix(name, state+"/"); ok {
			path := filepath.Join(dir, rest)
			noError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			write(t, path, string(content))
		}
	}
	return []string{filepath.Join(dir, "node1"), filepath.Join(dir, "node2")}
}

func TestInterruptedRecoveryOfAnEarlierReleaseIsRecovered(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(interrupted(t))) {
		state, ok := strings.CutSuffix(name, "/node1/"+nodedir.IdentityName)
		if !ok {
			continue
		}
		t.Run(state, func(t *testing.T) {
			dirs := unpack(t, state)
			r := RecoverRequest{Addresses: map[core.NodeID]core.Addr{1: freeAddr(t), 2: freeAddr(t)}}
			hosts := [][]string{dirs}
			if strings.Contains(state, "only-host") {
				files := describeEach(t, dirs)
				hosts = [][]string{{dirs[0], files[0], files[1]}, {dirs[1], files[0], files[1]}}
			}
			var done Recovery
			for _, r.Paths = range hosts {
				r.Confirm = ""
				r.Confirm = must(Recover(r)).Confirm
				done = must(Recover(r))
			}
			checkHistory(t, dirs[done.Machines[0].Kept[0]-1], done.History)
			if hasShop := strings.Contains(state, "shop"); hasShop != (len(done.Machines) == 2) {
				t.Errorf("got the machines %+v", done.Machines)
			}
			checkServed(t, dirs, done)
		})
	}
}

func freeAddr(t *testing.T) core.Addr {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	noError(t, l.Close())
	return core.Addr(l.Addr().String())
}

// checkHistory checks that a node which learns the history from the log arrives at the new one.
func checkHistory(t *testing.T, dir string, want core.History) {
	t.Helper()
	data := must(Open(t.Context(), dir, nil))
	defer data.Close()
	var got core.History
	state := must(data.Store.State(core.DefaultGroup))
	for e, err := range nodedir.Entries(data.Store, state.Start.Index+1, state.Last.Index+1) {
		noError(t, err)
		if e.Kind == core.EntryNoop {
			got = got.Continue(core.DecodeHistory(e.Data))
		}
	}
	if got != want {
		t.Errorf("the log leads to the history %+v, want %+v", got, want)
	}
}

// checkServed starts the nodes, and checks that each gets the newest write of each machine.
func checkServed(t *testing.T, dirs []string, done Recovery) {
	t.Helper()
	var nodes []*running
	for i, n := range done.Nodes {
		nodes = append(nodes, runForTest(t, server.Config{
			ID: n.Node, Dir: dirs[i], Listen: string(n.Addr),
			Store: smallSegments,
		}))
		defer nodes[i].close(t)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, n := range nodes {
		for _, m := range done.Machines {
			n.awaitNewValue(ctx, t, m.Name)
		}
	}
}

// awaitNewValue waits until a node votes in a machine whose key k has the value new.
func (r *running) awaitNewValue(ctx context.Context, t *testing.T, machine string) {
	t.Helper()
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		var value any
		m, err := r.Machine(ctx, machine)
		if err == nil {
			value, err = m.Query(ctx, "get", "k")
		}
		if value == "new" && m.Status().Groups[0].Role != "learner" {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("machine %s: got %v, %v", machine, value, err)
		}
	}
}

// TestCopyFromBeforeAFinishedRecoveryIsRefused, because no log awaits it.
func TestCopyFromBeforeAFinishedRecoveryIsRefused(t *testing.T) {
	const state = "0.10-shop/node2-wal.before-CODE.new"
	dirs, older := unpack(t, state), unpack(t, state)
	recoverFrom(t, dirs...)
	_, err := Recover(RecoverRequest{Paths: []string{dirs[0], older[1]}})
	if err == nil || !strings.Contains(err.Error(), "a recovery lies between") {
		t.Errorf("got %v", err)
	}
}

// TestStartAfterAnInterruptedRecoveryDoesNoHarm, although it may create an empty store.
func TestStartAfterAnInterruptedRecoveryDoesNoHarm(t *testing.T) {
	dirs := unpack(t, "0.10/node1-snapshots")
	_, err := server.Start(t.Context(), server.Config{ID: 1, Dir: dirs[0], Store: smallSegments})
	if !errors.Is(err, core.ErrCorrupt) {
		t.Fatalf("got %v, want that the node misses its log", err)
	}
	noError(t, os.MkdirAll(filepath.Join(dirs[0], "wal"), 0o700))
	recoverFrom(t, dirs...)
}
