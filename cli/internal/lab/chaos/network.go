package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// disturbances are the faults of links that let data through.
var disturbances = []fault{
	{"slow network", slowing(allNodes)},
	{"slow node", slowing(anyNode)},
	{"connections reset", resetting},
}

// cuts are the faults that cut links. The connections are either reset, or they hang and deliver
// the delayed data later, at random.
var cuts = []fault{
	{"isolate one", isolating(anyNode)},
	{"isolate the leader", isolating(leaders)},
	{"partition", cutting(func(n *nemesis, r *rand.Rand) ([]link, string) {
		all := allNodes(n, r)
		side := 1 + r.IntN(len(all)-1)
		return across(all[:side], all[side:]), names(all[:side]) + " | " + names(all[side:])
	})},
	{"bridge", cutting(func(n *nemesis, r *rand.Rand) ([]link, string) {
		all := allNodes(n, r)
		middle, rest := all[0], all[1:]
		half := len(rest) / 2
		return across(rest[:half], rest[half:]), fmt.Sprintf("%s | %s, both hear %d",
			names(rest[:half]), names(rest[half:]), middle.ID)
	})},
	{"ring", cutting(func(n *nemesis, r *rand.Rand) ([]link, string) {
		var cut []link
		all := allNodes(n, r)
		for i, a := range all {
			for j := i + 2; j < len(all) && j-i < len(all)-1; j++ {
				cut = append(cut, across([]*testcluster.Node{a}, all[j:j+1])...)
			}
		}
		return cut, names(all)
	})},
	{"one-way cut", cutting(func(n *nemesis, r *rand.Rand) ([]link, string) {
		all := allNodes(n, r)
		return []link{{all[0].ID, all[1].ID}}, fmt.Sprintf("%d > %d", all[0].ID, all[1].ID)
	})},
	{"leader unheard", cutting(oneSided(func(l link, id core.NodeID) bool { return l.from == id }))},
	{"leader deaf", cutting(oneSided(func(l link, id core.NodeID) bool { return l.to == id }))},
}

// selection draws links, and returns their description.
type selection func(n *nemesis, r *rand.Rand) ([]link, string)

// across returns both directions between each node of some and each of others.
func across(some, others []*testcluster.Node) []link {
	var list []link
	for _, a := range some {
		for _, b := range others {
			if a != b {
				list = append(list, link{a.ID, b.ID}, link{b.ID, a.ID})
			}
		}
	}
	return list
}

// rest returns the members without one.
func (n *nemesis) rest(one *testcluster.Node) []*testcluster.Node {
	return slices.DeleteFunc(n.cluster.Members(), func(other *testcluster.Node) bool {
		return other == one
	})
}

func isolating(of choice) injection {
	return cutting(func(n *nemesis, r *rand.Rand) ([]link, string) {
		list := of(n, r)
		if len(list) == 0 {
			return nil, ""
		}
		return across(list, n.rest(list[0])), names(list)
	})
}

// oneSided selects one direction of the links of the leader.
func oneSided(is func(l link, leader core.NodeID) bool) selection {
	return func(n *nemesis, r *rand.Rand) ([]link, string) {
		list := leaders(n, r)
		if len(list) == 0 {
			return nil, ""
		}
		both := across(list, n.rest(list[0]))
		cut := slices.DeleteFunc(both, func(l link) bool { return !is(l, list[0].ID) })
		return cut, names(list)
	}
}

// cutting cuts links.
func cutting(which selection) injection {
	return func(n *nemesis, r *rand.Rand) (func(), string) {
		links, whom := which(n, r)
		if len(links) == 0 {
			return nil, ""
		}
		cut := rule{cut: true, reset: r.IntN(2) == 0, dialedOnly: n.options.rules}
		rules := map[link]rule{}
		for _, l := range links {
			rules[l] = cut
		}
		if cut.reset {
			whom += ", reset"
		} else {
			whom += ", hanging"
		}
		n.cluster.truth.setCuts(links)
		n.cluster.network.set(rules)
		return func() {
			n.cluster.truth.setCuts(nil)
			n.cluster.network.set(nil)
		}, whom
	}
}

// slowing delays the data from and to nodes.
func slowing(of choice) injection {
	return func(n *nemesis, r *rand.Rand) (func(), string) {
		list, rules := of(n, r), map[link]rule{}
		for _, l := range across(list, n.cluster.Members()) {
			rules[l] = rule{delay: between(r, 5*time.Millisecond, 200*time.Millisecond)}
		}
		n.cluster.network.set(rules)
		return func() { n.cluster.network.set(nil) }, names(list)
	}
}

// resetPause is the time between two resets of all connections.
const resetPause = 300 * time.Millisecond

// resetting closes all connections repeatedly.
func resetting(n *nemesis, _ *rand.Rand) (func(), string) {
	all, rules := n.cluster.Members(), map[link]rule{}
	for _, l := range across(all, all) {
		rules[l] = rule{cut: true, reset: true}
	}
	ctx, stop := context.WithCancel(context.Background())
	var loop sync.WaitGroup
	loop.Go(func() { // ended by stop
		for testcluster.Sleep(ctx, resetPause) {
			n.cluster.network.set(rules)
			n.cluster.network.set(nil)
		}
	})
	return func() { stop(); loop.Wait() }, names(all)
}
