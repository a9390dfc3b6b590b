package advice

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/setups"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

var verbose = flag.Bool("advice.story", false, "print the story of each scenario")

// scenario describes a healthy cluster with the machines of tally.
type scenario struct {
	seed   uint64
	voters int
	parts  string // separated by commas
	script string // of the machines; empty: tallyScript

	configure func(*server.Config) // of each node that starts; may be nil
}

// losing returns a scenario in which the operator may give up data.
func losing(seed uint64, voters int) scenario {
	return scenario{seed: seed, voters: voters, parts: "data-losses,mistakes"}
}

// run runs a test, which may leave faults behind, but must not break a rule.
func (s scenario) run(t *testing.T, test func(*operator)) {
	result := s.play(t, test)
	for _, v := range result.Verdicts {
		if err := v.Err(); err != nil {
			t.Errorf("rule %s: %v", v.Rule, err)
		}
	}
	if t.Failed() || *verbose {
		t.Log("\n" + result.Story)
	}
}

// play returns the result of some steps. Each node has a disk of 64 MiB.
func (s scenario) play(t *testing.T, steps func(*operator)) whole.Result {
	o := newOperator()
	if s.script != "" {
		o.tally.source = s.script
	}
	size := whole.Part{
		Name: "size", Prepare: func(w *whole.World) { w.Options.Nodes = s.voters },
		Configure: func(w *whole.World, c *server.Config) {
			if h := w.Host(c.ID); h.Disk == nil {
				h.Disk = &whole.Disk{Size: 64 << 20}
			}
			if s.configure != nil {
				s.configure(c)
			}
		},
	}
	catalog := slices.Concat(setups.Parts(), faults.Parts(), o.parts())
	plan, err := whole.Draw(s.seed, catalog, whole.Selection{
		With: strings.Split(s.parts, ","), Only: []string{},
	})
	if err != nil {
		t.Fatal(err)
	}
	plan.Parts = append(plan.Parts, size)
	return whole.RunScenario(t, plan, nil, func(w *whole.World) {
		steps(o)
		w.Abort()
	})
}

// holders returns the hosts with a replica of a machine.
func holders(o *operator, name string) (list []*host) {
	for _, id := range o.Directory().Find(name, directory.Ready).Replicas {
		list = append(list, o.host(id))
	}
	return list
}

// follower returns a node that does not lead the default machine.
func follower(o *operator) *host {
	return except(o.voters(), o.host(o.Host(1).Group().Leader))[0]
}

// aboutDirectory returns the finding of why about the directory of a node.
func aboutDirectory(o *operator, h *host) diagnose.Finding {
	o.Pass(settleTime)
	r, err := o.console.why(asking{endpoints: o.known(), data: h})
	o.Check(err)
	return r.Findings[0]
}

func killAll(o *operator) {
	for _, h := range o.members() {
		o.end(h)
	}
}

// mustCure has the operator cure the faults, among whose findings must be one with a cause.
func mustCure(o *operator, cause string) {
	o.due = cause
	o.cure()
}
