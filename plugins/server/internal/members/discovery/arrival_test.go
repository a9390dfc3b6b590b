package discovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// parts write the files of the directory of node 2.
var parts = map[string]func(*testing.T, string){
	"identity": func(t *testing.T, dir string) { writeNode(t, dir, 2, false) },
	"log":      func(t *testing.T, dir string) { writeFile(t, filepath.Join(dir, "wal", "1.wal")) },
	"incarnation": func(t *testing.T, dir string) {
		check(t, os.MkdirAll(dir, 0o700))
		var runs nodedir.Runs
		runs.Begin(5)
		check(t, runs.Write(vfs.OS(), dir))
	},
}

func writeFile(t *testing.T, path string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o700))
	check(t, os.WriteFile(path, []byte("x"), 0o600))
}

func writeWholeNode(t *testing.T, dir string) {
	for _, write := range parts {
		write(t, dir)
	}
}

// replace puts another directory in the place of a path, as a mount does.
func replace(t *testing.T, path string) {
	check(t, os.Rename(path, filepath.Join(t.TempDir(), "below")))
	check(t, os.Mkdir(path, 0o700))
}

// settle is followPath after the data path has been at rest.
func settle(a *Agent) (string, error) {
	a.mu.Lock()
	a.look()
	a.arrival.changed = time.Now().Add(-settleTime)
	a.mu.Unlock()
	return a.followPath()
}

// checkInactive checks that a node says that it has data, and neither founds nor joins a cluster.
func checkInactive(t *testing.T, a *Agent) {
	t.Helper()
	if d := must(a.answerDescribe(t.Context(), "", describeRequest{})); !d.hasNewData() {
		t.Errorf("got the description %+v", d)
	}
	if err := a.found(); !errors.Is(err, ErrNotReady) {
		t.Errorf("found: got %v", err)
	}
	if _, err := a.take(joinAnswer{Node: 4}); !errors.Is(err, errPathChanged) {
		t.Errorf("take: got %v", err)
	}
}

func TestWaitingNodeUsesACopyOnlyOnceItIsComplete(t *testing.T) {
	for _, order := range []string{
		"identity log incarnation", "identity incarnation log", "log incarnation identity",
		"incarnation identity log",
	} {
		for _, id := range []core.NodeID{0, 2} {
			c := configFor(t)
			c.ID = id
			a := openAgent(t, c)
			for i, part := range strings.Fields(order) {
				if reason, err := settle(a); err != nil || (reason == "") != (i == 0) {
					t.Fatalf("%s, before the %s: got %q, %v", order, part, reason, err)
				}
				parts[part](t, a.dirOf(2))
				checkInactive(t, a)
			}
			if _, err := settle(a); !errors.Is(err, ErrDataAppeared) {
				t.Fatalf("%s: got %v", order, err)
			}
			if seat, _, err := a.Resume(t.Context()); seat.ID != 2 || seat.Dir != a.dirOf(2) {
				t.Errorf("%s: got %+v, %v", order, seat, err)
			}
		}
	}
}

func TestWaitingNodeLeavesDataAloneWhileItChanges(t *testing.T) {
	c := configFor(t)
	a := openAgent(t, c)
	writeWholeNode(t, a.dirOf(2))
	must(a.answerDescribe(t.Context(), "", describeRequest{}))
	a.arrival.changed = time.Now().Add(-settleTime)
	writeFile(t, filepath.Join(a.dirOf(2), "wal", ".2.wal.part"))
	if reason, err := a.followPath(); err != nil || !strings.Contains(reason, "data has appeared") {
		t.Errorf("got %q, %v", reason, err)
	}
	if s := a.Status(); s.Cause != core.WaitsForData {
		t.Errorf("got %+v", s)
	}
}

func TestDataThatHasJustAppearedStopsFoundAndJoin(t *testing.T) {
	for name, commit := range map[string]func(*Agent) error{
		"found": (*Agent).found,
		"join":  func(a *Agent) error { _, err := a.take(joinAnswer{Node: 1}); return err },
	} {
		a := openAgent(t, configFor(t))
		writeWholeNode(t, a.dirOf(2))
		err := commit(a)
		if _, missing := os.Stat(a.dirOf(1)); err == nil || missing == nil {
			t.Errorf("%s: got %v, and for its directory %v", name, err, missing)
		}
	}
}

