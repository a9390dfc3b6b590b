package loads

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// ledgerName is the name of a machine in Go that records the numbers of its calls. Each version
// adds a command.
const ledgerName = "ledger"

const (
	ledgerCallers = 2
	ledgerPause   = 200 * time.Millisecond // the longest between two calls of a caller
	ledgerTimeout = 3 * time.Second
)

type ledgerOptions struct {
	Version int `help:"the number of commands" default:"1"`
}

func init() { plugins.RegisterMachine(ledgerName, openLedger) }

func openLedger(_ plugins.Env, o ledgerOptions) (core.StateMachine, error) {
	type state struct{ Calls []int }
	commands := map[string]any{}
	for version := 1; version <= o.Version; version++ {
		commands[commandOf(version)+"(call)"] = func(s *state, n int) { s.Calls = append(s.Calls, n) }
	}
	return gomachine.New(gomachine.Spec{
		Name: ledgerName, Version: o.Version, State: state{}, Commands: commands,
		Queries: map[string]any{"calls": func(s *state) []int { return s.Calls }},
	})
}

// commandOf returns the command that a version has added.
func commandOf(version int) string { return fmt.Sprint("note", version) }

// ledger calls the machine, and compares the outcomes with its state.
type ledger struct {
	world *whole.World
	judge *rules.Judge
	stop  func()

	newest  atomic.Int64 // the version that is being rolled out, or else runs
	allowed atomic.Int64 // the newest version that every member has had

	mu       sync.Mutex
	client   *client.Client
	members  []string // the endpoints of client
	outcomes []error  // by the number of the call
}

func (l *ledger) start(w *whole.World, j *rules.Judge) {
	l.world, l.judge = w, j
	l.newest.Store(1)
	l.allowed.Store(1)
	l.follow(w.Truth)
	ctx, cancel := context.WithCancel(context.Background())
	var callers sync.WaitGroup
	for range ledgerCallers {
		r := rand.New(rand.NewPCG(w.Rand.Uint64(), 0))
		callers.Go(func() { l.callOften(ctx, r) }) // ended by stop
	}
	l.stop = func() {
		cancel()
		callers.Wait()
	}
	w.Cleanup(func() {
		l.stop()
		_ = l.client.Close() // its session expires otherwise
	})
}

// follow makes a new client if the members have other addresses.
func (l *ledger) follow(t rules.Truth) {
	var members []string
	for _, n := range t.Nodes {
		members = append(members, n.API)
	}
	if slices.Equal(members, l.members) {
		return
	}
	config := client.Config{Endpoints: members, Dial: l.world.Dial, Seed: l.world.Seed}
	if token := l.world.Users.App; token != "" {
		config.Credentials = &core.Credentials{Token: token}
	}
	c, err := client.New(config)
	l.world.Check(err)
	l.mu.Lock()
	before := l.client
	l.client, l.members = c, members
	l.mu.Unlock()
	if before != nil {
		_ = before.Close() // its calls get an unknown outcome
	}
}

// callOften calls the newest command, the one before it, and one that no node has yet.
func (l *ledger) callOften(ctx context.Context, r *rand.Rand) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(r.Int64N(int64(ledgerPause)))):
			_ = l.call(max(1, int(l.newest.Load())+[]int{-1, 0, 0, 1}[r.IntN(4)])) // call records it
		}
	}
}

// call calls the command of a version, and records the outcome.
func (l *ledger) call(version int) error {
	l.mu.Lock()
	n, c := len(l.outcomes), l.client
	l.outcomes = append(l.outcomes, core.ErrUnknownOutcome)
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	data, err := scripting.EncodeCall(commandOf(version), n)
	if err == nil {
		_, err = c.Do(ctx, client.Request{Kind: core.RequestCommand, Data: data})
	}
	if err == nil {
		l.judge.Holds("acknowledged commands", int64(version) <= l.allowed.Load(),
			"%s has run before every member had it", commandOf(version))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[n] = err
	return err
}

// finish stops the callers, and checks the state of every node.
func (l *ledger) finish() {
	l.stop()
	w := l.world
	w.Rest()
	for _, id := range w.IDs() {
		var calls []int
		w.Await("a read of the ledger", func() (err error) {
			ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
			defer cancel()
			calls, err = tidelock.Query[[]int](ctx, w.Host(id).Node, "calls")
			return err
		})
		times := make([]int, len(l.outcomes))
		for _, n := range calls {
			times[n]++
		}
		for n, err := range l.outcomes {
			kind, least, most := expectationOf(err)
			l.judge.Holds(kind, least <= times[n] && times[n] <= most,
				"call %d has returned %v, and node %d has it %d times", n, err, id, times[n])
		}
	}
}

// expectationOf returns the kind of an outcome, and how often its call may have taken effect.
func expectationOf(err error) (kind string, least, most int) {
	switch {
	case err == nil:
		return "OKs", 1, 1
	case errors.Is(err, &core.Failure{Code: core.CodeNotEnabled}):
		return "calls that were not enabled", 0, 0
	case api.OutcomeOf(err).Carried == api.No:
		return "other refusals", 0, 0
	}
	return "unknown outcomes", 0, 1
}
