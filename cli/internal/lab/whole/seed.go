package whole

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Result is what a seed has led to.
type Result struct {
	Story    string         // the options, and each fault with its time
	Faults   map[string]int // how often each was injected
	Verdicts []rules.Verdict
}

const (
	// faultTime is the time after which no further fault begins.
	faultTime = 25 * time.Second
	// backupEvery is the period of scheduled backups.
	backupEvery = 3 * time.Second
)

// world is a cluster under a seed.
type world struct {
	*Cluster
	workload *rules.Workload
	truth    rules.Truth
	r        *rand.Rand
	start    time.Time
	setUp    time.Time // earlier backups lack the users
	story    strings.Builder
	faults   map[string]int
	newest   core.NodeID // the highest id so far

	backups   string // see rules.Config.BackupDir
	snapshots int    // entries between snapshots; zero: the default
}

// RunSeed runs a cluster with clients, injects faults, heals them, and checks the rules. log may
// be nil.
//
// The seed determines the options, the faults and the random numbers of clients, nodes and network.
// It does not determine the order in which goroutines run at one instant, nor ids that are drawn by
// the system. So two runs differ in details, and a fault may strike another leader.
func RunSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 0))
	w := &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 0, 40, 150)}
	o := Options{
		Nodes: pick(r, 3, 3, 3, 3, 3, 5), Seed: seed, Script: rules.Script(1), Log: log,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	hasAccess, hasBackups := r.IntN(3) > 0, r.IntN(2) == 0
	fmt.Fprintf(&w.story, "seed %d: %d nodes, latency %v, access control %t, scheduled backups %t, "+
		"snapshot entries %d\n", seed, o.Nodes, o.Latency, hasAccess, hasBackups, w.snapshots)
	if hasBackups {
		w.backups = tempDir(t)
	}
	o.Adjust = w.adjust
	return w.run(t, w.withLimits(o), func(result *Result) {
		w.begin(hasAccess)
		defer func() { result.Verdicts = w.workload.Finish().Check() }() // it ends the clients
		for w.Pass(w.between(0, backupEvery)); time.Since(w.start) < faultTime; {
			w.episode()
		}
	})
}

// withLimits draws the size of the socket buffers and the delay of apply.
func (w *world) withLimits(o Options) Options {
	r := rand.New(rand.NewPCG(o.Seed, 45))
	o.SocketBytes = pick(r, 0, 4<<10, 64<<10)
	o.ApplyDelay = pick(r, 0, 0, time.Millisecond, 20*time.Millisecond)
	fmt.Fprintf(&w.story, "socket buffers %d, apply delay %v\n", o.SocketBytes, o.ApplyDelay)
	return o
}

// run starts the cluster and its gateway, and calls play, which sets the verdicts.
func (w *world) run(t *testing.T, o Options, play func(*Result)) (result Result) {
	defer func() { // also after t.Fatal
		result.Story = w.story.String()
		if t.Failed() {
			t.Log(result.Story)
		}
	}()
	Run(t, o, func(_ *testing.T, c *Cluster) {
		w.Cluster, w.start, w.newest = c, time.Now(), core.NodeID(o.Nodes)
		for id := range w.newest {
			w.truth.Nodes = append(w.truth.Nodes, rules.Node{ID: id + 1, API: w.Host(id + 1).API})
		}
		w.truth.Gateway.API = GatewayAddr
		w.StartGateway(w.ids()[:1+w.r.IntN(o.Nodes)]...)
		play(&result)
	})
	result.Faults = w.faults
	return result
}

func (w *world) adjust(c *server.Config) {
	c.SnapshotEntries = w.snapshots
	if w.backups == "" {
		return
	}
	dir := filepath.Join(w.backups, c.Cluster)
	if !w.truth.BackupsFail {
		_ = os.MkdirAll(dir, 0o700) // the node reports it otherwise
	}
	c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: backupEvery}
}

// begin starts the clients.
func (w *world) begin(hasAccess bool) {
	var err error
	w.workload, err = rules.Start(rules.Config{
		Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir, Access: hasAccess,
		BackupDir: w.backups, BackupEvery: backupEvery,
	}, w.truth)
	w.check(err)
	w.setUp = time.Now()
}

// tell passes the current truth to the workload, and adds it to the story.
func (w *world) tell(event string) {
	if w.workload != nil {
		w.workload.Tell(w.truth)
	}
	fmt.Fprintf(&w.story, "%8.3fs  %s: %v\n", time.Since(w.start).Seconds(), event, w.truth)
}

func (w *world) ids() (ids []core.NodeID) {
	for _, n := range w.truth.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// node returns the truth about a member.
func (w *world) node(id core.NodeID) *rules.Node {
	for i := range w.truth.Nodes {
		if w.truth.Nodes[i].ID == id {
			return &w.truth.Nodes[i]
		}
	}
	return nil
}

// shuffled returns the members in random order, half of the time with the leader first.
func (w *world) shuffled() []core.NodeID {
	ids := w.ids()
	w.r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	if w.r.IntN(2) == 0 {
		leader := cmp.Or(w.leader(), ids[0])
		for i := range ids {
			if ids[i] == leader {
				ids[0], ids[i] = ids[i], ids[0]
			}
		}
	}
	return ids
}

// leader returns the leader in the newest term among the nodes that run, or zero.
func (w *world) leader() (id core.NodeID) {
	var term core.Term
	for _, n := range w.truth.Nodes {
		if h := w.Host(n.ID); n.State == rules.Running && h.Node != nil {
			if g := h.Group(); g.Role == "leader" && g.Term > term {
				id, term = n.ID, g.Term
			}
		}
	}
	return id
}

func (w *world) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.r.Int64N(int64(most-least)))
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }
