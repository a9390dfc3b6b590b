package capacity_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// lastMember is the highest node that has an address.
const lastMember = 9

// cluster is the world of a transcript, and its core.Clock.
type cluster struct {
	rounds int64
	nodes  map[core.NodeID]*node   // those that run a guard
	typed  map[core.NodeID]*report // what the others send
	downAt map[core.NodeID]int64   // the last round of those that are down; negative: none
	names  []string                // of the machines, from core.DefaultGroup on
	sent   []core.Message          // in this round

	isShown map[string]bool // by topic
	news    []string        // of this round
	blockAt int64           // the rounds before this block
	output  []string        // of this block
}

func newCluster() *cluster {
	return &cluster{
		nodes: map[core.NodeID]*node{}, typed: map[core.NodeID]*report{},
		downAt: map[core.NodeID]int64{}, names: []string{"default"},
		isShown: map[string]bool{
			"reliefs": true, "orders": true, "stalls": true, "log": true,
			"reports": false, "checkpoints": false, "watch": false, "kept": false, "texts": false,
		},
	}
}

var verbs = map[string]func(*cluster, *step){
	"node": (*cluster).setNodes, "machine": (*cluster).setMachine, "drop": (*cluster).drop,
	"save": (*cluster).save, "restart": (*cluster).restart,
	"report": (*cluster).report, "claim": (*cluster).claim, "order": (*cluster).order,
	"down": (*cluster).down, "up": (*cluster).up, "round": (*cluster).round,
	"write": (*cluster).submit, "update": (*cluster).submit, "delete": (*cluster).submit,
	"timer": (*cluster).submit, "answer": (*cluster).submit, "session": (*cluster).submit,
	"append": (*cluster).append, "chunk": (*cluster).chunk, "status": (*cluster).status,
	"apply": (*cluster).apply, "show": (*cluster).show, "hide": (*cluster).show,
}

// do takes a step.
func (c *cluster) do(line string) error {
	s := parseStep(line)
	if verbs[s.verb] == nil {
		return errors.New("unknown step")
	}
	verbs[s.verb](c, s)
	return s.end()
}

func (c *cluster) Now() core.Instant { return core.Instant(c.rounds * int64(space.Period)) }
func (c *cluster) Wall() int64       { return 1e18 + int64(c.Now()) }

// group returns the group of a machine, which gets one when it is first named.
func (c *cluster) group(name string) core.GroupID {
	if !slices.Contains(c.names, name) {
		c.names = append(c.names, name)
	}
	return core.DefaultGroup + core.GroupID(slices.Index(c.names, name))
}

func (c *cluster) name(g core.GroupID) string { return c.names[g-core.DefaultGroup] }

func sortedKeys[K ~uint64 | ~uint32 | ~string, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}

func (c *cluster) isUp(id core.NodeID) bool {
	_, isDown := c.downAt[id]
	return !isDown
}

func (c *cluster) down(s *step) {
	at := c.rounds
	if s.has("unheard") {
		at = -1
	}
	for _, id := range s.nodes(s.word()) {
		c.downAt[id] = at
	}
}

func (c *cluster) up(s *step) {
	for _, id := range s.nodes(s.word()) {
		delete(c.downAt, id)
	}
}

func (c *cluster) restart(s *step) {
	for _, id := range s.nodes(s.word()) {
		c.nodes[id].open()
	}
}

func (c *cluster) show(s *step) {
	for len(s.words) > 0 {
		topic := s.word()
		if _, ok := c.isShown[topic]; !ok {
			s.fail("unknown topic %s", topic)
		}
		c.isShown[topic] = s.verb == "show"
	}
}

// round runs rounds, and prints each piece of news once, with the rounds that had it.
func (c *cluster) round(s *step) {
	n := 1
	if len(s.words) > 0 {
		n = int(s.number(s.word()))
	}
	var lines []string
	rounds := map[string][]int{}
	for range n {
		c.runRound()
		for _, line := range c.news {
			if rounds[line] == nil {
				lines = append(lines, line)
			}
			rounds[line] = append(rounds[line], int(c.rounds-c.blockAt))
		}
		c.news = nil
	}
	for _, line := range lines {
		if c.rounds-c.blockAt > 1 {
			line = fmt.Sprintf("%s (%s)", line, inRounds(rounds[line]))
		}
		c.print("%s", line)
	}
}

// runRound runs a round on all nodes, and then delivers the reports and the heartbeats.
func (c *cluster) runRound() {
	c.rounds++
	ids := slices.DeleteFunc(sortedKeys(c.nodes), func(id core.NodeID) bool { return !c.isUp(id) })
	for _, id := range ids {
		c.nodes[id].round()
	}
	for _, m := range c.sent {
		c.deliver(m)
	}
	c.sent = c.sent[:0]
	for _, id := range sortedKeys(c.typed) {
		c.sendTyped(id)
	}
	for _, id := range ids {
		c.nodes[id].hearLeaders()
	}
}

// deliver delivers a report, which must not get beyond the guard.
func (c *cluster) deliver(m core.Message) {
	if n := c.nodes[m.To]; n != nil && c.isUp(m.To) && c.isUp(m.From) {
		if passed, _ := n.receive([]core.Message{m}, 1); len(passed) > 0 {
			c.print("%d: takes the message of node %d for no report", m.To, m.From)
		}
	}
}

// place returns the node of an event: that of the option on, or the leader, or the first.
func (c *cluster) place(s *step, g core.GroupID) *node {
	var id int64
	s.read(map[string]any{"on": &id})
	if n := c.nodes[core.NodeID(id)]; n != nil {
		return n
	}
	first := c.nodes[sortedKeys(c.nodes)[0]]
	if r := first.replicas[g]; r != nil && c.nodes[core.NodeID(r.leader)] != nil {
		return c.nodes[core.NodeID(r.leader)]
	}
	return first
}
