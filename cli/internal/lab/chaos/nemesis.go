package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// fault is a temporary fault.
type fault struct {
	name  string
	begin injection
}

// injection injects a fault. It returns a function that heals it, or nil if there is no target, and
// the name of the target.
type injection func(n *nemesis, r *rand.Rand) (heal func(), whom string)

// processFaults kill, stop, pause and restart processes.
var processFaults = []fault{
	{"kill one", killing(syscall.SIGKILL, anyNode)},
	{"kill the leader", killing(syscall.SIGKILL, leaders)},
	{"kill a majority", killing(syscall.SIGKILL, majority)},
	{"kill all", killing(syscall.SIGKILL, allNodes)},
	{"stop one in order", killing(syscall.SIGTERM, anyNode)},
	{"pause one", pausing(anyNode)},
	{"pause the leader", pausing(leaders)},
	{"pause a majority", pausing(majority)},
}

// event is a fault that was injected.
type event struct {
	name, whom  string
	begin, ends time.Duration
}

// nemesis injects faults in concurrent lanes.
type nemesis struct {
	cluster *cluster
	options options
	start   time.Time
	clients *rules.Workload // nil without -rules

	refusals atomic.Int64 // fills that have ended with a refusal

	mu     sync.Mutex
	events []event
}

func newNemesis(c *cluster, o options) *nemesis {
	return &nemesis{cluster: c, options: o, start: time.Now()}
}

// run injects faults until ctx ends. It then heals all, and completes the changes of the
// administrator.
func (n *nemesis) run(ctx context.Context) {
	n.inLanes(ctx, 0, func() { n.administer(ctx, 3) })
}

// inLanes runs the lanes of processes and of the network beside that of an administrator. Their
// numbers follow base.
func (n *nemesis) inLanes(ctx context.Context, base uint64, administer func()) {
	var lanes sync.WaitGroup
	lanes.Go(func() { n.lane(ctx, base+1, processFaults) })
	lanes.Go(func() { n.lane(ctx, base+2, slices.Concat(cuts, disturbances)) })
	lanes.Go(administer)
	if n.options.disks {
		lanes.Go(func() { n.lane(ctx, base+5, diskFaults) })
	}
	lanes.Wait()
	for _, one := range n.cluster.Members() {
		n.cluster.finding(n.cluster.start(one))
	}
}

// stream returns the random numbers of a lane.
func (n *nemesis) stream(lane uint64) *rand.Rand {
	return rand.New(rand.NewPCG(n.options.seed, lane))
}

// The minimum and maximum duration of a fault, and of the pause before it.
const (
	shortestHold, longestHold = 300 * time.Millisecond, 6 * time.Second
	shortestCalm, longestCalm = 500 * time.Millisecond, 4 * time.Second
)

func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)))
}

// lane injects faults one by one. In each round, every fault occurs once, in random order.
func (n *nemesis) lane(ctx context.Context, number uint64, faults []fault) {
	r := n.stream(number)
	for {
		for _, i := range r.Perm(len(faults)) {
			calm, hold := between(r, shortestCalm, longestCalm), between(r, shortestHold, longestHold)
			own := rand.New(rand.NewPCG(r.Uint64(), 0)) // a stream for this fault only
			if !testcluster.Sleep(ctx, calm) {
				return
			}
			n.strike(ctx, faults[i], own, hold)
		}
	}
}

// strike injects a fault, and heals it after some time or when ctx ends.
func (n *nemesis) strike(ctx context.Context, f fault, r *rand.Rand, hold time.Duration) {
	begin := time.Since(n.start)
	if heal, whom := f.begin(n, r); heal != nil {
		testcluster.Sleep(ctx, hold)
		heal()
		n.record(event{f.name, whom, begin, time.Since(n.start)})
	}
}

func (n *nemesis) record(e event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, e)
	if n.options.verbose {
		fmt.Fprintf(n.options.out, "%8.2fs  %s: %s, for %v\n", e.begin.Seconds(), e.name, e.whom,
			(e.ends - e.begin).Round(time.Millisecond))
	}
}

// choice draws some nodes.
type choice func(n *nemesis, r *rand.Rand) []*testcluster.Node

func allNodes(n *nemesis, r *rand.Rand) []*testcluster.Node {
	list := n.cluster.Members()
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func anyNode(n *nemesis, r *rand.Rand) []*testcluster.Node { return allNodes(n, r)[:1] }

func majority(n *nemesis, r *rand.Rand) []*testcluster.Node {
	list := allNodes(n, r)
	return list[:len(list)/2+1]
}

// leaders returns the leader, if there is one.
func leaders(n *nemesis, _ *rand.Rand) []*testcluster.Node {
	if l, _ := n.cluster.Leader(); l != nil {
		return []*testcluster.Node{l}
	}
	return nil
}

func names(list []*testcluster.Node) string {
	var ids []any
	for _, n := range list {
		ids = append(ids, n.ID)
	}
	return fmt.Sprint(ids...)
}

func killing(s syscall.Signal, of choice) injection { return inject(of, s, (*cluster).start) }

func pausing(of choice) injection {
	return inject(of, syscall.SIGSTOP, func(c *cluster, one *testcluster.Node) error {
		return c.signal(one, syscall.SIGCONT)
	})
}

// inject sends a signal to several nodes concurrently, and undoes its effect later.
func inject(of choice, s syscall.Signal, heal func(*cluster, *testcluster.Node) error) injection {
	return func(n *nemesis, r *rand.Rand) (func(), string) {
		c, list := n.cluster, of(n, r)
		if len(list) == 0 {
			return nil, ""
		}
		var all sync.WaitGroup
		for _, one := range list {
			all.Go(func() { c.finding(c.signal(one, s)) })
		}
		all.Wait()
		return func() {
			for _, one := range list {
				c.finding(heal(c, one))
			}
		}, names(list)
	}
}
