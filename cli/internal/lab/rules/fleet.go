package rules

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// writePause is the mean time between two writes to a machine of a Fleet.
const writePause = 150 * time.Millisecond

// savesPerStart bounds the backups of one StartSaving.
const savesPerStart = 4

// Fleet is a workload on several machines that run Script(1), which an operator creates, drops and
// saves together with all others. One goroutine calls its methods.
type Fleet struct {
	*Workload
	writers, operators crew
	seen               FleetHistory // guarded by Workload.mu
}

// NewFleet returns a workload without machines.
func NewFleet(c Config, t Truth) *Fleet {
	return &Fleet{Workload: newWorkload(c, t), seen: FleetHistory{Start: time.Now()}}
}

// StartSaving starts an operator who saves the cluster a few times.
func (f *Fleet) StartSaving() {
	f.start(&f.operators, func(_ *Workload, ctx context.Context, r *rand.Rand) {
		for n := 0; n < savesPerStart && pause(ctx, r, time.Second>>max(0, 2-n)); n++ {
			endpoints := pick(r, []string{f.period().endpoints(), pick(r, f.period().Nodes).API})
			_ = f.save(ctx, endpoints) // a backup that fails promises nothing
		}
	})
}

// StopSaving interrupts that operator.
func (f *Fleet) StopSaving() { f.operators.stop() }

// Save saves the cluster while there is no fault.
func (f *Fleet) Save() error {
	return insist(func() error { return f.save(context.Background(), f.period().Nodes[0].API) })
}

// Saves returns the backups that have succeeded, oldest first.
func (f *Fleet) Saves() (saves []ClusterBackup) {
	f.note(func(*History) { saves = f.seen.Saves })
	return saves
}

// Stop ends all clients.
func (f *Fleet) Stop() {
	for _, c := range []*crew{&f.operators, &f.writers} {
		if c.ctx != nil {
			c.stop()
		}
	}
}

// dial returns a client of a machine, as an admin.
func (f *Fleet) dial(machine string) (*native.Client, error) {
	return native.New(f.adminConfig(machine, f.period().Nodes...))
}

// with calls do with a client of a machine, for a limited time.
func (f *Fleet) with(
	ctx context.Context, machine string, do func(context.Context, *native.Client) error,
) error {
	c, err := f.dial(machine)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return do(ctx, c)
}

// Create creates a machine without a client.
func (f *Fleet) Create(ctx context.Context, life *Life) error {
	return f.with(ctx, "", func(ctx context.Context, c *native.Client) error {
		_, err := c.CreateMachine(ctx, native.NewMachine{
			Name: life.Name, Replicas: life.Replicas, Script: []byte(Script(1)), MaxSize: life.MaxSize,
		})
		if err == nil {
			f.add(life)
		}
		return err
	})
}

func (f *Fleet) add(life *Life) {
	f.note(func(*History) { life.Created, f.seen.Lives = time.Now(), append(f.seen.Lives, life) })
}

// knows reports whether the fleet has had a machine of a name.
func (f *Fleet) knows(name string) (ok bool) {
	f.note(func(*History) { ok = f.seen.newest(name) != nil })
	return ok
}

// Drop drops a machine of the fleet. After an error the checker allows both outcomes.
func (f *Fleet) Drop(ctx context.Context, name string) error {
	var life *Life
	f.note(func(*History) {
		life = f.seen.newest(name)
		life.Drop.Begin = time.Now()
	})
	return f.with(ctx, "", func(ctx context.Context, c *native.Client) error {
		err := c.DropMachine(ctx, name)
		if err == nil {
			f.note(func(*History) { life.Drop.End = time.Now() })
		}
		return err
	})
}

// Follow adds a new machine, and starts a client that writes to it until its drop begins.
func (f *Fleet) Follow(life *Life) {
	f.add(life)
	f.start(&f.writers, func(_ *Workload, ctx context.Context, r *rand.Rand) {
		c, err := f.dial(life.Name)
		f.recordError(err)
		if err != nil {
			return
		}
		defer c.Close()
		for isLive := true; isLive && pause(ctx, r, 2*writePause); {
			text, err := callText(ctx, c, core.RequestCommand, "write", f.newID(), "")
			f.note(func(*History) {
				if isLive = life.Drop.Begin.IsZero(); isLive && err == nil {
					life.Writes = append(life.Writes, Written{time.Now(), parseRecord(text)})
				}
			})
		}
	})
}

func callText(
	ctx context.Context, c *native.Client, kind core.RequestKind, function string, args ...any,
) (string, error) {
	data, err := scripting.EncodeCall(function, args...)
	if err != nil {
		return "", err
	}
	reply, err := c.Do(ctx, native.Request{Kind: kind, Data: data})
	if err != nil {
		return "", err
	}
	text, err := scripting.DecodeValue(reply.Value)
	return fmt.Sprint(text), err
}

func (f *Fleet) save(ctx context.Context, endpoints string) error {
	b := ClusterBackup{File: filepath.Join(f.config.Dir, f.newID()+".tar")}
	b.Begin = time.Now()
	_, err := f.Operate(ctx, "cluster", "snapshot", "save", b.File, "--all", "--endpoints", endpoints)
	if err != nil {
		return err
	}
	b.End, b.Fresh = time.Now(), b.Begin
	b.Machines, err = machinesOfFile(b.File, f.knows)
	f.recordError(err)
	f.note(func(*History) { f.seen.Saves = append(f.seen.Saves, b) })
	return err
}

// Machines lists all machines and reads those of the fleet, while there is no fault.
func (f *Fleet) Machines() (map[string]MachineState, error) {
	found := map[string]MachineState{core.DefaultMachine: {}}
	err := f.with(context.Background(), "", func(ctx context.Context, c *native.Client) error {
		d, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		for _, g := range d.Groups {
			if g.State != directory.Dropped {
				found[g.Name] = MachineState{Replicas: len(g.Replicas)}
			}
		}
		return nil
	})
	for name, state := range found {
		if !f.knows(name) {
			continue
		}
		read := func(ctx context.Context, c *native.Client) error {
			text, err := callText(ctx, c, core.RequestQuery, "page", 1, maxFleetWrites)
			state.Records = parseRecords(text)
			if err != nil {
				return err
			}
			status, err := c.Status(ctx, "")
			g, _ := status.Group(core.DefaultGroup)
			state.MaxSize = g.MaxSize
			return err
		}
		err = errors.Join(err, f.with(context.Background(), name, read))
		found[name] = state
	}
	return found, err
}

// WriteToAll writes once to those of some machines that the fleet has, while there is no fault.
func (f *Fleet) WriteToAll(machines map[string]MachineState) (err error) {
	for name := range machines {
		if !f.knows(name) {
			continue
		}
		write := func(ctx context.Context, c *native.Client) error {
			_, err := callText(ctx, c, core.RequestCommand, "write", f.newID(), "")
			return err
		}
		err = errors.Join(err, f.with(context.Background(), name, write))
	}
	return err
}

// Finish ends the clients, and returns what was seen. r is nil if there was no restore.
func (f *Fleet) Finish(r *ClusterRestore) *FleetHistory {
	f.Stop()
	f.seen.Restore, f.seen.Errors = r, slices.Clone(f.history.Errors)
	return &f.seen
}
