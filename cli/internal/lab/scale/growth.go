package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The load of the simulation, for each node.
const (
	simGroups  = 4 // that it leads
	simClients = 1024
	simKeys    = 1024
	simWrites  = 6 * simClients // that are measured, after half as many
)

// growthFigures are the result of one simulation.
type growthFigures struct {
	rate, relative float64 // writes per second, and relative to the smallest cluster in the same lap
	cpu, busy      float64 // µs per write, and the share of the processors in use
	batch, frame   float64 // writes per sync of a node, and messages per frame
}

// measureGrowth simulates clusters of different sizes, in turn. The real handlers, logs, codecs and
// Lua machines run on one thread in virtual time, and each job takes the processor time that it has
// used there. The constants in simulation.go give the other costs. Each group has three replicas,
// and clients send to its leader.
func measureGrowth(ctx context.Context, o options) (string, error) {
	laps := make([][]growthFigures, len(o.simulated))
	for lap := range o.laps {
		for i, n := range o.simulated {
			f, err := growthLap(n)
			if err = errors.Join(err, ctx.Err()); err != nil {
				return "", fmt.Errorf("%d nodes: %w", n, err)
			}
			laps[i] = append(laps[i], f)
			laps[i][lap].relative = f.rate / laps[0][lap].rate
		}
	}
	t := o.newTable("nodes", "groups", "clients", "+writes/s", "relative writes/s",
		"+CPU µs per write", "processors busy", "+entries per sync", "+messages per frame")
	for i, l := range laps {
		n := o.simulated[i]
		t.row(n, n*simGroups, n*simClients,
			number("%.0f", median(l, func(f growthFigures) float64 { return f.rate })),
			medianAndRange("%.1f", l, func(f growthFigures) float64 { return f.relative }),
			medianAndRange("%.1f", l, func(f growthFigures) float64 { return f.cpu }),
			share(median(l, func(f growthFigures) float64 { return f.busy })),
			number("%.0f", median(l, func(f growthFigures) float64 { return f.batch })),
			number("%.1f", median(l, func(f growthFigures) float64 { return f.frame })))
	}
	return fmt.Sprintf("Production code in virtual time, assuming %d processors per node, %d µs "+
		"between hosts and %d µs per sync. Snapshots, garbage collection and forwarding are left "+
		"out.\n\n%s", simProcessors, simNetwork/1000, simSync/1000, t), nil
}

