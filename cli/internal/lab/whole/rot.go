package whole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// rotEpisodes is the number of damages in a seed.
	rotEpisodes = 3
	// neededTime is how long a machine is left without a majority. A node looks at a damaged replica
	// every 5 s.
	neededTime = 11 * time.Second
)

// rotWorld is a world with several machines, whose files are damaged.
type rotWorld struct {
	*world
	store   string
	groups  []*directory.Group // the last has one replica
	clients *rules.Ledgers
	log     repairLog
	damage  rules.Damage // of the present episode
}

// RunRotSeed is RunSeed for disks that get flipped bits, lose files, and are set back. The program
// must have the stores bbolt and pebble.
func RunRotSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 4))
	w := &rotWorld{
		world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 8, 20, 60)},
		store: pick(r, "wal", "wal", "bbolt", "pebble"),
	}
	o := Options{
		Nodes: pick(r, 3, 3, 5), Seed: seed, Script: rules.Script(1), Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	fmt.Fprintf(&w.story, "seed %d with damaged disks: %d nodes, latency %v, store %s, "+
		"snapshot entries %d\n", seed, o.Nodes, o.Latency, w.store, w.snapshots)
	w.log.reset()
	for range 2 { // empties each sync.Pool: pebble keeps channels there, which belong to one bubble
		runtime.GC()
	}
	return w.run(t, o, func(result *Result) {
		w.begin()
		func() {
			defer w.clients.Stop() // also after t.Fatal
			for i := 0; i < rotEpisodes && w.damage.Unhealed == nil; i++ {
				w.episode()
			}
		}()
		result.Verdicts = w.clients.Check()
	})
}

func (w *rotWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	if w.store != "wal" {
		c.Store = server.Plugin{Name: w.store}
	}
	own := repairHandler{&w.log, rules.Replica{Node: c.ID}}
	c.Log = slog.New(slog.NewMultiHandler(c.Log.Handler(), own))
}

// begin creates the machines, and starts their clients.
func (w *rotWorld) begin() {
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
	var names []string
	for i, replicas := range []int{3, w.options.Nodes, 1} {
		names = append(names, fmt.Sprint("m", i+1))
		w.groups = append(w.groups, w.CreateMachine(names[i], rules.Script(1), replicas))
	}
	config := rules.Config{Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir}
	w.clients = rules.StartLedgers(config, w.truth, names...)
	w.workload = w.clients.Workload
}

// episode damages files, does what the manual asks, and waits until all replicas work again.
func (w *rotWorld) episode() {
	w.Pass(w.between(time.Second, 5*time.Second))
	before, err := w.awaitHealth()
	w.check(err)
	w.log.reset()
	w.damage = rules.Damage{At: time.Now(), Before: before}
	if w.r.IntN(4) == 0 {
		w.damageNode()
	} else {
		w.damageMachine(w.groups[pick(w.r, 0, 0, 1, 1, 2)])
	}
	d := &w.damage
	d.After, d.Unhealed = w.awaitHealth()
	d.Found, d.Deleted = w.log.replicas(logFound), w.log.replicas(logDeleting)
	w.clients.Note(*d)
}

// announce counts a fault, and adds it to the story.
func (w *rotWorld) announce(name string, details ...any) {
	w.faults[name]++
	w.damage.What = cmp.Or(w.damage.What, fmt.Sprint(name, " ", details))
	w.tell(fmt.Sprint(name, " ", details))
}

