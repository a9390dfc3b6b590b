package whole

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// A seed ends after operatedSteps operations, or with the first that ends after operatedTime.
	operatedSteps, operatedTime = 12, 30 * time.Second
	// operatedTick is long, which makes a seed cheaper. A node repeats a forwarded request that was
	// lost only after 1,000 ticks, so the cluster has restTime to finish its work.
	operatedTick = 50 * time.Millisecond
	restTime     = patience + 1000*operatedTick
	// commandTime bounds a command, whose work may continue.
	commandTime = 5 * time.Second
	// resyncTime bounds a resync without faults, which may pause for 100 ticks before each step.
	resyncTime = 400 * operatedTick
	// downTime is longer than the cluster takes to notice that a node is down, or is back.
	downTime = 4 * time.Second
	// The size and the reserve of a disk that has a size, in bytes.
	operatedDisk, operatedReserve = 64 << 20, 2 << 20
)

// operatedWorld is a world with several machines, whose operator draws commands.
type operatedWorld struct {
	*world
	clients  *rules.Ledgers
	seen     rules.Operations
	verdicts []rules.Verdict // on the machines whose clients have ended

	zones   int           // node N is in zone N modulo zones
	lacking []core.NodeID // the nodes without the service bank

	volumes map[core.NodeID]*volume // nil: the disks have no size
	full    core.NodeID             // its disk is below the reserve; zero: none

	machines map[string]bool        // those that may exist; true: it calls the service
	names    int                    // counts the names of machines
	versions int                    // counts the scripts that were pushed
	drained  []core.NodeID          // see rules.Command
	removed  []core.NodeID          // they still run
	copies   map[core.NodeID]func() // each puts an older data directory back
	faultAt  time.Time              // when the last fault began or ended; zero: there was none
	isFaulty bool
	isStuck  bool // the last operation has left moves unfinished under a fault
}

// RunOperatedSeed is RunSeed for the commands of an operator, which are drawn like the faults.
func RunOperatedSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 7))
	w := &operatedWorld{
		world:    &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 20, 60)},
		machines: map[string]bool{}, copies: map[core.NodeID]func(){}, zones: pick(r, 2, 3, 3, 9),
	}
	o := Options{
		Nodes: pick(r, 4, 4, 5), Seed: seed, Script: rules.Script(1), Log: log, Adjust: w.adjust,
		Latency: pick(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
	}
	if r.IntN(3) == 0 {
		w.volumes = map[core.NodeID]*volume{}
	}
	for range r.IntN(3) {
		w.lacking = append(w.lacking, core.NodeID(1+r.IntN(o.Nodes)))
	}
	fmt.Fprintf(&w.story, "seed %d with an operator: %d nodes in up to %d zones, nodes %v without "+
		"the service, latency %v, snapshot entries %d, sized disks %t\n", seed, o.Nodes, w.zones,
		w.lacking, o.Latency, w.snapshots, w.volumes != nil)
	return w.run(t, o, func(result *Result) {
		w.seen.Start = w.start
		w.clients = rules.StartLedgers(rules.Config{Dial: w.Dial, Seed: seed, Dir: w.Dir}, w.truth)
		w.workload = w.clients.Workload
		func() {
			defer w.clients.Stop() // also after t.Fatal
			w.play()
		}()
		result.Verdicts = append(w.verdicts, w.seen.Check()...)
		if !w.hasFailed() {
			result.Verdicts = append(result.Verdicts, w.clients.CheckWrites()...)
		}
	})
}

func (w *operatedWorld) adjust(c *server.Config) {
	w.world.adjust(c)
	c.Zone, c.Tick = w.zone(c.ID), operatedTick
	if w.volumes != nil {
		w.volumes[c.ID] = (&disk{size: operatedDisk}).mount(c.Dir, c.Seed)
		c.StoreFS, c.DiskReserve = w.volumes[c.ID], operatedReserve
	}
	if !slices.Contains(w.lacking, c.ID) {
		c.Services = map[string]server.Service{"bank": {URL: "http://" + serviceAddr, Dial: c.DialAPI}}
	}
}

func (w *operatedWorld) zone(id core.NodeID) string { return fmt.Sprint("z", int(id)%w.zones) }

// play draws operations and faults. Most seeds begin with some machines.
func (w *operatedWorld) play() {
	w.check(w.clients.Write(core.DefaultMachine, "", w.truth.Nodes[0]))
	before := pick(w.r, 0, 0, 0, 1, 2)
	for step := 0; step < operatedSteps && time.Since(w.start) < operatedTime; step++ {
		if step == before {
			w.createSeveral()
			w.copyDisks()
		}
		switch n := w.r.IntN(6); {
		case w.isStuck:
		case n < 2:
			w.disturb()
		case n == 2 && w.isFaulty:
			w.mend()
		}
		w.drawOperation().run(w)
		if w.hasFailed() {
			return
		}
	}
	if w.rest() != nil {
		for _, id := range w.removed {
			w.restartRemoved(id)
		}
	}
}

