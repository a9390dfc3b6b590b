package server

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// alone returns c as the configuration of the only node of a new cluster.
func alone(t *testing.T, c Config) Config {
	c.ID, c.Dir, c.Listen, c.APIListen = 1, t.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
	return c
}

// createOn creates a machine, and returns the node for it.
func createOn(t *testing.T, n *Node, name string, src scripting.Source) *Node {
	must(n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(
		directory.Request{Verb: directory.Create, Name: name, Script: src.Text})}))
	return must(n.Machine(t.Context(), name))
}

func TestFurtherMachineCallsAService(t *testing.T) {
	c := paying(t, func(http.ResponseWriter, *http.Request) {})
	c.Machine = Plugin{}
	n := must(Start(t.Context(), alone(t, c)))
	defer n.Close()
	payments := createOn(t, n, "payments", payer(1, "bank"))
	must(payments.Call(t.Context(), "pay"))
	for end := time.Now().Add(patience); valueOf(t, payments, core.RequestQuery, "answers") != "1"; {
		if time.Now().After(end) {
			t.Fatalf("no answer: %+v", payments.Status().Services)
		}
	}
	if got := payments.Status().Services; len(got) != 1 || !got[0].IsDeclared || got[0].IsPaused {
		t.Errorf("got the services %+v", got)
	}
	if got := n.Status().Services; len(got) != 1 || got[0].IsDeclared {
		t.Errorf("the default machine has the services %+v", got)
	}
	view := must(n.OnMachine(t.Context(), "payments"))
	if d, err := api.Describe(t.Context(), view); err != nil || d.Name != "payer" {
		t.Errorf("got the description %+v, %v", d, err)
	}
}

func TestDataDirectoryRecordsItsReplicas(t *testing.T) {
	c := alone(t, Config{})
	path := filepath.Join(c.Dir, nodedir.ReplicasName)
	format := func() int { return must(nodedir.ReadIdentity(vfs.OS(), c.Dir)).Format }
	n := must(Start(t.Context(), c))
	defer n.Close()
	must(n.Call(t.Context(), "put", "k", "default"))
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || format() != 1 {
		t.Errorf("with one machine: got %v and format %d", err, format())
	}
	must(createOn(t, n, "a", scripting.NewestKV()).Call(t.Context(), "put", "k", "a"))
	if err := n.Close(); err != nil || format() != 2 {
		t.Fatalf("got %v and format %d", err, format())
	}
	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	_, err := Start(t.Context(), c)
	if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), path) {
		t.Fatalf("without the file: got %v", err)
	}
	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	n = must(Start(t.Context(), c))
	defer n.Close()
	for _, name := range []string{"a", core.DefaultMachine} {
		if got, err := must(n.Machine(t.Context(), name)).Query(t.Context(), "get", "k"); got != name {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
}
