package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// ruleCrash is the rule that is violated if a call, a timer or an answer crashes the script.
const ruleCrash = "no script error"

// watcher counts the results of the calls in a world, and reports crashes. A crash with arguments
// that the simulator has made up is only counted, because these may be the cause.
type watcher struct {
	sim.Bystander
	m      *machine
	w      *sim.World
	calls  tallies
	madeUp map[*sim.Operation]bool
	extra  map[*sim.Operation]bool // queries that the simulator adds to a workload
	held   core.Index              // the index of the last answer counted as held
	timers map[timerRun]bool       // the failures and timeouts that are counted
}

// watch starts a watcher in a world whose hosts run.
func (m *machine) watch(w *sim.World, calls tallies) *watcher {
	c := &watcher{m: m, w: w, calls: calls, madeUp: map[*sim.Operation]bool{}}
	c.timers, c.extra = map[timerRun]bool{}, map[*sim.Operation]bool{}
	w.Watch(c)
	for _, h := range w.Hosts {
		if h.Up() {
			c.Started(h)
		}
	}
	return c
}

// Started implements sim.Observer.
func (c *watcher) Started(h *sim.Host) {
	c.m.reach.Watch(h.Machine)
	h.Machine.OnEvents(func(events []scripting.Event) {
		for _, e := range events {
			if err := luatest.TimerCrash(e); err != nil {
				c.w.Fail(ruleCrash, "at index %d %v", e.Index, err)
			}
		}
	})
	h.Machine.OnFailedTimer(c.timerFailed)
	h.Machine.OnTimeout(c.timedOut)
	h.Machine.OnLostKeys(func(l scripting.LostKeys) {
		c.w.Fail(ruleCrash, "%s: a table has lost keys in this version of the language: %s", l.Place,
			strings.Join(l.Fields, " "))
	})
}

// Applied implements sim.Observer.
func (c *watcher) Applied(h *sim.Host, entries []core.Entry, _ []core.Result) {
	for i := range entries {
		outcome, err := luatest.CheckAnswer(h.Machine, entries[i].Data)
		if outcome != "" && entries[i].Index > c.held {
			t := c.calls.of(function{name: "@answer"})
			t.results[outcome]++
			t.calls, c.held = t.calls+1, entries[i].Index
		}
		if err != nil {
			c.w.Fail(ruleCrash, "at index %d %v", entries[i].Index, err)
		}
	}
}

// timedOut counts the timeout of a call once, and reports a crash.
func (c *watcher) timedOut(call *scripting.OutsideCall, f *core.Failure) {
	outcome, err := luatest.CheckTimeout(call, f)
	if run := (timerRun{call.ID, outcome}); !c.timers[run] {
		t := c.calls.of(function{name: "@answer"})
		c.timers[run], t.calls = true, t.calls+1
		t.results[outcome]++
	}
	if err != nil {
		c.w.Fail(ruleCrash, "%v", err)
	}
}

// Ended implements sim.Observer.
func (c *watcher) Ended(op *sim.Operation) {
	if strings.HasPrefix(op.Name, "@") {
		return
	}
	f, fate := op.Reply.Result.Failure, op.Fate
	if fate == sim.Acked && f != nil && isOfNode(f.Code) {
		fate = sim.Refused
	}
	if !c.extra[op] {
		c.calls.fates[fate]++
	}
	if fate != sim.Acked {
		return
	}
	c.calls.count(op, f, c.extra[op])
	c.m.reach.Called(op.Name, op.Query, f)
	if luatest.IsCrash(f) && !c.madeUp[op] {
		c.w.Fail(ruleCrash, "%s: %v", callOf(op), f)
	}
}

// isOfNode reports whether a node refuses a call with this code, before the script gets it.
func isOfNode(code string) bool {
	return code == scripting.NoScript || reserved.IsNoRoom(code) || slices.Contains([]string{
		session.CodeDone, session.CodeWindow, session.CodeKeysFull,
		session.CodeKeyForgotten, access.CodeOutdated, access.CodePending,
	}, code)
}

// function identifies a command or a query.
type function struct {
	name    string
	isQuery bool
}

// succeeded is the outcome in a luatest.Tally of a call without a failure.
const succeeded = "ok"

