package whole

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

// tasksTime is the time after which no further fault begins in RunTasksSeed.
const tasksTime = 14 * time.Second

// exactFaults returns the faults that leave the clocks exact, and a node that applies slowly.
func exactFaults() []fault {
	return append(slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return f.name == "step a clock" || f.name == "break the backups"
	}), fault{"slow the apply of one", 3, (*world).slowApply})
}

// slowApply lets each batch of a node's machines take up to a second, until healExact.
func (w *world) slowApply(name string, ids []core.NodeID) {
	w.truth.IsVague = true
	w.tell(name + ", " + w.node(ids[0]).String())
	w.Host(ids[0]).SlowApply(time.Second)
}

// healExact ends exactFaults.
func (w *world) healExact() {
	for _, id := range w.ids() {
		w.Host(id).SlowApply(w.options.ApplyDelay)
	}
	w.heal()
}

// lockHolders is the number of clients that want the lock.
const lockHolders = 3

func holderIP(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 3, byte(i + 1)}) }

// unplugHolders unplugs all clients of the lock but one, for a while at least.
func unplugHolders(w *world, name string, _ []core.NodeID) {
	w.truth.IsVague = true
	w.tell(name)
	for _, i := range w.r.Perm(lockHolders)[1:] {
		w.Unplug(holderIP(i))
	}
	w.Pass(w.between(0, 3*time.Second))
}

// RunTasksSeed is RunSeed for locks, commands that wait, and imports.
func RunTasksSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 11))
	w := &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 40)}
	o := Options{
		Nodes: pick(r, 3, 3, 3, 5), Seed: seed, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	fmt.Fprintf(&w.story, "seed %d with locks, waits and imports: %d nodes, latency %v\n", seed,
		o.Nodes, o.Latency)
	return w.run(t, w.withLimits(o), func(result *Result) {
		for _, id := range w.ids() {
			w.awaitVoter(id)
		}
		var dials []rules.Dialer
		for i := range lockHolders {
			dials = append(dials, w.Network.Start(holderIP(i)).Dial)
		}
		config := rules.Config{Dial: w.Dial, Seed: seed, Dir: w.Dir}
		tasks, err := rules.StartTasks(config, w.truth, dials)
		w.check(err)
		defer tasks.Stop()
		w.workload = tasks.Workload
		w.Pass(w.between(time.Second, 3*time.Second))
		for end := time.Now().Add(tasksTime); time.Now().Before(end); {
			for range 1 + w.r.IntN(3) {
				w.strike(draw(w.r.IntN, append(exactFaults(), fault{"unplug clients", 10, unplugHolders})))
				w.Pass(w.between(0, 5*time.Second) >> w.r.IntN(3))
			}
			w.healExact()
			w.Pass(w.between(0, 2*time.Second))
		}
		result.Verdicts = tasks.Finish().Check()
	})
}
