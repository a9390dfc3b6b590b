package whole

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// spaceEpisodes is the number of times that the disks of a seed fill up.
const spaceEpisodes = 2

// spaceWorld is a world with several machines on small disks.
type spaceWorld struct {
	*world
	store   string
	size    int64 // of the smallest disk
	delay   time.Duration
	disks   map[core.NodeID]*disk
	volumes map[core.NodeID]*volume // of the newest processes
	clients *rules.Space
	names   int // counts the named machines

	// Of the present episode.
	large string
	value int // bytes
}

// RunSpaceSeed is RunSeed for small and slow disks, which a machine or another program fills. The
// store is wal or pebble.
func RunSpaceSeed(t *testing.T, seed uint64, store string, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 5))
	w := &spaceWorld{
		world: &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 0, 30)},
		store: store, size: pick[int64](r, 3, 4, 6) << 20,
		delay: pick(r, 0, time.Millisecond, 10*time.Millisecond),
		disks: map[core.NodeID]*disk{}, volumes: map[core.NodeID]*volume{},
	}
	o := Options{
		Nodes: pick(r, 3, 3, 3, 4), Seed: seed, Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	small := pick(r, 1, 2, o.Nodes, o.Nodes)
	for i, n := range r.Perm(o.Nodes) {
		w.disks[core.NodeID(n+1)] = &disk{size: w.size * int64(1+min(i/small, 1)), delay: w.delay}
	}
	fmt.Fprintf(&w.story, "seed %d with small disks: %d nodes, %d with %d bytes and the others with "+
		"twice that, delay %v, latency %v, store %s, snapshot entries %d\n", seed, o.Nodes, small,
		w.size, w.delay, o.Latency, w.store, w.snapshots)
	for range 2 { // see RunRotSeed
		runtime.GC()
	}
	return w.run(t, o, func(result *Result) {
		w.KillGateway() // the clients do not use it
		w.begin()
		defer w.clients.Close()
		for i := 0; i < spaceEpisodes && !w.clients.IsViolated(); i++ {
			w.episode()
		}
		result.Verdicts = []rules.Verdict{w.clients.Check()}
	})
}

func (w *spaceWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	w.volumes[c.ID] = w.disks[c.ID].mount(c.Dir, c.Seed)
	c.StoreFS, c.DiskReserve = w.volumes[c.ID], 0
	c.Store = server.Plugin{Name: "slow", Options: map[string]string{"store": w.store}}
}

func (w *spaceWorld) begin() {
	for _, id := range w.ids() {
		w.awaitVoter(id)
	}
	w.clients = rules.NewSpace(rules.Config{Dial: w.Dial, Seed: w.options.Seed, Dir: w.Dir}, w.truth)
	w.workload = w.clients.Workload
	w.check(w.clients.Open(core.DefaultMachine, true))
	w.create()
}

// create creates a machine, and returns its name.
func (w *spaceWorld) create() string {
	w.names++
	name, isKV, script := fmt.Sprint("m", w.names), w.r.IntN(2) == 0, rules.ShelfScript
	if isKV {
		script = string(scripting.NewestKV().Text)
	}
	w.CreateMachine(name, script, 3)
	w.check(w.clients.Open(name, isKV))
	return name
}

// announce counts a fault, and adds it to the story.
func (w *spaceWorld) announce(name string, details ...any) {
	w.faults[name]++
	w.tell(fmt.Sprint(name, " ", details))
}

// episode fills disks, checks what goes on meanwhile, and takes a way out.
func (w *spaceWorld) episode() {
	w.large = core.DefaultMachine
	if w.r.IntN(3) > 0 {
		w.large = w.create()
	}
	w.value = pick(w.r, 8, 16, 48) << 10
	f := rules.Filling{
		Machine: w.large, ValueBytes: w.value, Writers: pick(w.r, 1, 2, 8),
		Least: w.size / 8, Most: 4 * w.size,
	}
	serve := func() {
		w.clients.Serve(w.large, false)
		time.Sleep(20 * time.Millisecond)
	}
	var full core.NodeID
	var filled []core.NodeID // from outside
	if w.r.IntN(2) == 0 {
		w.announce("a machine fills the disks", w.large, w.value, f.Writers)
		full = w.clients.Fill(f, serve)
	} else {
		f.Least, f.Most, f.MayFit = w.size/4, w.size/4, true
		w.clients.Fill(f, serve)
		filled = w.fillFromOutside()
	}
	steps := []func(){
		func() { w.meanwhile(full, filled) }, func() { w.leave(full, filled) },
		func() { w.clients.AwaitRoom(w.value) }, func() { w.clean(filled) },
	}
	for i := 0; i < len(steps) && !w.clients.IsViolated(); i++ {
		steps[i]()
	}
}

// fillFromOutside lets other programs take the last byte of one, most or all disks.
func (w *spaceWorld) fillFromOutside() []core.NodeID {
	ids := w.shuffled()
	ids = ids[:pick(w.r, 1, len(ids)/2+1, len(ids))]
	w.Pass(w.between(0, 3*time.Second))
	w.announce("other programs fill disks", w.large, ids)
	for _, id := range ids {
		w.volumes[id].fill()
	}
	w.Pass(w.between(0, time.Second))
	return ids
}

