package script

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// function names a function of a script, how it is called, and the failures that are compared. Its
// crashes and its rejections are compared apart, so that neither hides a rise of the other.
type function struct {
	kind, name   string
	ofRejections bool // its core.CallCount has the rejections as Crashes
}

func (f function) String() string { return fmt.Sprintf("the %s %s", f.kind, f.name) }

// failures names the failures that are compared.
func (f function) failures() string {
	if f.ofRejections {
		return "bad arguments, an unknown name or a violated index"
	}
	return "script errors"
}

// look returns the command that shows those failures.
func (f function) look() string {
	if f.ofRejections {
		return "script stats"
	}
	return "script logs"
}

// health is what the replicas of a machine report about its newest script.
type health struct {
	installed core.Index // the entry that has installed that script; zero: unknown
	label     string     // core.GroupStatus.Machine
	ageMS     int64
	calls     map[function]core.FunctionCalls
	crashing  []function
	stopped   []string // the maps whose conversion has stopped
}

// healthsOf returns the health of each machine of which a replica has answered. It leaves out the
// replicas that lag behind a change of the script.
func healthsOf(census *directory.Census) map[core.GroupID]*health {
	all := map[core.GroupID]*health{}
	for _, node := range census.Nodes {
		for _, r := range node.Replicas {
			installed := r.Installed
			if r.Calls != nil {
				installed = r.Calls.Installed
			}
			h := all[r.Group]
			switch {
			case r.Error != "" || r.Role == "removed" || h != nil && installed < h.installed:
				continue
			case h == nil || installed > h.installed:
				h = &health{installed: installed, label: r.Machine, calls: map[function]core.FunctionCalls{}}
				all[r.Group] = h
			}
			h.add(&r)
		}
	}
	return all
}

// add adds the report of a replica.
func (h *health) add(r *directory.Replica) {
	for _, f := range r.Crashing {
		h.crashing = append(h.crashing, function{kind: f.Kind, name: f.Name})
	}
	h.stopped, h.ageMS = append(h.stopped, r.StoppedConversions...), max(h.ageMS, r.ScriptAgeMS)
	if r.Calls == nil { // the replica is not open
		return
	}
	for _, c := range r.Calls.Functions {
		h.addCalls(function{c.Kind, c.Name, false}, c)
		c.Now.Crashes, c.Earlier.Crashes = c.Now.Rejections, c.Earlier.Rejections
		h.addCalls(function{c.Kind, c.Name, true}, c)
	}
}

func (h *health) addCalls(f function, c core.FunctionCalls) {
	combine := longer // every replica runs the calls in the log
	if c.Kind == "query" {
		combine = sum
	}
	c.Now, c.Earlier = combine(h.calls[f].Now, c.Now), combine(h.calls[f].Earlier, c.Earlier)
	c.Periods = max(c.Periods, h.calls[f].Periods)
	h.calls[f] = c
}

func sum(a, b core.CallCount) core.CallCount {
	a.Calls, a.Crashes, a.Rejections = a.Calls+b.Calls, a.Crashes+b.Crashes, a.Rejections+b.Rejections
	return a
}

func longer(a, b core.CallCount) core.CallCount {
	if a.Calls >= b.Calls {
		return a
	}
	return b
}

// traffic says how well a machine would try a new version: by the recent periods in which each of
// its functions was called, and then by its calls. Calls that fail already would show nothing,
// unless the new version is to mend them.
func (h *health) traffic(isToMend bool) (periods int, calls uint64) {
	for f, c := range h.calls {
		switch failed := c.Now.Crashes + c.Now.Rejections; {
		case f.ofRejections: // the same calls once more
		case isToMend:
			periods, calls = periods+c.Periods, calls+c.Now.Calls
		case failed < c.Now.Calls:
			periods, calls = periods+c.Periods, calls+c.Now.Calls-failed
		}
	}
	return periods, calls
}

// hasProblem reports whether worseThan may find a problem.
func (h *health) hasProblem() bool {
	return len(h.crashing)+len(h.stopped) > 0
}

// worseThan returns the first problem that is new, and what to look at. It leaves functions that
// have crashed before the change to their shares.
func (h *health) worseThan(before *health, shares shares) (look string, _ error) {
	for _, f := range h.crashing {
		if !slices.Contains(before.crashing, f) && !shares[f].hasCrashedBefore() {
			return "script logs", fmt.Errorf("%v keeps failing with script errors", f)
		}
	}
	for _, name := range h.stopped {
		if !slices.Contains(before.stopped, name) {
			return "script show", fmt.Errorf("the conversion of %s has stopped", name)
		}
	}
	return "", nil
}
