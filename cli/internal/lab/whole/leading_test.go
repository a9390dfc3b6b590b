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
	"github.com/tidelock-raft/tidelock/core/directory"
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

// crawl gives node 1 a slow disk.
func crawl(c *server.Config) {
	if c.ID == 1 {
		c.Store = server.Plugin{Name: "crawling"}
	}
}

func TestPreferredLeaderWithASlowDiskHandsOver(t *testing.T) {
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

func TestWantedLeaderOfANamedMachineWithASlowDiskHandsOver(t *testing.T) {
	withFleet(t, 3, crawl, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", counter, 3)
		shop := func(node core.NodeID) core.GroupStatus {
			return must(f.Host(node).Node.Machine(t.Context(), "shop")).Status().Groups[0]
		}
		transfer := func() error {
			_, err := must(f.Host(2).Node.Machine(t.Context(), "shop")).Do(t.Context(), core.Request{
				Kind: core.RequestTransfer, Data: directory.Encode(core.Transfer{To: 1}),
			})
			return err
		}
		slowDown := func() {
			for end := time.Now().Add(12 * time.Second); time.Now().Before(end); {
				must(f.CallOn(2, "shop", "add", "k"))
				f.Pass(100 * time.Millisecond)
			}
		}
		f.Settle()
		f.Await("node 1 leads", transfer)
		slowDown()
		handed := shop(2)
		f.Pass(5 * time.Minute)
		if g := shop(2); g.Leader < 2 || g.Term != handed.Term {
			t.Fatalf("node %d leads in term %d, want another than node 1 in term %d", g.Leader, g.Term,
				handed.Term)
		}
		if err := transfer(); !strings.Contains(fmt.Sprint(err), "its disk is slow") {
			t.Errorf("a transfer to node 1 returns %v, want a refusal", err)
		}
		f.Pass(6 * time.Minute)
		if leader := shop(2).Leader; leader != 1 {
			t.Fatalf("node %d leads after the 10 minutes, want node 1", leader)
		}

		// A move that leaves only the slow node ends without waiting for the 10 minutes.
		slowDown()
		f.Check(f.Ask(2, directory.Request{
			Verb: directory.Set, Name: "shop", Replicas: 1, Nodes: []core.NodeID{1},
		}, new(any)))
		f.Pass(30 * time.Second)
		if g := shop(1); g.Leader != 1 || len(g.Members) != 1 {
			t.Errorf("node %d leads %d members, want node 1 alone", g.Leader, len(g.Members))
		}
	})
}
