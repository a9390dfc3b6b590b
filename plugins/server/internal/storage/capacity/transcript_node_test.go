package capacity_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// node runs a guard, and is all that the guard sees of a server.
type node struct {
	cluster   *cluster
	id        core.NodeID
	keeper    *space.Keeper
	snapshots core.Snapshots
	setStore  func(bytes int64)
	isStarted bool
	disk      disk
	replicas  map[core.GroupID]*replica

	memory, heap, store, reusable, heartbeat int64

	kept       string         // the last limits
	redirected []core.GroupID // in this round
	facts      map[string]fact
	oldFacts   map[string]fact // those of the last round
}

// fact is something that holds in a round. It is printed when it begins or changes.
type fact struct {
	topic, text string
	end         string // is printed when it no longer holds
}

func (c *cluster) setNodes(s *step) {
	for _, id := range s.nodes(s.word()) {
		n := c.nodes[id]
		if n == nil {
			n = &node{cluster: c, id: id, replicas: map[core.GroupID]*replica{}, heartbeat: 1}
			n.disk = disk{node: n, files: map[string]int64{}, free: -1, inodes: 1000, writes: "ok"}
		}
		d := &n.disk
		if s.options["foreign"] != "" {
			d.free = -1
		}
		s.read(map[string]any{
			"memory": &n.memory, "heap": &n.heap, "store": &n.store, "reusable": &n.reusable,
			"heartbeat": &n.heartbeat, "disk": &d.size, "free": &d.free, "foreign": &d.foreign,
			"inodes": &d.inodes, "writes": &d.writes,
		})
		if c.nodes[id] == nil {
			c.nodes[id] = n
			n.open()
		}
		n.setStore(n.store)
	}
}

// open gives the node a new guard, which starts in the next round.
func (n *node) open() {
	log := slog.New(logger{slog.DiscardHandler, n})
	d := space.OpenDisk(&n.disk, "data", 0, log)
	d.SetStoreReserve(n.store)
	guarded := d.Guard(snapshots{}, n.cluster)
	n.snapshots, n.setStore, n.isStarted = guarded, d.SetStoreReserve, false
	n.keeper = space.New(space.Config{
		Node: n.id, Log: log, Clock: n.cluster, Disk: d, Snapshots: guarded, Machine: n.contract,
		Heartbeat: time.Duration(n.heartbeat) * space.Period,
		Address: func(id core.NodeID) (core.Addr, bool) {
			return core.Addr(fmt.Sprint(id)), id != 0 && id <= lastMember
		},
		Reusable: func() int64 { return n.reusable },
		LimitKept: func(keys, replies int64) {
			n.kept = fmt.Sprintf("keeps at most keys=%s replies=%s", inUnits(keys), inUnits(replies))
		},
		Memory: space.Memory{
			Gauge:   space.FixedGauge(func() (limit, used int64) { return n.memory, n.heap }),
			Reclaim: func(g core.GroupID) { n.tell("watch", n.cluster.name(g)+" reclaims memory") },
		},
	})
}

func (n *node) contract(g core.GroupID) *session.Contract {
	if r := n.replicas[g]; r != nil {
		return r.contract
	}
	return new(session.Contract)
}

// tell adds to the news of the round.
func (n *node) tell(topic, text string) {
	if c := n.cluster; c.isShown[topic] {
		c.news = append(c.news, fmt.Sprintf("%d: %s", n.id, text))
	}
}

// note records a fact of this round. A change of its text under the same end replaces it.
func (n *node) note(holds bool, topic, text, end string) {
	if holds && n.cluster.isShown[topic] {
		n.facts[end] = fact{topic, text, end}
		if n.oldFacts[end].text != text {
			n.tell(topic, text)
		}
	}
}

