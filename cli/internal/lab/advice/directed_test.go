package advice

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

var directedSeed = flag.Uint64("directed.seed", 1, "the seed of TestDirectedCases")

// directed has cases for findings that seeds meet rarely or never, and for remedies that the
// operator never reaches because an earlier one cures.
var directed = []struct {
	cause, name string
	site        site
	run         func(*incident)
}{
	{"no_memory", "move", lossless, fillMemory("machine set")},
	{"no_memory", "add memory", lossless, fillMemory("fix_host")},
	{"no_memory", "delete keys", lossless, fillMemory("fix_script")},
	{"no_room", "free space", lossless, fillDisk},
	{"stalled", "delete what is set aside", lossless, fillBesideSetAside(replicated, 100<<10)},
	{"lagging", "delete what is set aside", lossy, fillBesideSetAside(core.DefaultMachine, 1<<10)},
	{"create_stuck", "drop", lossy, recoverDuringCreation},
	{"drop_stuck", "start", lossy, blockDrop("start_node")},
	{"drop_stuck", "remove", lossy, blockDrop("--force")},
	{"no_leader", "restore", lossy, emptyAll},
	{"wrong_cluster", "join", lossy, startInOtherCluster(false)},
	{"wrong_cluster", "set aside", lossy, startInOtherCluster(true)},
	{"files_damaged", "move by backups", onPebble, damageTable},
	{"quarantined", "resync", withLibrary, outvoteState},
	{"diverged", "resync", withLibrary, splitStates},
	{"replay_differs", "revert", withLibrary, changeAllPrograms("revert_node")},
	{"replay_differs", "accept", withLibrary, changeAllPrograms("accept-replay")},
	{"replay_differs", "resync", withLibrary, changeOneProgram},
	{"other_entries", "keep one side", withLibrary, forkLogs},
}

// site is the cluster of a case, which has three voters.
type site struct{ parts, script, store string }

var (
	lossless    = site{parts: "tally"}
	lossy       = site{parts: "data-losses"}
	onPebble    = site{parts: "data-losses", store: "pebble"}
	withLibrary = site{parts: "data-losses", script: stamped()}
)

// TestDirectedCases raises each finding of directed, and follows its advice. The operator then
// cures what is left, and checks that no write is lost beyond those that were announced.
func TestDirectedCases(t *testing.T) {
	for _, c := range directed {
		t.Run(c.cause+"/"+c.name, func(t *testing.T) {
			in := &incident{cause: c.cause, store: c.site.store, clusters: map[core.NodeID]string{}}
			s := scenario{
				seed: *directedSeed, voters: 3, parts: c.site.parts, script: c.site.script,
				configure: in.configure,
			}
			s.run(t, func(o *operator) {
				in.operator = o
				o.Unsettle("the incident begins")
				c.run(in)
				o.demand(ruleCured, "cases", in.isCured, "the case has not cured %s", c.cause)
			})
		})
	}
}

// incident is a directed case, with the settings of nodes that no seed of the operator changes.
type incident struct {
	*operator
	cause   string
	isCured bool

	store    string // empty: wal
	programs whole.Programs
	clusters map[core.NodeID]string // the values of --cluster; absent: the right one
	ownActs  map[string]act         // take the place of acts
}

func (in *incident) configure(c *server.Config) {
	in.programs.Configure(c)
	c.Cluster = cmp.Or(in.clusters[c.ID], c.Cluster)
	if in.store != "" {
		c.Store = server.Plugin{Name: in.store}
	}
}

// find returns the first finding with a cause, or nil.
func (in *incident) find(cause string) *diagnose.Finding {
	in.reap()
	in.way = asking{endpoints: in.known(), hasToken: true}
	r, err := in.console.why(in.way)
	in.Check(err)
	var found *diagnose.Finding
	for _, f := range r.Findings {
		in.Note("    %s %v %v: %s", f.Cause, f.Nodes, f.Machines, f.Text)
		if f.Cause == cause && found == nil {
			found = &f
		}
	}
	return found
}

// await asks why until it reports a cause, or until it does not any more.
func (in *incident) await(cause string, isRaised bool) (f *diagnose.Finding) {
	for range asksPerNode {
		in.Pass(settleTime)
		if f = in.find(cause); (f != nil) == isRaised {
			return f
		}
	}
	in.demand(ruleCured, "cases", false, "%s is to be reported: %t; got %+v", cause, isRaised, f)
	return nil
}

// take waits for a finding, which must name exactly some nodes. It carries out the first remedy
// whose summary has a text, and returns its loss. Each step must succeed.
func (in *incident) take(cause, text string, blamed ...*host) *diagnose.Loss {
	f := in.await(cause, true)
	in.Note("its advice:\n%s", strings.Join(f.Next, "\n"))
	want := slices.Sorted(slices.Values(idsOf(blamed)))
	in.demand(ruleTrue, "findings", slices.Equal(f.Nodes, want), "%s names the nodes %v, want %v",
		f.Cause, f.Nodes, want)
	in.tally.checkDeletions(*f)
	at := slices.IndexFunc(f.Remedies, func(r diagnose.Remedy) bool {
		return strings.Contains(summary(r), text)
	})
	in.demand(ruleCured, "remedies", at >= 0, "%s has no remedy with %q", f.Cause, text)
	r := f.Remedies[at]
	in.tally.giveUp(r.Loses)
	for _, s := range r.Steps {
		do := in.ownActs[s.Act]
		if do == nil {
			do = acts[s.Act]
		}
		in.demand(ruleCured, "steps", do != nil, "the operator cannot %s", s.Act)
		err := do(in.operator, s)
		in.demand(ruleCured, "steps", err == nil, "%s %q fails: %.400v", s.Act, s.Command, err)
		if s.Act == "wait" {
			in.Pass(settleTime)
		}
	}
	return r.Loses
}

// follow is take for the finding of the incident, which must then end.
func (in *incident) follow(text string, blamed ...*host) *diagnose.Loss {
	loss := in.take(in.cause, text, blamed...)
	in.await(in.cause, false)
	in.isCured = true
	return loss
}

// mustName checks that a remedy has announced the loss of data of a machine.
func (in *incident) mustName(l *diagnose.Loss, machine string) {
	isNamed := l != nil && (l.Machines == nil || slices.Contains(l.Machines, machine))
	in.demand(ruleKept, "losses", isNamed, "the remedy gives up %+v, want machine %s", l, machine)
}

// mustAnswer checks the result of a query through each node.
func (in *incident) mustAnswer(machine, query string, want any) {
	for _, h := range in.running() {
		got, err := in.QueryOn(h.ID, machine, query)
		in.demand(ruleKept, "queries", err == nil && fmt.Sprint(got) == fmt.Sprint(want),
			"%s of machine %s at node %d: got %v, %v, want %v", query, machine, h.ID, got, err, want)
	}
}

// write writes to each machine of tally, and leaves the time to notice it.
func (in *incident) write() {
	in.Await("write to tally", func() error { return in.tally.writeAll(settleTime, 0) })
	in.Pass(2 * time.Second)
	in.tally.observe()
}