// damageMachine damages one or two replicas of a machine, while their nodes run or not. Another
// node may be down when they start.
func (w *rotWorld) damageMachine(g *directory.Group) {
	w.damage.Machine = g.Name
	victims := slices.DeleteFunc(w.shuffled(), func(id core.NodeID) bool {
		return !slices.Contains(g.Replicas, id)
	})
	victims = victims[:min(len(victims), pick(w.r, 1, 1, 2))]
	spoil, isRunning := w.drawDamage(g, victims), w.r.IntN(3) == 0
	var undo []func()
	if !isRunning {
		w.end(victims...)
	}
	for _, id := range victims {
		undo = append(undo, spoil(id))
	}
	if isRunning {
		w.announce("run on damaged files")
		w.Pass(w.between(0, 4*time.Second))
		w.end(victims...)
	}
	if other := pick(w.r, w.ids()...); w.r.IntN(2) == 0 && w.Host(other).Node != nil {
		w.announce("end another node", other)
		w.end(other)
	}
	w.startDamaged(victims)
	w.writeToOthers(g)
	w.observeNeeded(g)
	if 2*len(victims) > len(g.Replicas) && len(w.damage.Needed) > 0 {
		w.announce("put the files back", victims[0])
		w.end(victims[0])
		undo[0]()
	}
	w.startAll()
}

// drawDamage returns the function that damages the files of a machine on a node.
func (w *rotWorld) drawDamage(g *directory.Group, on []core.NodeID) func(core.NodeID) func() {
	if w.store == "pebble" || w.r.IntN(5) < 3 { // the checksums of pebble cover several groups
		s := pick(w.r, spoilers...)
		w.announce(s.name+" a snapshot", g.Name, on)
		return func(id core.NodeID) func() { return w.spoil(id, s, w.snapshotsOf(id, g.ID)...) }
	}
	note := fmt.Sprintf("%016x", w.r.Uint64())
	w.check(w.clients.Write(g.Name, note, w.truth.Nodes[0]))
	w.Pass(3 * time.Second) // damage to the last write before a crash cannot be detected
	w.announce("flip a bit of an entry", g.Name, on)
	return func(id core.NodeID) func() { return w.spoilEntry(id, note) }
}

// damageNode damages any file of a node that has no only copy, or sets its directory back.
func (w *rotWorld) damageNode() {
	id := slices.DeleteFunc(w.shuffled(), func(id core.NodeID) bool {
		return id == w.groups[len(w.groups)-1].Replicas[0]
	})[0]
	if w.r.IntN(3) == 0 {
		w.announce("put an older copy back", id)
		putBack := w.copyDisk(id)
		w.Pass(w.between(0, 5*time.Second))
		w.end(id)
		putBack()
		w.rejoin(id)
	} else {
		w.Host(id).Stop()
		names := slices.Concat(w.files(id, w.store+"/*"), w.snapshotsOf(id, core.DefaultGroup))
		s, name := pick(w.r, spoilers...), pick(w.r, names...)
		if w.r.IntN(5) == 0 {
			s, name = pick(w.r, spoilers[1:]...), nodedir.ReplicasName // it has no checksum
		}
		w.announce(s.name+" any file", name, id)
		w.spoil(id, s, name)
	}
	w.startAll()
}

// end kills or stops nodes.
func (w *rotWorld) end(ids ...core.NodeID) {
	for _, id := range ids {
		pick(w.r, w.Host(id).Kill, w.Host(id).Stop)()
	}
}

// startDamaged starts nodes. One of them may crash at a step of its repair.
func (w *rotWorld) startDamaged(ids []core.NodeID) {
	step := pick(w.r, "", "", logDeleting, logDeleted, logCreating)
	release := w.log.hold(step)
	w.launch(ids...)
	for end := time.Now().Add(rules.SettleTime); step != "" && time.Now().Before(end); {
		w.Pass(100 * time.Millisecond)
		if id := w.log.heldNode(); id != 0 {
			w.announce("crash during a repair", id, step)
			w.Host(id).Kill()
			defer w.launch(id)
			break
		}
	}
	release()
}

func (w *rotWorld) startAll() { w.launch(w.ids()...) }

// launch starts those of some nodes that do not run. One that refuses its data rejoins.
func (w *rotWorld) launch(ids ...core.NodeID) {
	for _, id := range ids {
		if w.Host(id).Node != nil {
			continue
		}
		err := w.Host(id).tryStart()
		if errors.Is(err, core.ErrCorrupt) {
			w.damage.Refusal = err
			w.rejoin(id)
			err = w.Host(id).tryStart()
		}
		w.check(err)
	}
}

