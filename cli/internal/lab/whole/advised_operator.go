package whole

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// roundsPerNode bounds how often the operator asks why in an episode. Remedies cure one node at
	// a time, and the cluster as a whole counts as one more.
	roundsPerNode = 10
	// maxTries is how often the operator carries out one remedy before going on to the next.
	maxTries = 2
)

// shift is the work of the operator on one episode.
type shift struct {
	*advisedWorld
	way   asking         // of the present round
	next  *asking        // of the next one, if a remedy has asked for it
	tries map[string]int // by remedy
}

// operate asks why and carries out the first remedy, until nothing is wrong. It returns the causes
// that were reported, and whether it has arrived there.
func (w *advisedWorld) operate() (raised map[string]bool, isCured bool) {
	raised = map[string]bool{}
	o := &shift{advisedWorld: w, tries: map[string]int{}}
	maxRounds := roundsPerNode * (len(w.known()) + 1)
	w.askEarly()
	for round := 0; round < maxRounds && w.Violations == nil; round++ {
		if o.next != nil {
			o.way, o.next = *o.next, nil
		} else {
			w.Pass(settleTime)
			if round == 0 {
				w.askStruck()
			}
			w.callFlawed()
			if w.receiver != nil && round > 0 {
				w.deliver(w.receiver, senderSecret)
			}
			o.way = w.drawWay()
		}
		w.reap()
		r, err := w.why(o.way)
		if err != nil && !o.way.isHTTP {
			w.violate(ruleCured, "%v has no remedy: %.200v", o.way, err)
		}
		if err != nil { // the error of a browser names its cause
			w.tell("%v: %.200v", o.way, err)
			o.next = &asking{endpoints: w.known(), hasToken: true}
			continue
		}
		w.tell("%v: %s", o.way, r.Headline)
		for _, f := range r.Findings {
			raised[f.Cause] = true
			w.tell("    %s %v %v: %s", f.Cause, f.Nodes, f.Machines, f.Text)
			w.judge(o.way, f)
		}
		if len(r.Findings) == 0 {
			w.judgeSilence()
			return raised, w.Violations == nil
		}
		if w.Violations == nil && !o.follow(r.Findings, false) && !o.follow(r.Findings, true) {
			w.tell("no remedy is left")
			clear(o.tries)
		}
	}
	if w.Violations == nil {
		w.violate(ruleCured, "something is still wrong after %d rounds", maxRounds)
	}
	return raised, false
}

// askEarly asks while an election may be under way, or has just ended. Findings may not be settled
// then, but a member that does not run must not pass.
func (w *advisedWorld) askEarly() {
	w.reap()
	if len(w.running()) == len(w.members()) {
		return
	}
	w.Pass(time.Duration(w.r.Int64N(int64(1500 * time.Millisecond))))
	y := w.drawWay()
	if r, err := w.why(y); err == nil && len(r.Findings) == 0 {
		w.violate(ruleCured, "%v finds nothing, but only the nodes %v run", y, idsOf(w.running()))
	}
}

// askStruck reads the page of each node that a fault has struck. Such a node knows least, and a
// person looks there first.
func (w *advisedWorld) askStruck() {
	for _, s := range w.known() {
		w.reap()
		if !s.isStruck || s.Node == nil || w.isCut(0, s.ID) {
			continue
		}
		r, _ := w.why(asking{endpoints: []*site{s}, isHTTP: true, hasToken: true}) // it may refuse
		for _, f := range r.Findings {
			w.judgeDeletions(f)
		}
	}
}

// follow carries out the first remedy that applies, and reports whether there was one. The operator
// concludes that a problem persists only when nothing else is left to do.
func (o *shift) follow(findings []diagnose.Finding, persists bool) bool {
	for _, f := range findings {
		for i, r := range f.Remedies {
			if o.prefersLater(f.Remedies[i:]) {
				continue
			}
			key := fmt.Sprint(f.Cause, f.Nodes, f.Machines, summary(r))
			if o.tries[key] >= maxTries || !o.holds(r.If, persists) || !o.isPossible(r) {
				continue
			}
			o.tries[key]++
			o.tell("REMEDY of %s: %s", f.Cause, summary(r))
			if r.Loses != nil && r.Loses.Machines == nil {
				o.givenUp = append(o.givenUp, "")
			} else if r.Loses != nil {
				o.givenUp = append(o.givenUp, r.Loses.Machines...)
			}
			o.carryOut(r)
			return true
		}
	}
	return false
}

// carryOut takes the steps of a remedy, until one fails.
func (o *shift) carryOut(r diagnose.Remedy) {
	for i, s := range r.Steps {
		o.Acts[s.Act]++
		if s.Act == "wait" && i < len(r.Steps)-1 {
			o.Pass(settleTime)
		}
		take := acts[s.Act]
		if o.fork != nil {
			take = func(o *shift, s diagnose.Step) error { return o.takeAfterFork(r, s) }
		}
		if err := take(o, s); err != nil {
			o.tell("it fails: %.400v", err)
			return
		}
	}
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

// holds answers a condition truthfully. The operator agrees to every choice.
func (o *shift) holds(c *diagnose.Condition, persists bool) bool {
	if c == nil {
		return true
	}
	all := func(is func(*site) bool) bool {
		return !slices.ContainsFunc(c.Nodes, func(id core.NodeID) bool { return !is(o.sites[id]) })
	}
	switch c.Name {
	case "persists":
		return persists
	case "refuses":
		return slices.ContainsFunc(o.about(diagnose.Step{Nodes: c.Nodes}), func(s *site) bool {
			return s.exit != nil
		})
	case "disks_lost":
		return all(func(s *site) bool {
			isSeen := s.Node != nil && !o.isCut(0, s.ID) // one that is cut off may have intact replicas
			return s.isRetired || s.isHarmed && s.spare == nil && (s.isEmpty || isSeen)
		})
	case "dir_gone":
		return all(func(s *site) bool { return s.isEmpty })
	case "hosts_gone":
		return all(func(s *site) bool { return s.isRetired })
	}
	return c.Name == "chosen"
}

// isPossible reports whether a remedy does something, and the operator can take all its steps.
func (o *shift) isPossible(r diagnose.Remedy) (doesSomething bool) {
	for _, s := range r.Steps {
		some := func(is func(*site) bool) bool {
			return slices.ContainsFunc(o.about(s), is)
		}
		switch {
		case acts[s.Act] == nil || s.Act == "see_others":
			return false
		case s.Act == "start_node" && len(r.Steps) == 1 && !some(canStart),
			s.Act == "start_empty" && some(func(s *site) bool { return s.isRetired }),
			s.Act == "put_back" && !some(func(s *site) bool { return s.spare != nil }),
			s.Act == "replace_file" && !some(func(s *site) bool { return s.mend != nil }),
			s.Act == "log_in" && o.way.hasToken:
			return false
		}
		doesSomething = doesSomething || s.Act != "look"
	}
	return doesSomething
}

// canStart reports whether a node is stopped, and has its data directory.
func canStart(s *site) bool { return s.Node == nil && !s.isEmpty && !s.isRetired }

// about returns the hosts of a step, or all if it names none.
func (o *shift) about(s diagnose.Step) (list []*site) {
	for _, id := range s.Nodes {
		if id != 0 { // that of a directory which is gone
			list = append(list, o.sites[id])
		}
	}
	if list == nil {
		return o.known()
	}
	return list
}
