package whole

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// deliveriesTime is the time after which no further fault begins in RunDeliveriesSeed.
const deliveriesTime = 6 * time.Second

// routesWorld is a world whose nodes serve routes and take webhooks.
type routesWorld struct {
	namedWorld // its group is nil for the default machine
	machine    string
	secret     string                  // its file
	volumes    map[core.NodeID]*volume // nil: the disks have no size
}

// RunDeliveriesSeed is RunSeed for routes and webhooks. A named machine is also moved, and one node
// has no replica of it.
func RunDeliveriesSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 50))
	w := &routesWorld{
		namedWorld: namedWorld{world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 20)}},
		machine:    pick(r, core.DefaultMachine, "hooks"), secret: filepath.Join(tempDir(t), "secret"),
	}
	if err := os.WriteFile(w.secret, []byte(rules.WebhookSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{
		Nodes: 4, Seed: seed, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	if w.machine == core.DefaultMachine {
		o.Nodes, o.Script = 3, rules.DeliveriesScript(1)
	}
	if r.IntN(4) == 0 {
		w.volumes = map[core.NodeID]*volume{}
	}
	fmt.Fprintf(&w.story, "seed %d with routes: machine %s, %d nodes, latency %v, snapshot entries "+
		"%d\n", seed, w.machine, o.Nodes, o.Latency, w.snapshots)
	return w.run(t, w.withLimits(o), func(result *Result) {
		clients := w.begin()
		defer clients.Stop()
		w.Pass(w.between(time.Second, 2*time.Second))
		if w.volumes != nil {
			w.fillDisks()
		}
		for end := time.Now().Add(deliveriesTime); time.Now().Before(end); {
			w.episode()
		}
		result.Verdicts = clients.Finish().Check()
	})
}

func (w *routesWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	c.Routes = server.Routes{
		Listen: routesAddr(c.ID), Hosts: map[string]string{fmt.Sprint("127.0.0.", c.ID): w.machine},
		Rate: server.RouteRate{Host: -1}, // all clients have one address
	}
	c.Webhooks = map[string]server.Webhook{}
	for _, scheme := range rules.Schemes() {
		hook := server.Webhook{Scheme: scheme, SecretFile: w.secret}
		if scheme == "body" {
			hook.Header, hook.Encoding = rules.SignatureHeader, "hex"
		}
		c.Webhooks[scheme] = hook
	}
	if w.volumes != nil {
		w.volumes[c.ID] = (&disk{size: operatedDisk}).mount(c.Dir, c.Seed)
		c.StoreFS, c.DiskReserve = w.volumes[c.ID], operatedReserve
	}
}

func routesAddr(id core.NodeID) string { return fmt.Sprintf("127.0.0.%d:8200", id) }

// begin creates the machine, and starts its clients.
func (w *routesWorld) begin() *rules.Deliveries {
	w.awaitVoters()
	if w.machine != core.DefaultMachine {
		w.group = w.CreateMachine(w.machine, rules.DeliveriesScript(1), 3)
	}
	w.Pass(time.Second) // until all nodes know the machine and its leader
	addresses := map[core.NodeID]string{}
	for _, id := range w.ids() {
		addresses[id] = routesAddr(id)
	}
	config := rules.Config{Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir}
	clients := rules.StartDeliveries(config, w.truth, w.machine, addresses)
	w.workload = clients.Workload
	return clients
}

// episode is a move under faults, or faults alone.
func (w *routesWorld) episode() {
	if w.group != nil && w.r.IntN(3) == 0 {
		w.contact, w.truth.IsVague = pick(w.r, w.ids()...), true
		w.move()
		w.heal()
		return
	}
	for range 1 + w.r.IntN(3) {
		w.strike(draw(w.r.IntN, exactFaults()))
		w.Pass(w.between(0, 4*time.Second) >> w.r.IntN(3))
	}
	w.healExact()
	w.Pass(w.between(0, 2*time.Second))
}

// fillDisks lets another program fill some disks to below their reserves, for a while.
func (w *routesWorld) fillDisks() {
	ids := w.shuffled()[:1+w.r.IntN(w.options.Nodes)]
	w.faults["fill disks"]++
	w.truth.IsVague = true
	w.tell(fmt.Sprint("fill the disks of ", ids))
	for _, id := range ids {
		w.volumes[id].fillIntoReserve()
	}
	w.Pass(w.between(time.Second, 4*time.Second))
	for _, id := range ids {
		w.volumes[id].disk.outside.Store(0)
	}
	w.heal()
}