// meanwhile checks what has to go on while disks are full.
func (w *spaceWorld) meanwhile(full core.NodeID, filled []core.NodeID) {
	w.clients.Serve(w.large, len(filled) > 1)
	if len(filled) > 0 {
		full = filled[0]
	}
	w.Pass(time.Second)
	free, size := w.volumes[full].Space("") // compacting may have made room on a filled disk
	switch asks := w.r.IntN(2) == 0; {
	case asks && filled == nil:
		w.clients.ExplainRefusal(full, w.large, w.value)
	case asks && free < size/8:
		w.clients.Explain(full)
	}
	if len(filled) == len(w.ids()) { // the machine has to be refused
		f := rules.Filling{Machine: w.large, ValueBytes: w.value, Writers: 1, Most: w.size}
		w.clients.Fill(f, nil)
	}
	if w.r.IntN(3) > 0 && !w.clients.IsViolated() {
		id := w.shuffled()[0]
		w.announce("end a node", id)
		pick(w.r, w.Host(id).Kill, w.Host(id).Stop)()
		w.clients.Serve(w.large, len(filled) > 0)
		w.restart(id, slices.Contains(filled, id))
	}
	w.clients.Delete(w.large, 2)
}

// restart starts a node. If its disk is full, it may have lost the files that keep space free, as
// one of an earlier version has never had them. It has to answer, and starts once there is room.
func (w *spaceWorld) restart(id core.NodeID, isFull bool) {
	h, d := w.Host(id), w.disks[id]
	before := d.outside.Load()
	isBare := isFull && w.r.IntN(3) == 0
	if v := d.mount(h.dir(), 0); isBare {
		w.announce("start on a full disk without a reserve", id)
		files, _ := filepath.Glob(filepath.Join(h.dir(), "reserve*")) // the pattern is valid
		for _, file := range files {
			w.check(v.Remove(file))
		}
		v.fill()
	} else if isFull {
		w.announce("start on a full disk", id)
	}
	started := make(chan error, 1)
	go func() { started <- h.tryStart() }() // ends once the disk has room
	w.Pass(2 * time.Second)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s, err := client.Config{Dial: w.Dial}.StatusAt(ctx, h.API)
	switch {
	case err != nil:
	case isBare && len(started) == 0 && (s.Disk == nil || s.Disk.State != core.DiskFull):
		err = fmt.Errorf("node %d waits, and its status does not say why: %+v", id, s.Disk)
	case !isBare && len(started) == 0:
		err = fmt.Errorf("node %d does not start", id)
	}
	w.clients.Judge("starts", err)
	if isBare && err == nil {
		w.clients.Explain(id)
	}
	d.outside.Store(before)
	if err != nil {
		d.outside.Store(0)
	}
	w.check(<-started)
}

// leave takes a way out of the full disks.
func (w *spaceWorld) leave(full core.NodeID, filled []core.NodeID) {
	for _, id := range filled {
		// Nothing is freed on a node without a replica, so the operator frees space, as refusals advise.
		g := w.Directory().Find(w.large, directory.Ready)
		if g != nil && !slices.Contains(g.Replicas, id) {
			w.disks[id].outside.Store(0)
		}
	}
	switch n := w.r.IntN(3); {
	case w.large == core.DefaultMachine || n == 0:
		w.announce("delete the keys")
		w.clients.Delete(w.large, math.MaxInt)
	case n == 1 && filled == nil && w.isOnlySmallDisk(full):
		w.moveAway(full)
	default:
		w.clients.Verify(w.large)
		w.drop()
	}
}

// isOnlySmallDisk reports whether all other nodes have larger disks.
func (w *spaceWorld) isOnlySmallDisk(id core.NodeID) bool {
	return !slices.ContainsFunc(w.ids(), func(other core.NodeID) bool {
		return other != id && w.disks[other].size <= w.disks[id].size
	})
}

// moveAway adds a node with a large disk, and drains another.
func (w *spaceWorld) moveAway(id core.NodeID) {
	w.newest++
	h := w.Host(w.newest)
	h.Peers, h.Join = w.ids(), true
	w.disks[h.ID] = &disk{size: 2 * w.size, delay: w.delay}
	w.truth.Nodes = append(w.truth.Nodes, rules.Node{ID: h.ID, API: h.API})
	w.announce("add a node and drain another", h.ID, id)
	h.Start()
	w.change(h.ID, true, "cluster", "add", fmt.Sprint(h.ID), h.PeerAddr())
	w.await("drain", func() error {
		if _, isKnown := w.Directory().Node(h.ID); !isKnown {
			return errors.New("the new node has not announced itself")
		}
		_, err := w.clients.Operate(context.Background(), "cluster", "drain", fmt.Sprint(id))
		return err
	})
}

func (w *spaceWorld) drop() {
	w.announce("drop the machine")
	w.clients.Forget(w.large)
	err := w.Ask(pick(w.r, w.ids()...), directory.Request{Verb: directory.Drop, Name: w.large}, nil)
	w.clients.Judge("drops", err)
	w.large = ""
}

// clean empties the disks for the next episode.
func (w *spaceWorld) clean(filled []core.NodeID) {
	for _, id := range filled {
		w.disks[id].outside.Store(0)
	}
	if w.large == core.DefaultMachine {
		w.clients.Delete(w.large, math.MaxInt)
	} else if w.large != "" {
		w.clients.Verify(w.large)
		w.drop()
	}
	w.Pass(3 * time.Second)
}