// round runs a round, and tells what has changed.
func (n *node) round() {
	c := n.cluster
	n.oldFacts, n.facts, n.redirected = n.facts, map[string]fact{}, nil
	before := len(c.sent)
	if n.isStarted {
		n.keeper.Round()
	} else {
		n.keeper.Start(n, n)
	}
	n.isStarted = true
	n.keeper.FindStalls(n)
	n.noteReports(c.sent[before:])
	n.note(n.kept != "", "kept", n.kept, "keeps any results")
	isShort := false
	for _, g := range sortedKeys(n.replicas) {
		r, name := n.replicas[g], c.name(g)
		isShort = isShort || r.relief.IsShort
		n.note(r.relief.Bar, "reliefs", name+" must not lead", name+" may lead")
		n.note(r.isWatched, "watch", name+" watches its growth", name+" no longer watches")
		leader := n.keeper.LeaderIfStalled(g)
		n.note(leader != 0, "stalls", fmt.Sprint(name, " is stalled: requests go to node ", leader),
			name+" serves requests again")
		if slices.Contains(n.redirected, g) != (leader != 0) {
			n.tell("stalls", name+" treats waiting reads unlike new ones")
		}
	}
	n.note(isShort, "reliefs", "the disk is short", "the disk is no longer short")
	for _, end := range sortedKeys(n.oldFacts) {
		if _, holds := n.facts[end]; !holds {
			n.tell(n.oldFacts[end].topic, end)
		}
	}
}

func (n *node) DiskUses() (uses []engine.DiskUse) {
	for _, g := range sortedKeys(n.replicas) {
		uses = append(uses, n.replicas[g].use())
	}
	return uses
}

func (n *node) Relieve(list []engine.Relief) {
	for _, r := range list {
		name := n.cluster.name(r.Group)
		n.replicas[r.Group].relief = r
		if r.Snapshot {
			n.tell("reliefs", name+" is to take a snapshot")
		}
		if r.Checkpoint {
			n.tell("checkpoints", name+" is to make a checkpoint")
		}
		if r.Fetch != 0 {
			n.tell("reliefs", fmt.Sprintf("%s is to fetch a snapshot after %d", name, r.Fetch))
		}
	}
}

func (n *node) Status() core.NodeStatus {
	s := n.StatusOf(0)
	for _, g := range sortedKeys(n.replicas) {
		s.Groups = append(s.Groups, n.replicas[g].status())
	}
	return s
}

func (n *node) StatusOf(core.GroupID) core.NodeStatus {
	c, s := n.cluster, core.NodeStatus{Node: n.id}
	if n.disk.size > 0 {
		s.Disk = &core.DiskStatus{State: core.DiskOK}
	}
	if n.disk.writes == "full" {
		s.Disk = &core.DiskStatus{State: core.DiskFull}
	}
	for id := core.NodeID(1); id <= lastMember; id++ {
		p := core.PeerStatus{Node: id}
		if at, isDown := c.downAt[id]; at < 0 {
			p.HeardMS = -1
		} else if isDown {
			p.HeardMS = (c.rounds - at) * space.Period.Milliseconds()
		}
		if id != n.id {
			s.Peers = append(s.Peers, p)
		}
	}
	return s
}

func (n *node) RedirectReads(groups []core.GroupID) { n.redirected = groups }

func (n *node) Send(_ core.Addr, m []core.Message) { n.cluster.sent = append(n.cluster.sent, m...) }
func (n *node) Close() error                       { return nil }

// logger makes the log of a node part of its news.
type logger struct {
	slog.Handler
	node *node
}

func (logger) Enabled(context.Context, slog.Level) bool { return true }

func (l logger) Handle(_ context.Context, r slog.Record) error {
	text := fmt.Sprint(r.Level, " ", r.Message)
	for a := range r.Attrs {
		switch v := a.Value.Any().(type) {
		case int64:
			text += fmt.Sprintf(" %s=%s", a.Key, inUnits(v))
		case core.GroupID:
			text += fmt.Sprintf(" %s=%s", a.Key, l.node.cluster.name(v))
		default:
			text += fmt.Sprintf(" %s=%v", a.Key, v)
		}
	}
	l.node.tell("log", text)
	return nil
}
