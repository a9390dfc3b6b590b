package connecttest

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Fleet is a fake cluster of one node with named machines, each of which is Running.
type Fleet struct {
	// Around, if set, is called in place of each request, which do carries out. The machine is empty
	// for the directory. Calls overlap, and may call the methods of the Fleet.
	Around func(machine, call string, do func() error) error
	// Adjust, if set, may change the status of a machine.
	Adjust func(machine string, s *core.NodeStatus)
	// AdjustReplica, if set, may change what a survey says about a machine.
	AdjustReplica func(r *directory.Replica)

	mu       sync.Mutex
	groups   []*directory.Group
	machines map[string]*Cluster
	calls    map[string][]string
}

// Add adds a machine in a state, or replaces the machine of that name. like may be empty.
func (f *Fleet) Add(t *testing.T, name, like, source string, state directory.State) {
	machine := Running(t, scripting.Source{Name: "app.lua", Text: []byte(source)})
	f.Set(name, directory.Dropped)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.machines == nil {
		f.machines, f.calls = map[string]*Cluster{}, map[string][]string{}
	}
	f.machines[name] = machine
	f.groups = append(f.groups, &directory.Group{
		ID: core.GroupID(len(f.groups) + 2), Name: name, Like: like, State: state,
		Replicas: []core.NodeID{1},
	})
}

// AddIn adds a machine that is ready, and whose script runs in a version of the language.
func (f *Fleet) AddIn(t *testing.T, name, source string, language uint32) {
	f.Add(t, name, "", source, directory.Ready)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.machines[name] = runningIn(t, scripting.Source{Name: "app.lua", Text: []byte(source)}, language)
}

// Set changes the state of a machine.
func (f *Fleet) Set(name string, state directory.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range f.groups {
		if g.Name == name && g.State != directory.Dropped {
			g.State = state
		}
	}
	if state == directory.Dropped {
		delete(f.machines, name)
	}
}

// Machine returns the state machine of a name, for reads, snapshots and restores between requests.
func (f *Fleet) Machine(name string) *scripting.Machine {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machines[name].script
}

// Calls returns the first words of the requests of the last Run to a machine, such as "@push" or
// "status"; for the empty name, of those to the cluster.
func (f *Fleet) Calls(machine string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.calls[machine], " ")
}

// Run runs a command line.
func (f *Fleet) Run(
	ctx context.Context, command func(connect.Env) *cli.Command, words ...string,
) Outcome {
	clear(f.calls)
	var out, err strings.Builder
	s := program.Streams{In: strings.NewReader(""), Out: &out, Err: &err}
	env := connect.Env{Streams: s, Connect: func(config client.Config) (connect.Client, error) {
		return fleetClient{f, config.Machine}, nil
	}}
	root := &cli.Command{Name: "prog", Subcommands: []*cli.Command{command(env)}}
	words = append([]string{"prog", "--endpoints=127.0.0.1:8101"}, words...)
	code := program.Run(ctx, s, root, words)
	return Outcome{code, out.String(), err.String()}
}

// fleetClient is a client of one machine of a Fleet, or of the cluster.
type fleetClient struct {
	*Fleet
	machine string
}

func (c fleetClient) record(call string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls[c.machine] = append(c.calls[c.machine], call)
}

// Do implements connect.Client.
func (c fleetClient) Do(ctx context.Context, r client.Request) (reply client.Reply, err error) {
	call, _, _ := strings.Cut(strings.TrimPrefix(Call(r), "query "), " ")
	if IsPlan(Call(r)) {
		call += "(plan)"
	}
	if isSurvey(r) {
		call = "survey"
	}
	if err := ctx.Err(); err != nil {
		return reply, err
	}
	c.record(call)
	do := func() (err error) {
		if reply, err = c.answer(ctx, r); err == nil && ctx.Err() != nil {
			err = &client.UnknownOutcome{Err: ctx.Err()}
		}
		return err
	}
	if c.Around == nil {
		err = do()
	} else {
		err = c.Around(c.machine, call, do)
	}
	return reply, err
}

func (c fleetClient) answer(ctx context.Context, r client.Request) (client.Reply, error) {
	c.mu.Lock()
	machine, list := c.machines[c.machine], directory.Encode(directory.Directory{Groups: c.groups})
	c.mu.Unlock()
	switch {
	case isSurvey(r):
		q, _ := directory.DecodeRequest(r.Data) // isSurvey has checked it
		return client.Reply{Value: directory.Encode(c.census(q.CallsOf))}, nil
	case r.Kind == core.RequestDirectory:
		return client.Reply{Value: list}, nil
	case machine == nil:
		return client.Reply{}, core.ErrNoMachine
	}
	return machine.Do(ctx, r)
}

// IsPlan reports whether a Call has the mark of a plan of a push, an upgrade or a rollback.
func IsPlan(call string) bool {
	for language := range uint32(scripting.NewestLanguage + 1) {
		for _, mark := range []uint32{language, scripting.Earlier{Language: language}.Mark()} {
			if strings.Contains(call, fmt.Sprint(1<<16+mark, ",")) {
				return true
			}
		}
	}
	return false
}

func isSurvey(r client.Request) bool {
	q, err := directory.DecodeRequest(r.Data)
	return r.Kind == core.RequestDirectory && err == nil && q.Verb == directory.Survey
}

// census returns the answer to a survey.
func (f *Fleet) census(callsOf []core.GroupID) directory.Census {
	node := directory.Holding{Node: 1}
	f.mu.Lock()
	for _, g := range f.groups {
		if g.State == directory.Ready && (callsOf == nil || slices.Contains(callsOf, g.ID)) {
			r := directory.Replica{Calls: f.machines[g.Name].script.Recorder().Calls()}
			r.Group, r.Name, r.Installed = g.ID, g.Name, r.Calls.Installed
			r.Machine = f.machines[g.Name].script.String()
			node.Replicas = append(node.Replicas, r)
		}
	}
	f.mu.Unlock()
	for i := 0; f.AdjustReplica != nil && i < len(node.Replicas); i++ {
		f.AdjustReplica(&node.Replicas[i])
	}
	for i := 0; callsOf == nil && i < len(node.Replicas); i++ {
		node.Replicas[i].Calls = nil
	}
	return directory.Census{Nodes: []directory.Holding{node}}
}

// Call runs a command of a machine, as a client that is not under test. It returns its failure.
func (f *Fleet) Call(machine, command string, args ...any) error {
	data, err := scripting.EncodeCall(command, args...)
	if err == nil {
		_, err = fleetClient{f, machine}.answer(context.Background(),
			client.Request{Kind: core.RequestCommand, Data: data})
	}
	return err
}

// Status implements connect.Client.
func (c fleetClient) Status(context.Context, string) (core.NodeStatus, error) {
	c.record("status")
	s := core.NodeStatus{Node: 1, Groups: []core.GroupStatus{{
		Group: core.DefaultGroup, Role: "leader", Leader: 1, Placed: true,
		FeatureLevel: core.NewestFeatureLevel(),
	}}}
	if c.Adjust != nil {
		c.Adjust(c.machine, &s)
	}
	return s, nil
}

// Backup implements connect.Client.
func (c fleetClient) Backup(context.Context, string, io.Writer) error { return client.ErrInvalid }

// Close implements connect.Client.
func (c fleetClient) Close() error { return nil }
