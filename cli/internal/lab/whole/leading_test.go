package whole

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// crawlingStore is the store wal with writes of 300 ms.
type crawlingStore struct{ core.RoomStore }

func (s crawlingStore) Write(batch []core.Update) error {
	<-time.After(300 * time.Millisecond)
	return s.RoomStore.Write(batch)
}

func init() {
	plugins.RegisterStore("crawling", func(e plugins.Env, _ struct{}) (core.Store, error) {
		store, err := plugins.OpenStore("wal", e, map[string]string{"segment": SegmentBytes})
		if err != nil {
			return nil, err
		}
		return crawlingStore{store.(core.RoomStore)}, nil
	})
}

// leaderJobs records the calls of server.Config.OnLeader that are running.
type leaderJobs struct {
	mu      sync.Mutex
	running map[string]bool // MACHINE@NODE
}

func (j *leaderJobs) adjust(c *server.Config) {
	id := c.ID
	c.OnLeader = func(ctx context.Context, machine string, _ core.Term) {
		key := fmt.Sprint(machine, "@", id)
		j.mu.Lock()
		j.running[key] = true
		j.mu.Unlock()
		<-ctx.Done()
		j.mu.Lock()
		delete(j.running, key)
		j.mu.Unlock()
	}
}

func (j *leaderJobs) want(f *fleet, want string) {
	f.t.Helper()
	f.Pass(10 * time.Second)
	j.mu.Lock()
	defer j.mu.Unlock()
	if got := strings.Join(slices.Sorted(maps.Keys(j.running)), " "); got != want {
		f.t.Errorf("got the calls %q, want %q", got, want)
	}
}

func TestOnLeaderRunsWhereTheLeaderIs(t *testing.T) {
	jobs := &leaderJobs{running: map[string]bool{}}
	withFleet(t, 4, jobs.adjust, func(t *testing.T, f *fleet) {
		jobs.want(f, "default@1")
		f.Host(1).Kill()
		jobs.want(f, "default@2")
		f.Host(1).Start()
		jobs.want(f, "default@1")
		f.change(core.ChangeStep{Op: core.ChangeRemove, Node: 1})
		jobs.want(f, "default@2")
		f.isolate(2)
		jobs.want(f, "default@3")
	})
}

func TestPreferredLeaderWithASlowDiskHandsOver(t *testing.T) {
	crawl := func(c *server.Config) {
		if c.ID == 1 {
			c.Store = server.Plugin{Name: "crawling"}
		}
	}
	withFleet(t, 3, crawl, func(t *testing.T, f *fleet) {
		f.Pass(5 * time.Second)
		if leader := f.Host(2).Group().Leader; leader != 1 {
			t.Fatalf("node %d leads at first, want node 1", leader)
		}
		for end := time.Now().Add(12 * time.Second); time.Now().Before(end); {
			f.put("k", "v")
			f.Pass(100 * time.Millisecond)
		}
		f.wantCauses("disk_slow[1]")
		f.Pass(time.Minute)
		g := f.Host(2).Group()
		if plan := diagnose.PlanTransfer(g, 2, 0); g.Leader != 2 || plan.To != 3 {
			t.Errorf("node %d leads, and a transfer would go to node %d; want 2 and 3", g.Leader, plan.To)
		}
	})
}