func growthLap(nodes int) (growthFigures, error) {
	if nodes < 3 {
		return growthFigures{}, errors.New("a group needs three nodes")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	s := newSimulation()
	for i, groups := range spread(nodes) {
		s.addHost(core.NodeID(i+1), groups)
	}
	s.placeLeaders()
	s.load()
	s.until(func() bool { return s.counts.writes >= int64(nodes*simWrites/2) })
	runtime.GC()
	began := s.now
	s.counts = simCounts{}
	s.until(func() bool { return s.counts.writes >= int64(nodes*simWrites) })
	c, took, err := s.counts, float64(s.now-began), s.err
	for _, h := range s.hosts {
		err = errors.Join(err, h.Stop())
	}
	return growthFigures{
		rate: float64(c.writes) * 1e9 / took, cpu: float64(c.cpu) / float64(c.writes) / 1e3,
		busy:  float64(c.cpu) / took / float64(nodes*simProcessors),
		batch: 3 * float64(c.writes) / float64(c.syncs), frame: float64(c.messages) / float64(c.frames),
	}, err
}

// firstSimulated is the id of the first group. Group 1 would be on every node, and has no load.
const firstSimulated = core.DefaultGroup + 1

// spread returns the groups of each node. Group number g is to be led by node g modulo nodes, and
// each group of a leader has other followers, as far as there are nodes.
func spread(nodes int) [][]node.Group {
	groups := make([][]node.Group, nodes)
	for g := range nodes * simGroups {
		step := 1 + 2*(g/nodes)%(nodes-1)
		on := []int{g % nodes, (g + step) % nodes, (g + 1 + step%(nodes-1)) % nodes}
		slices.Sort(on)
		var m core.Membership
		for _, i := range on {
			m.Members = append(m.Members, core.Member{
				ID: core.NodeID(i + 1), Role: core.Voter, Addr: core.Addr(fmt.Sprint(i + 1)),
			})
		}
		for _, i := range on {
			groups[i] = append(groups[i], node.Group{ID: firstSimulated + core.GroupID(g), Members: m})
		}
	}
	return groups
}

func (s *simulation) addHost(id core.NodeID, groups []node.Group) {
	h := &simHost{
		sim: s, free: simProcessors, workers: map[node.Worker]*simLane{}, peers: map[core.Addr]*simLane{},
	}
	disk, c := vfs.NewMemory(1), nodeConfig(id, groups)
	c.Replica, c.Clock, c.Engine.SnapshotBytes = nil, s, math.MaxInt64
	store, err := wal.Open(nowhere{disk}, "wal", wal.Config{
		Inline: true, SegmentBytes: 1 << 30, Logger: slog.New(slog.DiscardHandler),
	})
	snapshots, filesErr := snapfile.Open(disk, "snapshots")
	if err = errors.Join(err, filesErr); err == nil {
		c.Store, c.Snapshots = store, snapshots
		h.Handler, err = node.NewHandler(c, h)
	}
	s.check(err)
	if err == nil {
		h.Connect(h)
		s.hosts = append(s.hosts, h)
		s.after(rand.Int64N(10e6), h.tick)
	}
}

// leaderOf returns the host that is to lead a group.
func (s *simulation) leaderOf(g core.GroupID) int { return int(g-firstSimulated) % len(s.hosts) }

// ignored is a core.Caller that drops its replies.
type ignored struct{}

func (ignored) Replied(uint64, core.Reply) {}

// placeLeaders transfers leadership until each group has the leader that it is to have.
func (s *simulation) placeLeaders() {
	for placed := 0; placed < len(s.hosts)*simGroups && s.err == nil; {
		end := s.now + 100e6
		s.until(func() bool { return s.now >= end })
		placed = 0
		for i, h := range s.hosts {
			for _, g := range h.Status().Groups {
				if to := s.leaderOf(g.Group); g.Role == "leader" && to == i {
					placed++
				} else if g.Role == "leader" {
					h.in.Requests = append(h.in.Requests, core.Request{
						Group: g.Group, Kind: core.RequestTransfer, Caller: ignored{},
						Data: fmt.Appendf(nil, `{"to":%d}`, to+1),
					})
				}
			}
		}
	}
}

// load starts the clients. Each writes a random key when it has its answer.
func (s *simulation) load() {
	puts := make([][]byte, len(s.hosts)*simKeys)
	for key := range puts {
		var err error
		value := strings.Repeat("v", fewBytes)
		puts[key], err = scripting.EncodeCall("put", fmt.Sprintf(keyFormat, key), value)
		s.check(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	ask := func(clients int) {
		batches := make([][]core.Request, len(s.hosts))
		for range clients {
			key := random.IntN(len(puts))
			g := firstSimulated + core.GroupID(key%(len(s.hosts)*simGroups))
			at := s.leaderOf(g)
			batches[at] = append(batches[at], core.Request{
				Group: g, Kind: core.RequestCommand, Data: puts[key], Caller: s.hosts[at],
			})
		}
		for at, batch := range batches {
			if h := s.hosts[at]; len(batch) > 0 {
				h.compute(simSocketCPU+simRequestCPU*int64(len(batch)), func() {
					h.in.Requests = append(h.in.Requests, batch...)
				}, h.poke)
			}
		}
	}
	s.answered = func(clients int) {
		s.counts.writes += int64(clients)
		ask(clients)
	}
	ask(len(s.hosts) * simClients)
}