func TestMountWhileTheIdentityIsWrittenStopsFound(t *testing.T) {
	c := configFor(t)
	c.FS = afterRename{vfs.OS(), func() { replace(t, c.Path) }}
	if a := openAgent(t, c); !errors.Is(a.found(), ErrNotReady) || a.IsFounder() {
		t.Errorf("got %+v", a.Status())
	}
}

// afterRename is a file system that calls a function after each rename.
type afterRename struct {
	vfs.FS
	then func()
}

func (f afterRename) Rename(from, to string) error {
	defer f.then()
	return f.FS.Rename(from, to)
}

func TestWaitingNodeLocksAVolumeThatIsMountedLater(t *testing.T) {
	c := configFor(t)
	a := openAgent(t, c)
	replace(t, c.Path)
	other := must(Open(c))
	if reason, _ := settle(a); !strings.Contains(reason, "in use by another node") {
		t.Errorf("beside another node: got %q", reason)
	}
	check(t, other.Close())
	if reason, err := settle(a); reason != "" || err != nil {
		t.Errorf("alone: got %q, %v", reason, err)
	}
	if _, err := Open(c); err == nil {
		t.Fatal("the volume is not locked")
	}
	check(t, a.found())
}

func TestWaitingNodeSeesAVolumeOverItsWorkingDirectory(t *testing.T) {
	c := configFor(t)
	home := c.Path
	t.Chdir(home)
	c.Path = "data"
	a := openAgent(t, c)
	replace(t, home)
	writeWholeNode(t, DirOf(filepath.Join(home, "data"), 2))
	if _, err := settle(a); !errors.Is(err, ErrDataAppeared) {
		t.Errorf("got %v", err)
	}
}

func TestOtherFilesInTheDataPathAreNoData(t *testing.T) {
	c := configFor(t)
	a := openAgent(t, c)
	writeFile(t, filepath.Join(c.Path, "node.log"))
	writeWholeNode(t, filepath.Join(c.Path, "node2.old"))
	check(t, a.found())
}

func TestFailedStartIsRepeatedAfterTheNextChange(t *testing.T) {
	a := openAgent(t, configFor(t))
	writeWholeNode(t, a.dirOf(2))
	_, _ = settle(a)
	a.WaitForRest(errors.New("a segment is missing"))
	if reason, _ := settle(a); !strings.Contains(reason, "a segment is missing") {
		t.Errorf("got %q", reason)
	}
	writeFile(t, filepath.Join(a.dirOf(2), "wal", "2.wal"))
	if _, err := settle(a); !errors.Is(err, ErrDataAppeared) {
		t.Errorf("got %v", err)
	}
}

func TestNoClusterFormsBesideDataThatHasAppeared(t *testing.T) {
	s := waitingNodes(4)
	s.nodes[3].IsChanging = true
	if _, err := chooseFounder(s, "tidelock"); !errors.Is(err, ErrNotReady) {
		t.Errorf("after a change: got %v", err)
	}
	s.nodes[3].HasData = true
	if _, err := chooseFounder(s, "tidelock"); !errors.Is(err, ErrHasData) {
		t.Errorf("with data: got %v", err)
	}
	if _, _, reason := chooseLeader(s, s.nodes[1].description); strings.Contains(reason, "init") {
		t.Errorf("another waiting node: got %s", reason)
	}
	founder := s.nodes[0]
	founder.become(1, 7)
	founder.Leads = true
	for _, state := range []string{core.DiscoveryForming, core.DiscoveryMember} {
		founder.State = state
		joins := state == core.DiscoveryMember
		if leader, _, reason := chooseLeader(s, s.nodes[1].description); (leader != nil) != joins {
			t.Errorf("the leader is %s: got %v, %s", state, leader, reason)
		}
	}
}
