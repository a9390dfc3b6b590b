//go:build sdk

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// moveLeader makes a node the leader of a machine.
func (a app) moveLeader(t *testing.T, machine string, to core.NodeID) {
	t.Helper()
	Eventually(t, fmt.Sprintf("node %d to lead %s", to, machine), func() bool {
		return a.Client(t, "cluster", "transfer", fmt.Sprint(to), "--on-machine", machine).Code == exit.OK
	})
}

// tracer has a relay before each node, and a driver whose clients have their URLs.
type tracer struct {
	*driver
	relays []*relay
	urls   []string
}

func newTracer(t *testing.T, a app, client string) tracer {
	tr := tracer{driver: newDriver(t, client)}
	for _, n := range a.Nodes() {
		r := newRelay(t, nil, "http://"+n.API)
		tr.relays, tr.urls = append(tr.relays, r), append(tr.urls, r.URL)
	}
	return tr
}

// reachesOnly carries out a call that returns a count, and reports whether the call has taken one
// request, to that node.
func (tr tracer) reachesOnly(k task, id core.NodeID) bool {
	tr.t.Helper()
	requests := func() (there, all int) {
		for _, r := range tr.relays {
			all += len(r.seen("/batch"))
		}
		return len(tr.relays[id-1].seen("/batch")), all
	}
	thereBefore, allBefore := requests()
	if got := tr.start(k.at(tr.urls...)).next(); strings.Trim(got, "0123456789") != "" {
		tr.t.Fatalf("%+v: got %s, want a count", k, got)
	}
	tr.expect(".")
	there, all := requests()
	return there == thereBefore+1 && all == allBefore+1
}

func TestSDKCallsTheLeaderOfEachMachine(t *testing.T) {
	a := startApp(t, programs, 3, "--election", "2s") // so that only the test moves leaders
	machines := []string{core.DefaultMachine, "shop", "club"}
	for _, machine := range machines[1:] {
		a.says(t, "machine create "+machine+" --script "+appScript(t), exit.OK, "OK")
	}
	eachClient(t, func(t *testing.T, client string) {
		tr, add, count := newTracer(t, a, client), a.add(client), a.count(client)
		for turn, first := range []task{add, count} { // either kind of call finds the leader
			leader := func(i int) core.NodeID { return core.NodeID((i+turn+1)%3 + 1) }
			for i, machine := range machines {
				a.moveLeader(t, machine, leader(i))
				Eventually(t, first.Name+" to reach the leader of "+machine, func() bool {
					return tr.reachesOnly(first.on(machine), leader(i))
				})
			}
			for i, machine := range machines {
				want := func(k task, id core.NodeID) {
					if !tr.reachesOnly(k.on(machine), id) {
						t.Errorf("%s %v on %s did not go to node %d alone", k.Name, k.With, machine, id)
					}
				}
				want(count.with("read", "stale"), 1)
				want(add, leader(i))
				want(count.with("read", "bounded").with("max_stale", 60), 1)
				want(count, leader(i))
				want(add.with("key", fmt.Sprint(client, turn)), leader(i))
			}
		}
	})
}
