package advice

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// asksPerNode bounds how often the operator asks why in a cure. Remedies cure one node at a time,
	// and the cluster as a whole counts as one more.
	asksPerNode = 10
	// maxTries is how often the operator carries out one remedy before going on to the next.
	maxTries = 2
)

// operator does exactly what the product says.
type operator struct {
	*fleet
	console *console
	tally   *tally
	app     *application
	fork    forkWatcher // nil: the history has not forked
	logged  errorLog

	due      string          // a cause that the present cure must meet; empty: none
	raised   map[string]bool // the causes that it has met
	tries    map[string]int  // by remedy
	refusals map[*host]error // the errors of nodes that its remedies have failed to start
	way      asking          // of the present report
	next     *asking         // of the next one, if a remedy has asked for it
	isHeldUp bool            // a gate has not passed in the present cure

	changed time.Time // when the present cure began, or a remedy last did more than to wait
	asked   time.Time // when the present report began
}

// forkWatcher follows the cure of a fork, which the counts of tally cannot judge.
type forkWatcher interface {
	// isTrue judges a finding, if the fork decides whether it is true.
	isTrue(diagnose.Finding) (isTrue, ok bool)
	// passesOver reports whether the operator prefers a later remedy to the first.
	passesOver([]diagnose.Remedy) bool
	// take takes a step of a remedy.
	take(diagnose.Remedy, diagnose.Step) error
	// setAside is told of a directory that a recovery leaves out, and that the operator keeps.
	setAside(*host)
}

func newOperator() *operator {
	f := &fleet{hosts: map[core.NodeID]*host{}}
	t := &tally{fleet: f, source: tallyScript, acknowledged: map[string]int{}}
	return &operator{
		fleet: f, tally: t, app: &application{fleet: f, tally: t}, refusals: map[*host]error{},
	}
}

// drawWay returns all hosts, any one or the gateway as the endpoints, mostly with a token.
func (o *operator) drawWay() asking {
	y := asking{endpoints: o.known(), hasToken: o.Rand.IntN(3) > 0}
	switch n := o.Rand.IntN(10); {
	case n < 4:
		y.endpoints, y.isHTTP = []*host{whole.Pick(o.World, y.endpoints...)}, o.Rand.IntN(2) == 0
	case n < 6 && o.usesGateway():
		y.endpoints, y.isHTTP = nil, o.Rand.IntN(2) == 0
	}
	return y
}

// usesGateway reports whether the gateway sees the same cluster as the operator.
func (o *operator) usesGateway() bool { return !o.mayLose() && o.Authority == nil }

// operate asks why and carries out the first remedy, until nothing is wrong.
func (o *operator) operate() {
	o.raised, o.tries, o.isHeldUp = map[string]bool{}, map[string]int{}, false
	clear(o.refusals)
	o.changed = time.Now()
	maxAsks := asksPerNode * (len(o.known()) + 1)
	o.askEarly()
	o.Pass(settleTime)
	o.askStruck()
	var findings []diagnose.Finding
	for n := range maxAsks {
		var ok bool
		findings, ok = o.ask(n == 0)
		if ok && len(findings) == 0 {
			return
		}
		if ok && !o.follow(findings, false) && !o.follow(findings, true) && !o.followRefusal() {
			o.Note("no remedy is left")
			clear(o.tries)
		}
		if o.next == nil {
			o.Pass(settleTime)
		}
	}
	o.demand(ruleCured, "cures", false, "something is still wrong after %d reports: %.600s", maxAsks,
		fmt.Sprint(findings))
}

// ask asks why, and judges the findings. It returns those that are the operator's to cure, and
// whether there was a report.
func (o *operator) ask(isFirst bool) (findings []diagnose.Finding, ok bool) {
	if o.next != nil {
		o.way, o.next = *o.next, nil
	} else {
		o.app.use(isFirst)
		o.way = o.drawWay()
	}
	if isFirst && o.usesGateway() && (!o.HasGateway() || o.due == "gateway") {
		o.way = asking{hasToken: true}
	}
	o.reap()
	o.asked = time.Now()
	r, err := o.console.why(o.way)
	o.demand(ruleCured, "reports", err == nil || o.way.isHTTP, "%v has no remedy: %.200v", o.way, err)
	if err != nil { // the error of a browser names its cause
		o.Note("%v: %.200v", o.way, err)
		o.next = &asking{endpoints: o.known(), hasToken: true}
		return nil, false
	}
	o.Note("%v: %s", o.way, r.Headline)
	findings = slices.DeleteFunc(r.Findings, o.isOfOthers)
	for _, f := range findings {
		o.raised[f.Cause] = true
		o.Note("    %s %v %v: %s", f.Cause, f.Nodes, f.Machines, f.Text)
		checkFinding(o, o.way, f)
	}
	return findings, true
}

