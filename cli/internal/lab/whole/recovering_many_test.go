package whole

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// placeOn creates a machine on some nodes, and adds one to its sum.
func (h hosting) placeOn(name string, nodes ...core.NodeID) {
	h.CreateMachine(name, adder, len(nodes))
	h.Check(h.Ask(1, directory.Request{Verb: directory.Set, Name: name, Nodes: nodes}, nil))
	h.Settle()
	h.add(1, name, 1)
}

// loseNodes kills some nodes, and waits until the others take them for down.
func (h hosting) loseNodes(ids ...core.NodeID) {
	for _, id := range ids {
		h.Host(id).Kill()
	}
	h.Pass(20 * time.Second)
}

// confirmingFlags matches the flags that carry out the plan of a recovery.
var confirmingFlags = regexp.MustCompile(`--destroyed \S+ --confirm \w+`)

func TestPatternRecoversTheMachinesThatHaveLostTheirMajority(t *testing.T) {
	const tenants, command = 12, "cluster recover --replicas 1 --on-machine t-* "
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		o := operator(h)
		for i := range tenants {
			h.placeOn(fmt.Sprint("t-", i), core.NodeID(1+i%3), 4, 5)
		}
		h.placeOn("t-healthy", 1, 2, 5)
		h.placeOn("t-gone", 4)
		h.placeOn("other", 1, 4, 5)
		o.says("123", command+"--plan", "nothing has to be recovered")
		h.Pass(time.Second)
		h.loseNodes(4, 5)
		before := h.Directory()
		why := o.run("123", "cluster why")
		if strings.Count(why, "cluster recover") != 1 || !strings.Contains(why, "'*' --plan") {
			t.Errorf("got %s\nwant one command for all machines", why)
		}

		plan := o.run("123", command+"--plan")
		flags := regexp.MustCompile(`--destroyed 4,5 --confirm \w+`).FindString(plan)
		if flags == "" || strings.Count(plan, " lost=4,5 replicas=1/3") != tenants ||
			strings.Contains(plan, "t-healthy") || !strings.Contains(plan, "not recovered: t-gone;") {
			t.Fatalf("got %s", plan)
		}
		o.says("123", command+strings.Replace(flags, "4,5", "4", 1), "--destroyed must name")
		o.says("123", command+strings.Replace(flags, "4,5", "3,4,5", 1), "--destroyed must name")
		o.says("123", "cluster recover --on-machine t-* "+flags, "does not match")
		o.says("123", "cluster recover --replicas 1 --on-machine * "+flags, "does not match")
		o.says("123", "cluster recover --replicas 1 --on-machine t-1* "+flags, "does not match")

		must(h.recover(1, "t-3", h.plan(1, "t-3"))) // as an interrupted run has done
		o.says("123", command+strings.Replace(flags, "4,5", "3,4,5", 1), "does not match")
		begun := time.Now()
		got := o.run("123", command+flags)
		if !strings.Contains(got, "11 changed, 2 unchanged, 1 failed") || strings.Contains(got, "OK") {
			t.Fatalf("got %s", got)
		}
		if took := time.Since(begun); took > 30*time.Second {
			t.Errorf("took %v, want the dead nodes to be waited for only once on each node", took)
		}
		o.says("123", "cluster recover --on-machine t-1* --plan", "nothing has to be recovered")

		h.Await("all replicas", func() error {
			if at := slices.IndexFunc(h.Directory().Groups, func(g *directory.Group) bool {
				return g.Wanted != 0 && g.State == directory.Ready
			}); at >= 0 {
				return fmt.Errorf("got %+v", h.Directory().Groups[at])
			}
			return nil
		})
		for i := range tenants {
			h.add(1, fmt.Sprint("t-", i), 2)
		}
		for _, name := range []string{"t-healthy", "other"} {
			if h.Directory().Find(name, directory.Ready).ID != before.Find(name, directory.Ready).ID {
				t.Errorf("%s was recovered", name)
			}
		}
	})
}