// tally has the results of the calls of a function.
type tally struct {
	results        luatest.Tally // without the queries that the simulator adds to a workload
	calls, crashes int
	failure, crash string // the first of each, with its call
}

// tallies has the outcomes of calls.
type tallies struct {
	by    map[function]*tally // of the calls that the script has answered
	fates map[sim.Fate]uint64 // as tally.results
}

func newTallies() tallies { return tallies{map[function]*tally{}, map[sim.Fate]uint64{}} }

func (all tallies) of(f function) *tally {
	if all.by[f] == nil {
		all.by[f] = &tally{results: luatest.Tally{}}
	}
	return all.by[f]
}

// count counts a call. The failure may be nil.
func (all tallies) count(op *sim.Operation, f *core.Failure, isExtra bool) {
	t := all.of(function{name: op.Name, isQuery: op.Query})
	t.calls++
	if !isExtra {
		t.results[cmp.Or(f, &core.Failure{Code: succeeded}).Code]++
	}
	if f == nil {
		return
	}
	if t.failure == "" {
		t.failure = fmt.Sprintf("%s: %v", callOf(op), f)
	}
	if luatest.IsCrash(f) {
		t.crashes++
		if t.crash == "" {
			t.crash = fmt.Sprintf("%s: %v", callOf(op), f)
		}
	}
}

// add adds the counts of another world.
func (all tallies) add(other tallies) {
	for fate, n := range other.fates {
		all.fates[fate] += n
	}
	for f, from := range other.by {
		t := all.of(f)
		t.calls, t.crashes = t.calls+from.calls, t.crashes+from.crashes
		t.failure, t.crash = cmp.Or(t.failure, from.failure), cmp.Or(t.crash, from.crash)
		for code, n := range from.results {
			t.results[code] += n
		}
	}
}

// sum adds up the results of all functions.
func (all tallies) sum() luatest.Tally {
	sum := luatest.Tally{}
	for _, t := range all.by {
		for code, n := range t.results {
			sum[code] += n
		}
	}
	return sum
}

// functions returns the functions that were called, by name.
func (all tallies) functions() []function {
	return slices.SortedFunc(maps.Keys(all.by), func(a, b function) int {
		return cmp.Or(strings.Compare(a.name, b.name),
			strings.Compare(all.by[a].failure, all.by[b].failure))
	})
}

// crashes describes the crashes of each function that has had any.
func (all tallies) crashes() (lines []string) {
	for _, f := range all.functions() {
		if t := all.by[f]; t.crashes > 0 {
			lines = append(lines, fmt.Sprintf("%d of %d calls of %s had a script error, such as "+
				"%s", t.crashes,
				t.calls, f.name, t.crash))
		}
	}
	return lines
}

// enoughCalls is the number of calls from which a function that has always crashed counts as
// untested, even if some arguments suit it in an empty state.
const enoughCalls = 50

// untested returns why the calls say nothing about a script, or about some of its functions.
// subject names what is untested, as in "count was".
func (all tallies) untested(m *machine) (reasons []string, subject string) {
	var names []string
	commands, first := newTallies(), "the workload has no command"
	for _, f := range slices.Backward(all.functions()) {
		t := all.by[f]
		if !f.isQuery && f.name != failedTimers {
			commands.by[f], first = t, "such as "+t.failure
		}
		if t.crashes == t.calls && (t.calls >= enoughCalls || m.alwaysCrashes(f)) {
			reasons = append(reasons, fmt.Sprintf("all %d calls of %s had a script error, such as %s; if "+
				"its arguments are the cause, call it in a workload", t.calls, f.name, t.crash))
			names = append(names, f.name)
		}
	}
	if sum := commands.sum(); sum[succeeded] == 0 {
		if m.tests == nil {
			first += "; write a workload"
		}
		reasons = append(reasons, fmt.Sprintf("no command succeeded: %s, %s",
			cmp.Or(sum.String(), "0 calls"), first))
		names = []string{"the script"}
	}
	slices.Reverse(reasons)
	slices.Reverse(names)
	verb := english.PluralWord(len(names), "was", "were")
	return reasons, english.WordSeries(names, "and") + " " + verb
}