func (w *rotWorld) rejoin(id core.NodeID) {
	w.announce("rejoin", id)
	_, err := datadir.Rejoin(w.Host(id).dir())
	w.check(err)
}

// hasMajority reports whether most of some nodes run, not counting those of without.
func (w *rotWorld) hasMajority(ids []core.NodeID, without ...rules.Replica) bool {
	left := slices.DeleteFunc(slices.Clone(ids), func(id core.NodeID) bool {
		return w.Host(id).Node == nil ||
			slices.ContainsFunc(without, func(r rules.Replica) bool { return r.Node == id })
	})
	return 2*len(left) > len(ids)
}

// writeToOthers writes to each machine but the damaged one, if most of its nodes run.
func (w *rotWorld) writeToOthers(damaged *directory.Group) {
	at := *w.node(pick(w.r, w.Running()...))
	err := w.clients.Write(core.DefaultMachine, "", at)
	for _, g := range w.groups {
		if g != damaged && w.hasMajority(g.Replicas) {
			err = errors.Join(err, w.clients.Write(g.Name, "", at))
		}
	}
	w.damage.Stalled = err
}

// observeNeeded records what becomes of damaged replicas if their machine has no majority.
func (w *rotWorld) observeNeeded(g *directory.Group) {
	found, d := w.log.replicas(logFound), &w.damage
	if len(found) == 0 || w.hasMajority(g.Replicas, found...) {
		return
	}
	d.Needed = found
	w.Pass(neededTime)
	census, err := w.census()
	w.check(err)
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			if strings.Contains(r.Error, "damaged") {
				d.Kept = append(d.Kept, rules.Replica{Machine: r.Name, Node: h.Node})
			}
		}
	}
	d.Why, _ = w.clients.Operate(context.Background(), "cluster", "why") // it fails for findings
}

func (w *rotWorld) census() (c directory.Census, err error) {
	err = w.Ask(w.Running()[0], directory.Request{Verb: directory.Survey}, &c)
	return c, err
}

// awaitHealth waits until all replicas vote, and returns their disks.
func (w *rotWorld) awaitHealth() (disks map[rules.Replica]core.DiskID, err error) {
	for end := time.Now().Add(patience); ; w.Pass(500 * time.Millisecond) {
		if disks, err = w.health(); err == nil || time.Now().After(end) {
			return disks, err
		}
	}
}

// health returns the disks of all replicas, unless one does not vote or has another state.
func (w *rotWorld) health() (map[rules.Replica]core.DiskID, error) {
	for _, id := range w.ids() {
		if m, err := w.member(id); err != nil || m.Place != "" || !m.Alive && id != w.leader() {
			return nil, errors.Join(fmt.Errorf("node %d does not vote", id), err)
		}
	}
	census, err := w.census()
	if err != nil {
		return nil, err
	}
	disks, held, want := map[rules.Replica]core.DiskID{}, 0, 0
	digests := map[string]uint64{} // by machine and index
	for _, h := range census.Nodes {
		held += len(h.Replicas)
		for _, r := range h.Replicas {
			if r.Error != "" || r.Leader == 0 || r.Unready != "" {
				return nil, fmt.Errorf("%s on node %d: %s", r.Name, h.Node,
					cmp.Or(r.Error, r.Unready, "no leader"))
			}
			state := fmt.Sprint(r.Name, " at ", r.AppliedIndex)
			if digests[state] = cmp.Or(digests[state], r.Digest); digests[state] != r.Digest {
				return nil, fmt.Errorf("the replicas of %s differ", state)
			}
			for _, m := range r.Members {
				isUp := m.Alive || m.ID == h.Node
				if r.Role == "leader" && m.Role == "voter" && isUp && m.Place == "" && !m.Differs {
					disks[rules.Replica{Machine: r.Name, Node: m.ID}] = m.Disk
				}
			}
		}
	}
	for _, g := range w.groups {
		want += len(g.Replicas)
	}
	if len(disks) != want || held != want {
		return nil, fmt.Errorf("of %d replicas, %d exist and these vote: %v", want, held, disks)
	}
	return disks, nil
}