// hasFailed reports whether the cluster is in a state from which no operation can begin.
func (w *operatedWorld) hasFailed() bool {
	return slices.ContainsFunc(w.seen.Rests, func(m rules.Mishap) bool { return m.Err != nil }) ||
		slices.ContainsFunc(w.seen.Commands, func(c rules.Command) bool { return c.Ended != nil })
}

// operatedFaults name the faults that meet the commands. Most leave the cluster a majority.
var operatedFaults = []string{
	"kill one", "stop one", "unplug one", "isolate one", "split", "cut a link", "cut a link one way",
	"one cannot send", "slow one",
}

// disturb replaces the faults by a new one, which the cluster may have the time to notice.
func (w *operatedWorld) disturb() {
	if w.isFaulty && w.r.IntN(4) > 0 {
		w.mend()
	}
	w.strike(draw(w.r.IntN, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return !slices.Contains(operatedFaults, f.name)
	})))
	w.faultAt, w.isFaulty = time.Now(), true
	w.Pass(pick(w.r, 0, 0, time.Second, downTime))
}

// mend ends the faults.
func (w *operatedWorld) mend() {
	if w.isFaulty {
		w.heal()
		w.faultAt, w.isFaulty = time.Now(), false
	}
}

// fillDisk lets another program fill a disk to below its reserve, if the disks have a size and the
// cluster has no work left. It returns the directory, or nil, and the function that frees the disk.
func (w *operatedWorld) fillDisk() (before *directory.Directory, free func()) {
	if w.volumes == nil || w.isFaulty || w.isFresh() {
		return nil, func() {}
	}
	if before = w.directory(); before == nil || !isSettled(before) {
		return nil, func() {}
	}
	w.full = pick(w.r, w.ids()...)
	w.faults["fill a disk"]++
	w.tell(fmt.Sprint("fill the disk of node ", w.full))
	v := w.volumes[w.full]
	v.fillIntoReserve()
	return before, func() {
		v.disk.outside.Store(0)
		w.full = 0
	}
}

// fillIntoReserve lets another program leave less free than operatedReserve.
func (v *volume) fillIntoReserve() {
	v.fill()
	v.disk.outside.Add(-operatedReserve * 5 / 8) // the ballast, a quarter, counts as free too
}

// outcome is the end of a command line.
type outcome struct {
	line string
	err  error
	code string // the name of the error
}

// attempt runs raft-client. Unlike the other methods, it may be called from any goroutine.
func (w *operatedWorld) attempt(words ...string) (o outcome, out string) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	o.line = strings.Join(words, " ")
	out, o.err = w.clients.Operate(ctx, append(slices.Clip(words), "--output", "json")...)
	var body exit.Body
	if o.err != nil && json.Unmarshal([]byte(out), &body) == nil {
		o.code = body.Error
	}
	return o, out
}

// command runs raft-client, whose command may fail.
func (w *operatedWorld) command(words ...any) outcome {
	o, _ := w.attempt(strings.Fields(fmt.Sprintln(words...))...)
	w.record(o)
	return o
}

// record adds a command to the story, and looks at the cluster.
func (w *operatedWorld) record(o outcome) {
	result := "OK"
	if o.err != nil {
		result = fmt.Sprintf("%.400s", strings.TrimPrefix(o.err.Error(), o.line))
	}
	fmt.Fprintf(&w.story, "%8.3fs  %s: %s\n", time.Since(w.start).Seconds(), o.line, result)
	if o.err != nil && strings.Contains(result, "--help") {
		w.check(o.err) // the harness has drawn a command line that does not exist
	}
	c := rules.Command{At: time.Now(), Line: o.line, Drained: slices.Clone(w.drained)}
	for _, id := range w.Running() {
		select {
		case <-w.Host(id).Done():
			c.Ended = errors.Join(c.Ended, fmt.Errorf("node %d: %v", id, w.Host(id).Close()))
		default:
		}
	}
	c.Directory = w.directory()
	w.seen.Commands = append(w.seen.Commands, c)
}

// request sends a request to a node as a Go program does, without the checks of raft-client.
func (w *operatedWorld) request(at core.NodeID, kind core.RequestKind, q, result any) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	reply, err := w.Host(at).Do(ctx, core.Request{Kind: kind, Data: directory.Encode(q)})
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(reply.Result.Value, result)
}

// directory returns the current directory, or nil without a leader.
func (w *operatedWorld) directory() *directory.Directory {
	d, leader := new(directory.Directory), w.leader()
	list := directory.Request{Verb: directory.List}
	if leader == 0 || w.request(leader, core.RequestDirectory, list, d) != nil {
		return nil
	}
	return d
}

