package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

const (
	// commandTime bounds a command, whose work may continue.
	commandTime = 5 * time.Second
	// downTime is longer than the cluster takes to notice that a node is down, or is back.
	downTime = 4 * time.Second
	// lateTime is how long a request that has timed out may still be on its way after the faults.
	lateTime = 2 * time.Second
)

// operator runs the commands of the parts moves, members, machines, scripts and users. Any command
// may fail, or take effect after it has timed out. At the end of a round the operator takes back
// what other parts do not expect: drains, learners, and other numbers of replicas.
type operator struct {
	*whole.World
	own fleet

	// Of this round.
	hasChanged bool
	drains     map[core.NodeID]bool // true: it is drained; false: a cancellation may be on its way
	changing   core.NodeID          // the member that is added, demoted or removed; zero: none
	isLeaving  bool                 // it may be removed
}

// commands returns the parts of one operator.
func commands() []whole.Part {
	o := &operator{drains: map[core.NodeID]bool{}}
	o.own.operator = o
	parts := []whole.Part{o.moves(), membership{o}.part(), o.own.part(), o.own.scripts(), o.users()}
	for i := range parts {
		parts[i].Kind, parts[i].Cure = whole.Command, o.cure
		prepare := parts[i].Prepare
		parts[i].Prepare = func(w *whole.World) {
			o.World = w
			if prepare != nil {
				prepare(w)
			}
		}
	}
	return parts
}

// command returns a strike. Its name begins with the command that it is about.
func command(name string, weight int, run func() bool) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, Begin: func(*whole.World) bool { return run() }}
}

func atRest(s whole.Strike) whole.Strike {
	s.AtRest = true
	return s
}

// addSpareNode gives most clusters of three nodes a fourth, to which replicas can move. A load
// with lower limits checks those of a node only for machines that are on the same nodes.
func addSpareNode(w *whole.World) {
	if w.Options.Nodes == 3 && w.Rand.IntN(4) > 0 && w.Keeps(whole.DefaultLimits) {
		w.Options.Nodes = 4
	}
}

func (o *operator) running() *rules.Judge {
	return o.Judge("running",
		"No operator's command ends a node. Without faults, a resync is answered.")
}

func (o *operator) placement() *rules.Judge {
	return o.Judge("placement", "Placement uses zones, services, free space and drains, and waits "+
		"for what it does not know. A move that cannot end blocks no other.")
}

func (o *operator) losses() *rules.Judge {
	return o.Judge("losses", "No node is given up as lost while a member reaches it, and a node "+
		"that has heard of its removal stays removed.")
}

// change announces a command whose work may outlast the faults.
func (o *operator) change(event ...any) {
	o.hasChanged = true
	o.Unsettle(strings.TrimSpace(fmt.Sprintln(event...)))
}

// outcome is the end of a command line.
type outcome struct {
	line, out string
	err       error
	code      string // the name of the error
}

// attempt runs raft-client. Unlike the other methods, it may be called from any goroutine.
func (o *operator) attempt(words ...any) (r outcome) {
	r.line = strings.Join(strings.Fields(fmt.Sprintln(words...)), " ")
	r.out, r.err = o.Operate(commandTime, strings.Fields(r.line+" --output json")...)
	var body exit.Body
	if r.err != nil && json.Unmarshal([]byte(r.out), &body) == nil {
		r.code = body.Error
	}
	return r
}

// run runs raft-client, and records the outcome.
func (o *operator) run(words ...any) outcome {
	r := o.attempt(words...)
	o.record(r)
	return r
}

// record adds a command to the story, and checks the nodes and the drains.
func (o *operator) record(r outcome) {
	result := "OK"
	if r.err != nil {
		result = strings.TrimPrefix(strings.Join(strings.Fields(r.err.Error()), " "), r.line)
	}
	o.Note("  %s: %.400s", r.line, result)
	if strings.Contains(result, "--help") {
		o.Check(r.err) // there is no such command line
	}
	for _, id := range o.Running() {
		err := o.Host(id).Reap()
		o.running().Holds("commands", err == nil, "after %s, node %d has ended: %v", r.line, id, err)
		if err != nil {
			o.Abort()
		}
	}
	if !slices.Contains(slices.Collect(maps.Values(o.drains)), true) {
		return
	}
	d, _ := o.list()
	for _, g := range d.Groups {
		isDrained := slices.ContainsFunc(g.Replicas, func(id core.NodeID) bool { return o.drains[id] })
		o.placement().Holds("drains", g.State == directory.Dropped || !isDrained,
			"after %s, machine %s is on %v; the drains are %v", r.line, g.Name, g.Replicas, o.drains)
	}
}

// request sends a request to a node as a Go program does, without the checks of raft-client.
func (o *operator) request(at core.NodeID, kind core.RequestKind, q, result any) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	reply, err := o.Host(at).Do(ctx, core.Request{Kind: kind, Data: directory.Encode(q)})
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(reply.Result.Value, result)
}

// list is World.List for a cluster with faults. After an error the directory is empty.
func (o *operator) list() (*directory.Directory, error) {
	d, leader := new(directory.Directory), o.LeaderOf(core.DefaultMachine)
	if leader == 0 {
		return d, errors.New("the cluster has no leader")
	}
	return d, o.request(leader, core.RequestDirectory, directory.Request{Verb: directory.List}, d)
}

// cure puts the operator's cleanup before that of the other parts.
func (o *operator) cure(w *whole.World) {
	if o.hasChanged {
		o.hasChanged = false
		w.AfterHeal(o.cleanUp)
	}
}

// cleanUp takes back the changes of a round, on a cluster without faults, and waits for rest.
func (o *operator) cleanUp() {
	clear(o.drains)
	o.Pass(lateTime)
	for end := time.Now().Add(2 * whole.Patience); time.Now().Before(end); o.Pass(time.Second / 2) {
		if _, err := o.Unrest(); o.takeBack() && err == nil {
			break
		}
	}
	o.own.reconcile(o.Rest())
	if o.isLeaving && o.Node(o.changing) == nil {
		membership{o}.restartRemoved(o.changing)
	}
	o.changing, o.isLeaving = 0, false
}

// takeBack runs the commands that undo the changes of a round, and reports whether none was needed.
func (o *operator) takeBack() (isDone bool) {
	d, err := o.list()
	if err != nil {
		return false
	}
	isDone = o.changing == 0 || membership{o}.complete(o.changing)
	for _, n := range d.Nodes {
		if n.Draining {
			isDone = false
			o.run("cluster drain --cancel", n.ID)
		}
	}
	for _, g := range d.Groups {
		want := o.Replicas[g.Name]
		if g.State == directory.Ready && want != 0 && len(g.Replicas) != want {
			isDone = false
			o.run("machine set --wait 2s", g.Name, "--replicas", want)
		}
	}
	return isDone
}