// askEarly asks while an election may be under way, or has just ended. Findings may not be settled
// then, but a member whose process has ended must not pass.
func (o *operator) askEarly() {
	o.reap()
	if !slices.ContainsFunc(o.members(), func(h *host) bool { return h.Node == nil }) {
		return
	}
	o.Pass(o.Between(0, 1500*time.Millisecond))
	y := o.drawWay()
	r, err := o.console.why(y)
	o.demand(ruleCured, "early reports", err != nil || len(r.Findings) > 0,
		"%v finds nothing, but only the nodes %v run", y, idsOf(o.running()))
}

// askStruck reads the page of each node that a fault has struck. Such a node knows least, and a
// person looks there first.
func (o *operator) askStruck() {
	for _, h := range o.known() {
		o.reap()
		if !h.isStruck || !o.answers(h) || h.isUnreached {
			continue
		}
		y := asking{endpoints: []*host{h}, isHTTP: true, hasToken: true}
		r, _ := o.console.why(y) // it may refuse
		for _, f := range r.Findings {
			o.tally.checkDeletions(f)
		}
	}
}

// follow carries out the first remedy that applies, and reports whether there was one. The operator
// concludes that a problem persists only when nothing else is left to do.
func (o *operator) follow(findings []diagnose.Finding, persists bool) bool {
	for _, f := range asRead(findings) {
		for i, r := range f.Remedies {
			key := fmt.Sprint(f.Cause, f.Nodes, f.Machines, summary(r))
			r, hasHost := o.findLeftover(r)
			if !hasHost || o.fork != nil && o.fork.passesOver(f.Remedies[i:]) || o.tries[key] >= maxTries ||
				!holds(o, r.If, persists) || !isPossible(o, r) || !o.mayLose() && !isHarmless(f, r) {
				continue
			}
			o.tries[key]++
			o.Note("remedy of %s: %s", f.Cause, summary(r))
			o.tally.giveUp(r.Loses)
			before := o.exits()
			o.carryOut(r)
			for h, err := range o.exits() {
				if !errors.Is(err, before[h]) {
					o.refusals[h] = err
				}
			}
			return true
		}
	}
	return false
}

// followRefusal does what the error says of a node that a remedy has failed to start, and reports
// whether there was one. No finding has to name that cause, because the node does not answer.
func (o *operator) followRefusal() bool {
	for _, h := range o.members() {
		if h.Node == nil && h.exit != nil && errors.Is(h.exit, o.refusals[h]) {
			delete(o.refusals, h)
			o.Note("do what the error of node %d says", h.ID)
			step := diagnose.Step{Act: "follow_error", Nodes: []core.NodeID{h.ID}}
			o.carryOut(diagnose.Remedy{Steps: []diagnose.Step{step}})
			return true
		}
	}
	return false
}

// exits returns the errors of the nodes that have refused to start, or have stopped by themselves.
func (o *operator) exits() map[*host]error {
	exits := map[*host]error{}
	for _, h := range o.known() {
		if h.exit != nil {
			exits[h] = h.exit
		}
	}
	return exits
}

// carryOut takes the steps of a remedy, until one fails.
func (o *operator) carryOut(r diagnose.Remedy) {
	steps := nodeByNode(r.Steps)
	for i, s := range steps {
		o.judge(ruleKept).Succeeds("act "+s.Act, nil)
		if s.Act == "wait" && i < len(steps)-1 {
			o.Pass(settleTime)
		}
		var err error
		if o.fork != nil {
			err = o.fork.take(r, s)
		} else {
			err = acts[s.Act](o, s)
		}
		if s.Act != "wait" && s.Act != "await_safe" {
			o.changed = time.Now()
		}
		if err != nil {
			o.Note("it fails: %.400v", err)
			return
		}
	}
}

// about returns the hosts of a step, or all if it names none.
func (o *operator) about(s diagnose.Step) (list []*host) {
	for _, id := range s.Nodes {
		if id != 0 { // that of a directory which is gone
			list = append(list, o.host(id))
		}
	}
	if list == nil {
		return o.known()
	}
	return list
}

// summary describes a remedy without the flags that depend on the way of asking.
func summary(r diagnose.Remedy) string {
	var steps []string
	for _, s := range r.Steps {
		words := slices.DeleteFunc(slices.Concat(s.Command, s.Flags), isConnectionFlag)
		steps = append(steps, fmt.Sprint(s.Act, s.Nodes, " ", strings.Join(words, " ")))
	}
	return strings.Join(steps, "; ")
}

func isConnectionFlag(word string) bool {
	return strings.HasPrefix(word, "--endpoints=") || strings.HasPrefix(word, "--token-file=")
}
