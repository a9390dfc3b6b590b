package rules

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// settingKeys is the number of keys that the client of a machine writes.
const settingKeys = 16

// Settings is a workload on machines whose feature level, size limit and number of replicas an
// operator changes. Each machine has one client, so its size is known after each write. One
// goroutine calls its methods, except that Run may overlap with Tell.
type Settings struct {
	*Fleet
	seen SettingHistory // guarded by Workload.mu
}

// StartSettings returns a workload without machines. level is that of the cluster.
func StartSettings(c Config, t Truth, level core.FeatureLevel) *Settings {
	w := &Settings{Fleet: &Fleet{Workload: newWorkload(c, t)}}
	w.seen = SettingHistory{History: &w.history, Level: level, Puts: map[string][]Put{}}
	return w
}

// Create creates a machine while there is no fault, and starts its client.
func (w *Settings) Create(name string, replicas int, maxSize int64) error {
	begin := time.Now()
	err := w.with(context.Background(), "", func(ctx context.Context, c *native.Client) error {
		_, err := c.CreateMachine(ctx, native.NewMachine{
			Name: name, Replicas: replicas, Script: scripting.Default().Text, MaxSize: maxSize,
		})
		return err
	})
	if err != nil {
		return err
	}
	w.Record(Order{
		Span: Span{begin, time.Now()}, Machine: name, Replicas: replicas, MaxSize: &maxSize,
	})
	w.start(&w.writers, func(_ *Workload, ctx context.Context, r *rand.Rand) { w.put(ctx, r, name) })
	return nil
}

// put is a client that puts and deletes values. It repeats each command under an idempotency key
// until it knows the outcome.
func (w *Settings) put(ctx context.Context, r *rand.Rand, machine string) {
	c, err := w.dial(machine)
	w.recordError(err)
	if err != nil {
		return
	}
	defer c.Close()
	for pause(ctx, r, writePause) {
		p := Put{Span: Span{Begin: time.Now()}, Key: string(rune('a' + r.IntN(settingKeys)))}
		call, _ := scripting.EncodeCall("del", p.Key) // strings can be encoded
		if r.IntN(4) > 0 {
			p.Bytes = 40 + r.IntN(200)
			call, _ = scripting.EncodeCall("put", p.Key, strings.Repeat("x", p.Bytes))
		}
		key, _ := core.CommandKey{Key: w.newID()}.AppendBinary(nil) // it is short enough
		err := insist(func() error {
			_, err := c.Do(context.Background(),
				native.Request{Kind: core.RequestKeyed, Data: append(key, call...)})
			if f, ok := errors.AsType[*core.Failure](err); ok {
				p.Failure, err = f, nil
			}
			return err
		})
		w.recordError(err)
		if err != nil {
			return
		}
		p.End = time.Now()
		w.note(func(*History) { w.seen.Puts[machine] = append(w.seen.Puts[machine], p) })
	}
}

// Run carries out an order by raft-client, which it interrupts after a time, and returns it with
// its outcome.
func (w *Settings) Run(o Order, limit time.Duration) Order {
	words := []string{"cluster", "upgrade", "--wait", "1s"}
	if o.Machine != "" {
		words = []string{"machine", "set", o.Machine}
	}
	if o.MaxSize != nil {
		words = append(words, "--max-size", fmt.Sprint(*o.MaxSize))
	}
	if o.Replicas != 0 {
		words = append(words, "--replicas", fmt.Sprint(o.Replicas))
	}
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	defer time.AfterFunc(limit, interrupt).Stop()
	o.Begin = time.Now()
	_, o.Err = w.Operate(ctx, words...)
	o.End = time.Now()
	return o
}

// Record adds an order to the history.
func (w *Settings) Record(o Order) {
	w.note(func(*History) { w.seen.Orders = append(w.seen.Orders, o) })
}

// Copy restores a backup of a machine under another name, while there is no fault.
func (w *Settings) Copy(machine, name string) error {
	file := w.config.Dir + "/" + name + ".snap"
	_, err := w.Operate(context.Background(), "cluster", "snapshot", "save", file, "--on-machine",
		machine)
	if err == nil {
		_, err = w.Operate(context.Background(), "machine", "restore", name, file)
	}
	return err
}

// Observe adds the replicas of the nodes that can be seen to the history.
func (w *Settings) Observe(s Sight) {
	w.note(func(*History) { w.seen.Sights = append(w.seen.Sights, s) })
}

// Finish returns what was seen. The last Sight must be of all nodes, after Stop and all moves, and
// after a Copy of the machine original with the name restored.
func (w *Settings) Finish(original, restored string) *SettingHistory {
	w.seen.Original, w.seen.Copy = original, restored
	return &w.seen
}
