package whole

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const raffleScript = `local random, tokens = state.random(), state.map("tokens")
return { name = "raffle", version = 1,
  commands = { draw = function(n) tokens:set(n, random:token()) return tokens:get(n) end },
  queries = { token = function(n) return tokens:get(n) end } }`

// raffleWorld is a world whose script uses state.random.
type raffleWorld struct {
	*shopWorld
	tokens map[any]int // the acknowledged ones, with the number of their draw
}

// TestSecretSeeds holds state.random to three rules under faults: no token is drawn twice, any
// replica has the token that a client got, and a new leader replaces the key within a second.
func TestSecretSeeds(t *testing.T) {
	runSeeds(t, "whole-secrets", 6, runSecretSeed)
}

func runSecretSeed(t *testing.T, seed uint64, log slog.Handler) Result {
	r := rand.New(rand.NewPCG(seed, 49))
	w := &raffleWorld{tokens: map[any]int{}, shopWorld: &shopWorld{
		world:   &world{r: r, faults: map[string]int{}, snapshots: pick(r, 0, 10)},
		machine: pick(r, core.DefaultMachine, "raffle"),
	}}
	o := Options{Nodes: 3, Seed: seed, Script: raffleScript, Adjust: w.adjust, Log: log}
	return w.run(t, o, func(result *Result) {
		for _, id := range w.ids() {
			w.awaitVoter(id)
		}
		if w.machine != core.DefaultMachine {
			w.CreateMachine(w.machine, raffleScript, 3)
		}
		stop := w.startDrawing()
		defer stop()
		for range 2 {
			w.disturb()
			before := w.storedKey()
			w.killLeader()
			w.Pass(time.Second)
			if bytes.Equal(w.storedKey(), before) {
				w.t.Error("a new leader has kept the key")
			}
			w.calm()
		}
		stop()
		w.checkTokens()
		result.Verdicts = []rules.Verdict{
			{Rule: "secrets", Judged: map[string]int{"tokens": len(w.tokens)}},
		}
	})
}

// draw draws tokens through a client of all nodes, until ctx ends.
func (w *raffleWorld) draw(ctx context.Context, c *client.Client) {
	pause := time.NewTicker(100 * time.Millisecond)
	defer pause.Stop()
	for n := 1; ctx.Err() == nil; n++ {
		data, _ := scripting.EncodeCall("draw", n)
		reply, err := c.Do(ctx, client.Request{Kind: core.RequestCommand, Data: data})
		token, _ := scripting.DecodeValue(reply.Value)
		if earlier, ok := w.tokens[token]; ok {
			w.t.Errorf("draws %d and %d have the token %v", earlier, n, token)
		} else if err == nil && token != nil {
			w.tokens[token] = n
		}
		<-pause.C
	}
}

// startDrawing starts draw. stop ends it, and waits.
func (w *raffleWorld) startDrawing() (stop func()) {
	config := client.Config{Dial: w.Dial, Seed: w.options.Seed}
	if w.machine != core.DefaultMachine {
		config.Machine = w.machine
	}
	for _, n := range w.truth.Nodes {
		config.Endpoints = append(config.Endpoints, n.API)
	}
	c, err := client.New(config)
	w.check(err)
	ctx, cancel := context.WithCancel(w.t.Context())
	var drawing sync.WaitGroup
	drawing.Go(func() { w.draw(ctx, c) }) // ended by stop
	return sync.OnceFunc(func() {
		cancel()
		drawing.Wait()
		_ = c.Close()
	})
}

func (w *raffleWorld) checkTokens() {
	if len(w.tokens) == 0 {
		w.t.Error("no draw has succeeded")
	}
	for token, n := range w.tokens {
		id := pick(w.r, w.Running()...)
		if got, err := w.QueryOn(id, w.machine, "token", n); got != token {
			w.t.Errorf("draw %d at node %d: got %v and %v, want %v", n, id, got, err, token)
		}
	}
}

// storedKey returns the part of a backup that has the key.
func (w *raffleWorld) storedKey() (key []byte) {
	w.Await("a backup", func() error {
		id, err := w.leaderOfMachine()
		if err != nil {
			return err
		}
		var saved bytes.Buffer
		n, err := w.Host(id).Machine(w.t.Context(), w.machine)
		if err == nil {
			err = n.Backup(w.t.Context(), &saved)
		}
		if err != nil {
			return err
		}
		in, err := backup.NewReader(&saved, "backup")
		w.check(err)
		body, err := io.ReadAll(in)
		w.check(err)
		_, key, _ = bytes.Cut(body, []byte("@random"))
		return nil
	})
	const headAndKey = 38 // the digest of the state follows, which changes with each draw
	return key[:headAndKey]
}
