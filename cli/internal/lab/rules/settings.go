package rules

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// settingKeys is the number of keys that the client of a machine writes.
const settingKeys = 16

// Settings is a workload on machines whose size limit and number of replicas an operator changes.
// Each machine has one client, so its size is known after each write. One goroutine calls its
// methods.
type Settings struct {
	*Fleet
	seen SettingHistory // guarded by Workload.mu
}

// NewSettings returns a workload without machines.
func NewSettings(c Config, t Truth) *Settings {
	w := &Settings{Fleet: &Fleet{Workload: newWorkload(c, t)}}
	w.seen = SettingHistory{History: &w.history, Puts: map[string][]Put{}}
	return w
}

// Follow starts the client of a new machine that runs kv.
func (w *Settings) Follow(name string, replicas int, maxSize int64) {
	now := time.Now()
	w.Record(Order{Span: Span{now, now}, Machine: name, Replicas: replicas, MaxSize: &maxSize})
	w.start(&w.writers, func(_ *Workload, ctx context.Context, r *rand.Rand) { w.put(ctx, r, name) })
}

// put is a client that puts and deletes values. It repeats each command under an idempotency key
// until it knows the outcome, which it has to once the faults have ended.
func (w *Settings) put(ctx context.Context, r *rand.Rand, machine string) {
	c, err := w.dial(machine)
	w.recordError(err)
	if err != nil {
		return
	}
	defer func() { _ = c.Close() }()
	for pause(ctx, r, writePause) {
		p := Put{Span: Span{Begin: time.Now()}, Key: string(rune('a' + r.IntN(settingKeys)))}
		call, _ := scripting.EncodeCall("del", p.Key) // strings can be encoded
		if r.IntN(4) > 0 {
			p.Bytes = 40 + r.IntN(200)
			call, _ = scripting.EncodeCall("put", p.Key, strings.Repeat("x", p.Bytes))
		}
		key, _ := core.CommandKey{Key: w.newID()}.AppendBinary(nil) // it is short enough
		send := func() error {
			c = w.redialIfStranded(c, machine)
			_, err := c.Do(context.Background(),
				native.Request{Kind: core.RequestKeyed, Data: append(key, call...)})
			if f, ok := errors.AsType[*core.Failure](err); ok && f.Code != core.CodeDiskFull {
				p.Failure, err = f, nil
			}
			return err
		}
		err := insist(send)
		for isLast := false; err != nil && !isLast; err = insist(send) {
			isLast = ctx.Err() != nil
		}
		w.recordError(err)
		if err != nil {
			return
		}
		p.End = time.Now()
		w.note(func(*History) { w.seen.Puts[machine] = append(w.seen.Puts[machine], p) })
	}
}

// redialIfStranded returns c, or a client in its place if c knows no present member. Only a client
// that reads the status follows a cluster whose nodes are all replaced; see Client.Endpoints.
func (w *Settings) redialIfStranded(c *native.Client, machine string) *native.Client {
	nodes, known := w.period().Nodes, c.Endpoints()
	if slices.ContainsFunc(nodes, func(n Node) bool { return slices.Contains(known, n.API) }) {
		return c
	}
	_ = c.Close() // it has no request under way
	return w.adminClient(machine, nodes...)
}

// Record adds an order to the history.
func (w *Settings) Record(o Order) {
	w.note(func(*History) { w.seen.Orders = append(w.seen.Orders, o) })
}

// Finish returns what was seen. end is a sight of all nodes, after Stop and all moves, and after a
// backup of the machine original was restored under another name.
func (w *Settings) Finish(end Sight, original, restored string) *SettingHistory {
	w.seen.End, w.seen.Original, w.seen.Copy = end, original, restored
	return &w.seen
}