func TestPatternIsRepeatedWhileItsRecoveriesEnd(t *testing.T) {
	const command = "cluster recover --on-machine * "
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		o := operator(h)
		h.placeOn("a", 1, 4, 5)
		h.placeOn("b", 2, 4, 5)
		h.loseNodes(4, 5)
		flags := confirmingFlags.FindString(o.run("123", command+"--plan"))
		flagsOfB := h.plan(2, "b")
		var earlier sync.WaitGroup
		defer earlier.Wait()
		earlier.Go(func() { must(h.recover(2, "b", flagsOfB)) }) // it waits for the dead nodes twice
		h.Pass(8 * time.Second)
		o.says("123", command+flags, "OK recovered=1")
	})
}

func TestPatternRefusesALostNodeThatRuns(t *testing.T) {
	const command = "cluster recover --on-machine * "
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		o := operator(h)
		h.placeOn("a", 1, 4, 5)
		h.placeOn("b", 2, 4, 5)
		h.loseNodes(4, 5)
		flags := confirmingFlags.FindString(o.run("123", command+"--plan"))
		o.sever(4, 1, 2, 3)
		h.Host(4).Start()
		h.Pass(3 * time.Second)
		o.says("1234", command+flags, "2 failed; 2 with not_lost")
		h.Host(4).Kill()
		h.Pass(time.Minute)
		o.says("123", command+flags, "OK recovered=2")
		o.says("123", command+flags, "OK recovered=0")
		h.add(1, "b", 2)
	})
}

// A client chooses its first endpoint at random, so each request is repeated.
func TestNodeThatIsCutOffDoesNotSpeakForTheOthers(t *testing.T) {
	const repetitions, command = 10, "cluster recover --replicas 1 --on-machine * "
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		o := operator(h)
		h.placeOn("a", 1, 4, 5)
		h.loseNodes(4, 5)
		flags := confirmingFlags.FindString(o.run("123", command+"--plan"))
		o.sever(4, 1, 2, 3)
		h.Host(4).Start()
		h.Pass(3 * time.Second)
		for range repetitions {
			o.says("14", command+flags, "not_lost: ")
			c := must(client.New(client.Config{
				Endpoints: []string{h.Host(1).API, h.Host(4).API}, Dial: h.Dial,
			}))
			if nodes := must(c.Survey(t.Context())).Nodes; nodes[0].Error != "" {
				t.Errorf("got %+v, want the survey of node 1", nodes)
			}
			h.Check(c.Close())
		}
	})
}

func TestPatternRefusesALostNodeThatStartsDuringThePlan(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		o := operator(h)
		h.placeOn("a", 1, 4, 5)
		h.loseNodes(4, 5)
		o.sever(4, 1, 2, 3)
		var planning sync.WaitGroup
		defer planning.Wait()
		planning.Go(func() { o.says("1234", "cluster recover --on-machine * --plan", "not_lost: ") })
		h.Pass(time.Second)
		h.Host(4).Start()
	})
}

func TestRecoveryRefusesALostNodeThatLacksTheToken(t *testing.T) {
	withFleet(t, 5, nil, func(_ *testing.T, f *fleet) {
		hosting{f.Cluster}.placeOn("a", 1, 4, 5)
		y := guarded(f)
		y.Pass(time.Second)
		hosting{f.Cluster}.loseNodes(4, 5)
		y.addUser("ann", "--role admin")
		operator{y.Cluster}.sever(4, 1, 2, 3)
		y.Host(4).Start()
		y.Pass(3 * time.Second)
		for _, machines := range []string{"a", "*"} {
			y.says("ann", "1234", "cluster recover --plan --on-machine "+machines, "refuses its status")
		}
	})
}

func TestRecoveryOfAPatternAsksANodeThatHasReturned(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(t *testing.T, h hosting) {
		h.placeOn("a", 1, 4, 5)
		h.loseNodes(4, 5)
		var plan directory.Recovery
		h.Check(h.Ask(1, directory.Request{Verb: directory.Recover, Name: "a", Plan: true}, &plan))
		h.Host(4).Start()
		h.Pass(time.Second)
		err := h.Ask(1, directory.Request{
			Verb: directory.Recover, Name: "a", Confirm: plan.Confirm, Destroyed: plan.Lost, Stale: true,
		}, nil)
		if err == nil || !strings.Contains(err.Error(), "nothing has to be recovered") {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}
