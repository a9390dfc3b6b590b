package discovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// hostsOfWaitingNodes returns the configurations of restores beside three nodes that wait.
func hostsOfWaitingNodes(t *testing.T) (configs []RestoreConfig) {
	var agents []*Agent
	var names []string
	for i := range 3 {
		c := configFor(t)
		c.Addrs.Advertised = core.Addr(fmt.Sprintf("host%d:9001", i))
		agents = append(agents, openAgent(t, c))
		names = append(names, agents[i].config.Address)
	}
	for _, a := range agents {
		a.config.Names = names
		init := InitConfig{a.config.Network, names, a.config.Address, a.config.Cluster, nil}
		configs = append(configs, RestoreConfig{init, a.config.Path, time.Minute, func(string) {}})
	}
	for _, a := range agents {
		a.survey(t.Context())
	}
	return configs
}

func TestOneOfSeveralRestoresFoundsTheCluster(t *testing.T) {
	errSource := errors.New("the source has failed")
	var writing, attempts, founded, refused atomic.Int32
	write := func(dir, _ string) error {
		defer writing.Add(-1)
		if writing.Add(1) > 1 {
			t.Error("two restores write at once")
		}
		if attempts.Add(1) == 1 {
			return errSource
		}
		writeNode(t, dir, 1, false)
		writeFile(t, nodedir.RestoreRecord(dir))
		return nil
	}
	var running sync.WaitGroup
	for _, c := range hostsOfWaitingNodes(t) {
		running.Go(func() {
			r, err := OpenRestore(t.Context(), c)
			if err == nil {
				err = errors.Join(r.Found(t.Context(), write), r.Close())
			}
			switch {
			case err == nil:
				founded.Add(1)
			case errors.Is(err, ErrHasData):
				refused.Add(1)
			case !errors.Is(err, errSource):
				t.Error(err)
			}
		})
	}
	running.Wait()
	if attempts.Load() != 2 || founded.Load() != 1 || refused.Load() != 1 {
		t.Errorf("got %d attempts, %d founders and %d refusals, want 2, 1 and 1", attempts.Load(),
			founded.Load(), refused.Load())
	}
}

func TestRestoreExcludesInitUntilItEnds(t *testing.T) {
	c := hostsOfWaitingNodes(t)[1]
	r := must(OpenRestore(t.Context(), c))
	choose := func() error {
		_, err := chooseFounder(r.client.survey(t.Context(), r.from), c.Cluster)
		return err
	}
	left := filepath.Join(c.Path, nodedir.RestoreStagingName, "default.snap")
	writeFile(t, left)
	if err := choose(); !errors.Is(err, ErrNotReady) || !strings.Contains(err.Error(), c.Local) {
		t.Errorf("during the restore: got %v", err)
	}
	must(os.Stat(left))
	check(t, r.unlock()) // as if the command was killed
	check(t, choose())
	if _, err := os.Stat(left); err == nil {
		t.Error("the files of the killed command are kept")
	}
	check(t, r.Close())
}

func TestRestoreRefusesAnotherDataPath(t *testing.T) {
	c := hostsOfWaitingNodes(t)[0]
	c.Path = t.TempDir()
	if _, err := OpenRestore(t.Context(), c); !strings.Contains(fmt.Sprint(err), "does not see") {
		t.Errorf("got %v", err)
	}
}

func TestRestoredNodeIsFormingUnlessItWasRecovered(t *testing.T) {
	d := directory{t.TempDir(), nodedir.Identity{Forming: true, History: core.History{After: 7}}}
	if !d.isForming(vfs.OS()) {
		t.Error("a restored founder serves alone")
	}
	writeFile(t, filepath.Join(d.path, nodedir.AuditName))
	if d.isForming(vfs.OS()) {
		t.Error("a node that version 0.7 has recovered does not serve")
	}
}