// rest ends the faults, and waits until the cluster has finished all work. It returns the
// directory, or nil if that takes too long.
func (w *operatedWorld) rest() *directory.Directory {
	w.mend()
	for end := time.Now().Add(restTime); ; w.Pass(250 * time.Millisecond) {
		d, err := w.unrest()
		if err == nil || time.Now().After(end) {
			w.seen.Rests = append(w.seen.Rests, rules.Mishap{At: time.Now(), Err: err})
			if err != nil {
				return nil
			}
			return d
		}
	}
}

// unrest returns the directory, or an error that names unfinished work. It does what is left to
// the operator: to stop using a removed node, and to end a drain that leaves a repair no node.
func (w *operatedWorld) unrest() (*directory.Directory, error) {
	d := w.directory()
	if d == nil {
		return nil, errors.New("the cluster has no leader")
	}
	for _, id := range w.ids() {
		switch m, err := w.member(id); {
		case err != nil:
			return nil, err
		case m.ID == 0:
			w.retire(id)
		case m.Role == "joining" || m.Place != "" || !m.Alive && id != w.leader() ||
			m.Role == "voter" && m.Disk != w.Host(id).Status().DiskID:
			return nil, fmt.Errorf("the cluster has the member %+v", m)
		}
	}
	open := slices.DeleteFunc(slices.Clone(d.Nodes), func(n directory.Node) bool { return n.Draining })
	for _, n := range d.Nodes {
		if n.Draining && slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
			return d.HasLost(g.Replicas) && len(open) < len(g.Replicas)
		}) {
			w.cancelDrain(n.ID)
			break
		}
	}
	isDown := func(n directory.Node) bool { return n.Down || w.node(n.ID) == nil }
	if !isSettled(d) || slices.ContainsFunc(d.Nodes, isDown) {
		return nil, fmt.Errorf("the directory is not settled: %s", directory.Encode(d))
	}
	return d, w.compareReplicas(d)
}

// compareReplicas returns an error unless the nodes have the replicas of a directory and no others,
// and all of them vote.
func (w *operatedWorld) compareReplicas(d *directory.Directory) error {
	var census directory.Census
	survey := directory.Request{Verb: directory.Survey}
	if err := w.request(w.ids()[0], core.RequestDirectory, survey, &census); err != nil {
		return err
	}
	voters := map[core.GroupID][]core.NodeID{}
	for _, h := range census.Nodes {
		if h.Error != "" {
			return errors.New(h.Error)
		}
		for _, r := range h.Replicas {
			if g := d.Group(r.Group); g == nil || !slices.Contains(g.Replicas, h.Node) {
				return fmt.Errorf("node %d keeps a replica of %s that does not belong there", h.Node, r.Name)
			}
			if r.Leader == 0 {
				return fmt.Errorf("node %d knows no leader of %s", h.Node, r.Name)
			}
			for _, m := range r.Members {
				if r.Role == "leader" && m.Role == "voter" && m.Place == "" && (m.Alive || m.ID == h.Node) {
					voters[r.Group] = append(voters[r.Group], m.ID)
				}
			}
		}
	}
	for _, g := range d.Groups {
		if !slices.Equal(voters[g.ID], g.Replicas) {
			return fmt.Errorf("machine %s has the voters %v, want %v", g.Name, voters[g.ID], g.Replicas)
		}
	}
	return nil
}

// retire records that a node is no member any more. It keeps running.
func (w *operatedWorld) retire(id core.NodeID) {
	w.truth.Nodes = slices.DeleteFunc(w.truth.Nodes, func(n rules.Node) bool { return n.ID == id })
	w.removed = append(w.removed, id)
	w.tell(fmt.Sprint("node ", id, " is removed"))
	w.clients.Follow(w.truth)
}

// anyMachine returns a named machine, or else the default one.
func (w *operatedWorld) anyMachine() string {
	if len(w.machines) == 0 {
		return core.DefaultMachine
	}
	return pick(w.r, slices.Sorted(maps.Keys(w.machines))...)
}

// anyOrDefault is anyMachine, but sometimes prefers the default machine.
func (w *operatedWorld) anyOrDefault() string {
	return pick(w.r, core.DefaultMachine, w.anyMachine(), w.anyMachine())
}

// anyNode returns a member; half of the time one that does not run, if there is one.
func (w *operatedWorld) anyNode() core.NodeID {
	at := slices.IndexFunc(w.truth.Nodes, func(n rules.Node) bool { return n.State != rules.Running })
	if w.r.IntN(2) == 0 && at >= 0 {
		return w.truth.Nodes[at].ID
	}
	return pick(w.r, w.ids()...)
}

// endClients ends the clients of a machine that may be about to lose its writes.
func (w *operatedWorld) endClients(name string, works bool) {
	if w.clients.Has(name) {
		w.verdicts = append(w.verdicts, w.clients.End(name, works))
	}
}
