package whole

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// shopWorld is a world whose script crashes for a while, or has an outside call that fails.
type shopWorld struct {
	*world
	shop    *rules.Shop
	machine string
}

// RunFunctionsSeed is RunSeed for the statistics of functions, and the findings about them.
func RunFunctionsSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 7))
	w := &shopWorld{
		world:   &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 0, 30)},
		machine: pick(r, core.DefaultMachine, "shop"),
	}
	o := Options{
		Nodes: 3, Seed: seed, Log: log, Latency: pick(r, 100*time.Microsecond, 5*time.Millisecond),
		Adjust: func(c *server.Config) {
			w.adjust(c)
			c.Services = map[string]server.Service{
				"bank": {URL: "http://" + serviceAddr, Timeout: rules.ServiceTime, Dial: c.DialAPI},
			}
		},
	}
	if w.machine == core.DefaultMachine {
		o.Script = rules.ShopScript(1)
	} else {
		o.Nodes += r.IntN(2) // the fourth has no replica
	}
	fmt.Fprintf(&w.story, "seed %d: machine %s, %d nodes, latency %v, snapshot entries %d\n", seed,
		w.machine, o.Nodes, o.Latency, w.snapshots)
	return w.run(t, o, func(result *Result) {
		process := w.Network.Start(netip.MustParseAddrPort(serviceAddr).Addr())
		defer process.Kill()
		listener, err := process.Listen("tcp", serviceAddr)
		w.check(err)
		for _, id := range w.ids() {
			w.awaitVoter(id)
		}
		if w.machine != core.DefaultMachine {
			w.CreateMachine(w.machine, rules.ShopScript(1), 3)
		}
		w.shop = rules.StartShop(rules.Config{Dial: w.Dial, Seed: seed, Dir: w.Dir}, w.truth, w.machine)
		w.workload = w.shop.Workload
		go func() { _ = http.Serve(listener, w.shop) }() // ends with the process
		defer func() { result.Verdicts = []rules.Verdict{w.shop.Finish()} }()
		w.play(r.IntN(3) == 0)
	})
}

// play causes a finding, and has it outlast faults and an election. Then it removes the cause, and
// the finding must not return, not even by a replay.
func (w *shopWorld) play(hasStuckCall bool) {
	w.Pass(w.between(time.Second, 2*time.Second))
	want := "command risky"
	if hasStuckCall {
		want = "status 507"
		w.shop.Stick()
		w.Pass(11 * time.Second)
	} else {
		w.check(w.shop.Break())
		w.check(w.shop.CheckQueries())
		w.shop.CheckFindings("at first", "query peek")
	}
	w.shop.CheckFindings("at first", want)
	w.disturb()
	w.shop.CheckFindings("after faults", want)
	w.killLeader()
	w.shop.CheckFindings("after an election", want)
	w.calm()
	if hasStuckCall {
		w.check(w.shop.Unstick())
	} else {
		w.check(w.shop.Mend(w.r.IntN(2) == 0))
	}
	w.shop.CheckFindings("after the cure")
	w.Pass(time.Second)
	w.disturb()
	w.shop.CheckFindings("after later faults")
	w.check(w.shop.CheckQueries())
}

// disturb injects faults for some seconds, and heals them. Clocks stay exact.
func (w *shopWorld) disturb() {
	for range 1 + w.r.IntN(3) {
		w.strike(draw(w.r.IntN, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
			return f.name == "step a clock" || f.name == "break the backups"
		})))
		w.Pass(w.between(0, 3*time.Second))
	}
	w.calm()
}

// calm heals all faults, and waits until that has had its effect.
func (w *shopWorld) calm() {
	w.heal()
	w.Pass(rules.SettleTime)
}

// killLeader kills the leader of the machine, and waits just until another has taken over.
func (w *shopWorld) killLeader() {
	var old core.NodeID
	w.Await("a leader", func() (err error) {
		old, err = w.leaderOfMachine()
		return err
	})
	w.faults["kill the leader"]++
	ending(rules.Killed, one)(w.world, "kill the leader", []core.NodeID{old})
	w.Await("an election", func() error {
		_, err := w.leaderOfMachine()
		return err
	})
	w.Pass(500 * time.Millisecond) // for its first attempt of an outside call
}

func (w *shopWorld) leaderOfMachine() (core.NodeID, error) {
	for _, id := range w.Running() {
		n, err := w.Host(id).Machine(w.t.Context(), w.machine)
		if err != nil {
			return 0, err
		}
		if g, _ := n.Status().Group(core.DefaultGroup); g.Role == "leader" {
			return id, nil
		}
	}
	return 0, core.ErrNotLeader
}
