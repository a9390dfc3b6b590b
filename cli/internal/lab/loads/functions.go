package loads

import (
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// failingTime is how long a call fails before that is a finding.
	failingTime = 10 * time.Second
	// findingTime is how long a finding that is due may take, as after a change of the leader.
	findingTime = 4 * time.Second
)

// functionsLoad checks the statistics and lines of functions, and the findings about them.
type functionsLoad struct {
	machine *whole.Machine
	shop    *rules.Shop
	addr    string // of rules.ShopService
	isBusy  bool   // a strike of this round has caused a finding
}

// functions returns that load.
func functions() []whole.Part {
	l := new(functionsLoad)
	return []whole.Part{{
		Name: "functions", Kind: whole.Work, Odds: 20, Entrances: rules.APIs(),
		OnlyBecause: "a route hides the text of a crash, and a timer or an answer that fails is held",
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks},
		Causes:      []string{"script_mismatch", "calls_fail", "call_fails"},
		Prepare: func(w *whole.World) {
			l.machine, l.addr = w.Place("functions", rules.ShopScript(1)), w.NewAddr()
		},
		Configure: func(_ *whole.World, c *server.Config) {
			whole.AddService(c, rules.ShopService,
				server.Service{URL: "http://" + l.addr, Timeout: rules.ServiceTime})
		},
		Start: l.start,
		Strikes: []whole.Strike{
			l.strike("push a version that crashes", 12, l.crash),
			l.strike("a call keeps failing", 8, l.stick),
		},
	}}
}

func (l *functionsLoad) start(w *whole.World) whole.Load {
	j := w.Judge("functions", rules.FunctionsSays)
	l.shop = rules.StartShop(w.Create(l.machine), w.Truth, l.machine.Name, j)
	w.Cleanup(w.Serve(l.addr, l.shop))
	w.Cleanup(l.shop.Stop)
	return whole.Load{Tell: l.shop.Tell, Finish: func() []rules.Verdict {
		l.shop.CheckFindings()
		w.Check(l.shop.CheckQueries())
		l.shop.Finish()
		return nil
	}}
}

// strike returns a strike of which a round has at most one.
func (l *functionsLoad) strike(name string, weight int, f func(*whole.World)) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, AtRest: true, Begin: func(w *whole.World) bool {
		if l.isBusy || w.Truth.LacksRoom() {
			return false
		}
		l.isBusy = true
		w.AfterHeal(func() {
			l.shop.CheckFindings()
			l.isBusy = false
		})
		l.shop.Settle()
		w.Expect("function_crashes")
		w.Tell(name)
		f(w)
		return true
	}}
}

// crash runs a version that crashes until the round ends.
func (l *functionsLoad) crash(w *whole.World) {
	w.Check(l.shop.Break())
	l.shop.Crash()
	w.Check(l.shop.CheckQueries())
	l.shop.AwaitFinding("at first", rules.QueryCrashes, 0)
	l.shop.AwaitFinding("at first", rules.CommandCrashes, 0)
	w.AfterHeal(func() {
		w.Rest()
		l.shop.Crash() // all replicas may have started anew
		l.checkLasting(w, rules.CommandCrashes)
		w.Check(l.shop.Mend(w.Rand.IntN(2) == 0))
	})
}

// stick has a call fail until the round ends.
func (l *functionsLoad) stick(w *whole.World) {
	l.shop.Stick()
	w.Pass(failingTime)
	// A new leader may have begun to count anew.
	l.shop.AwaitFinding("at first", rules.CallFails, failingTime+findingTime)
	w.AfterHeal(func() {
		w.Rest()
		l.checkLasting(w, rules.CallFails)
		w.Check(l.shop.Unstick())
	})
}

// checkLasting checks that a finding has outlasted the faults, and outlasts an election.
func (l *functionsLoad) checkLasting(w *whole.World, finding string) {
	l.shop.Settle()
	l.shop.AwaitFinding("after faults", finding, findingTime)
	if !toleratesFailure(w, l.machine.Name) {
		return
	}
	old := killLeader(w, l.machine.Name)
	awaitLeader(w, l.machine.Name)
	awaitLeader(w, core.DefaultMachine) // cluster why needs it for the other machines
	l.shop.AwaitFinding("after an election", finding, findingTime)
	faults.Restart(w, old)
	w.Rest()
}

// toleratesFailure reports whether a machine and the default one each have three voters or more.
// An operator may have changed their numbers.
func toleratesFailure(w *whole.World, machine string) bool {
	for _, name := range []string{machine, core.DefaultMachine} {
		g, _ := w.Replica(awaitLeader(w, name), name)
		voters := 0
		for _, m := range g.Members {
			if m.Role == "voter" {
				voters++
			}
		}
		if voters < 3 {
			return false
		}
	}
	return true
}

// killLeader kills the node that leads a machine, and returns it.
func killLeader(w *whole.World, machine string) core.NodeID {
	id := awaitLeader(w, machine)
	faults.End(w, "kill the leader of "+machine, rules.Killed, id)
	return id
}

// awaitLeader waits until a machine has a leader, and returns it.
func awaitLeader(w *whole.World, machine string) (id core.NodeID) {
	w.Await("a leader of "+machine, func() error {
		if id = w.LeaderOf(machine); id == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	return id
}
