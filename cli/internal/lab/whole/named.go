package whole

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// serviceAddr is where the service bank listens.
const serviceAddr = "127.0.3.1:80"

// namedWorld is a world whose clients use a named machine, which calls an outside service.
type namedWorld struct {
	*world
	clients  *rules.Named
	group    *directory.Group // of the machine, as of the last settle
	contact  core.NodeID      // the node that gets the requests about machines
	names    int              // counts the names of machines
	isPaused bool             // the machine waits for calls resume
}

// RunNamedSeed is RunSeed for a named machine, which is also moved, restored and recovered.
func RunNamedSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 1))
	w := &namedWorld{world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 20, 60)}}
	o := Options{
		Nodes: pick(r, 4, 5, 5), Seed: seed, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	if r.IntN(2) == 0 {
		w.backups = tempDir(t)
	}
	fmt.Fprintf(&w.story, "seed %d with a named machine: %d nodes, latency %v, scheduled backups %t, "+
		"snapshot entries %d\n", seed, o.Nodes, o.Latency, w.backups != "", w.snapshots)
	return w.run(t, w.withLimits(o), func(result *Result) {
		stop := w.begin()
		defer stop()
		defer w.clients.Stop()
		for w.Pass(w.between(0, backupEvery)); time.Since(w.start) < faultTime; {
			w.episode()
		}
		w.resume()
		result.Verdicts = w.clients.Finish().Check()
	})
}

func (w *namedWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	c.Services = map[string]server.Service{
		"bank": {URL: "http://" + serviceAddr, Timeout: rules.ServiceTime, Dial: c.DialAPI},
	}
}

// begin creates the machine, and starts its clients and the service, which stop ends.
func (w *namedWorld) begin() (stop func()) {
	process := w.Network.Start(netip.MustParseAddrPort(serviceAddr).Addr())
	listener, err := process.Listen("tcp", serviceAddr)
	w.check(err)
	w.awaitVoters()
	w.group = w.CreateMachine(w.newName(), rules.NamedScript(), w.replicas())
	config := rules.Config{Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir}
	if w.backups != "" {
		config.BackupDir = filepath.Join(w.backups, w.name)
	}
	w.clients, err = rules.StartNamed(config, w.truth, w.group.Name, w.group.History.ID)
	w.check(err)
	w.workload = w.clients.Workload
	go func() { _ = http.Serve(listener, w.clients) }() // ends with the process
	return process.Kill
}

func (w *namedWorld) newName() string {
	w.names++
	return fmt.Sprint("m", w.names)
}

func (w *namedWorld) replicas() int { return pick(w.r, 1, 3, 3, 3, 3) }

// episode is a spell of faults, which may meet a move, and then a restore or a recovery. The new
// machine may stay paused for the next episode.
func (w *namedWorld) episode() {
	w.contact = pick(w.r, w.ids()...)
	if w.r.IntN(2) == 0 {
		w.move()
	} else {
		w.disturb()
	}
	w.settle()
	if w.r.IntN(4) > 0 {
		w.resume()
		w.Pass(w.between(0, 2*time.Second))
	}
	switch n := w.r.IntN(4); {
	case n < 2 && len(w.group.Replicas) == 3 && w.options.Nodes == 5:
		w.recover()
	case n%2 == 0:
		w.restoreInPlace()
	default:
		w.restoreBeside()
	}
	w.Pass(w.between(0, time.Second))
	if w.r.IntN(2) == 0 {
		w.resume()
	}
}

// announce counts a procedure, and adds it to the story.
func (w *namedWorld) announce(name string, details ...any) {
	w.faults[name]++
	w.tell(fmt.Sprint(name, " ", details, ", of ", w.group.Name, " on ", w.group.Replicas))
}

// disturb injects faults for some seconds, mostly into the replicas, and heals them. Clocks stay
// exact.
func (w *namedWorld) disturb() {
	for range 1 + w.r.IntN(2) {
		for range 1 + w.r.IntN(2) {
			f := draw(w.r.IntN, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
				return f.name == "step a clock" || f.name == "break the backups"
			}))
			w.faults[f.name]++
			f.begin(w.world, f.name, w.victims())
			w.Pass(w.between(0, 4*time.Second) >> w.r.IntN(3))
		}
		w.heal()
		w.Pass(w.between(0, time.Second) >> w.r.IntN(6))
	}
}

// victims returns the members in random order, half of the time with the desired leader of the
// machine first.
func (w *namedWorld) victims() []core.NodeID {
	ids := w.shuffled()
	if at := slices.Index(ids, w.group.Leader); w.r.IntN(2) == 0 {
		ids[0], ids[at] = ids[at], ids[0]
	}
	return ids
}

// ask repeats a request about machines until it succeeds.
func (w *namedWorld) ask(r directory.Request) {
	w.await(fmt.Sprint(r.Verb), func() error { return w.Ask(w.contact, r, nil) })
}

func (w *namedWorld) awaitVoters() {
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
}

// settle waits until all nodes are up, and no machine is being created, moved or deleted.
func (w *namedWorld) settle() (d *directory.Directory) {
	w.await("settle", func() error {
		d = new(directory.Directory)
		err := w.Ask(w.contact, directory.Request{Verb: directory.List}, d)
		isDown := func(n directory.Node) bool { return n.Down }
		if err == nil && (!isSettled(d) || slices.ContainsFunc(d.Nodes, isDown)) {
			err = errors.New(string(directory.Encode(d)))
		}
		return err
	})
	if g := d.Group(w.group.ID); g != nil {
		w.group = g
	}
	return d
}
