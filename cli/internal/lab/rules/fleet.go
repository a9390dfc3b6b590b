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

// Fleet is a workload on several machines, which an operator creates, drops and saves together.
// The default machine has to run Script(1). One goroutine calls its methods.
type Fleet struct {
	*Workload
	writers, operators crew
	seen               FleetHistory // guarded by Workload.mu
}

// StartFleet starts a client of the default machine, in a cluster without faults.
func StartFleet(c Config, t Truth) (*Fleet, error) {
	f := &Fleet{Workload: newWorkload(c, t)}
	f.seen.Start = time.Now()
	if c.Access {
		_, err := f.EnableAccess(context.Background())
		if err == nil {
			_, err = f.Operate(context.Background(), "role", "grant", "app", "write", "--on-machine", "m*")
		}
		if err != nil {
			return nil, fmt.Errorf("set up the users: %w", err)
		}
	}
	f.begin(&Life{Name: core.DefaultMachine})
	return f, nil
}

// Create creates a machine, and starts its client.
func (f *Fleet) Create(name string, replicas int) error {
	life, err := f.create(context.Background(), name, replicas)
	if err == nil {
		f.begin(life)
	}
	return err
}

// Drop drops a machine that Create has made, while there is no fault.
func (f *Fleet) Drop(name string) error {
	var life *Life
	f.note(func(*History) { life = f.seen.newest(name) })
	return f.drop(context.Background(), life)
}

// StartOperators starts one operator who saves the cluster, and one who creates and drops machines.
func (f *Fleet) StartOperators() {
	f.start(&f.operators, func(_ *Workload, ctx context.Context, r *rand.Rand) {
		for pause(ctx, r, time.Second) {
			endpoints := pick(r, []string{f.period().endpoints(), pick(r, f.period().Nodes).API})
			_ = f.save(ctx, endpoints) // a backup that fails promises nothing
		}
	})
	f.start(&f.operators, func(_ *Workload, ctx context.Context, r *rand.Rand) {
		for pause(ctx, r, time.Second/4) {
			life, err := f.create(ctx, "t"+f.newID(), 1+2*r.IntN(2))
			if err == nil && pause(ctx, r, time.Second) {
				_ = f.drop(ctx, life) // the checker then allows both outcomes
			}
		}
	})
}

// StopOperators ends StartOperators, and saves the cluster once more, while there is no fault.
func (f *Fleet) StopOperators() ([]ClusterBackup, error) {
	f.operators.stop()
	err := insist(func() error { return f.save(context.Background(), f.period().Nodes[0].API) })
	return f.seen.Saves, err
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
	c := native.Config{Dial: f.config.Dial, Seed: f.config.Seed + uint64(f.ids.Add(1))}
	for _, n := range f.period().Nodes {
		c.Endpoints = append(c.Endpoints, n.API)
	}
	if machine != core.DefaultMachine {
		c.Machine = machine
	}
	if f.config.Users.Admin != "" {
		c.Credentials = &core.Credentials{Token: f.config.Users.Admin}
	}
	return native.New(c)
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

func (f *Fleet) create(ctx context.Context, name string, replicas int) (*Life, error) {
	life := &Life{Name: name, Replicas: replicas, MaxSize: int64(replicas-1) << 30}
	return life, f.with(ctx, "", func(ctx context.Context, c *native.Client) error {
		_, err := c.CreateMachine(ctx, native.NewMachine{
			Name: name, Replicas: replicas, Script: []byte(Script(1)), MaxSize: life.MaxSize,
		})
		if err == nil {
			f.note(func(*History) { life.Created, f.seen.Lives = time.Now(), append(f.seen.Lives, life) })
		}
		return err
	})
}

func (f *Fleet) drop(ctx context.Context, life *Life) error {
	f.note(func(*History) { life.Drop.Begin = time.Now() })
	return f.with(ctx, "", func(ctx context.Context, c *native.Client) error {
		err := c.DropMachine(ctx, life.Name)
		if err == nil {
			f.note(func(*History) { life.Drop.End = time.Now() })
		}
		return err
	})
}

// begin starts a client that writes to a machine until its drop begins.
func (f *Fleet) begin(life *Life) {
	if life.Name == core.DefaultMachine {
		f.note(func(*History) { f.seen.Lives = append(f.seen.Lives, life) })
	}
	f.start(&f.writers, func(_ *Workload, ctx context.Context, r *rand.Rand) {
		c, err := f.dial(life.Name)
		f.recordError(err)
		if err != nil {
			return
		}
		defer c.Close()
		for isLive := true; isLive && pause(ctx, r, writePause); {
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
	b.Machines, err = machinesOfFile(b.File)
	f.recordError(err)
	f.note(func(*History) { f.seen.Saves = append(f.seen.Saves, b) })
	return err
}

// Users returns the users with their grants, while there is no fault.
func (f *Fleet) Users() (list string, err error) {
	err = insist(func() error {
		list, err = f.Operate(context.Background(), "user", "list", "--output", "json")
		return err
	})
	return list, err
}

// Machines reads all machines, while there is no fault.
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

// WriteToAll writes once to each of the machines, while there is no fault.
func (f *Fleet) WriteToAll(machines map[string]MachineState) (err error) {
	for name := range machines {
		write := func(ctx context.Context, c *native.Client) error {
			_, err := callText(ctx, c, core.RequestCommand, "write", f.newID(), "")
			return err
		}
		err = errors.Join(err, f.with(context.Background(), name, write))
	}
	return err
}

// Finish ends the clients, and returns what was seen.
func (f *Fleet) Finish(r ClusterRestore) *FleetHistory {
	f.Stop()
	f.seen.Restore, f.seen.Errors = r, slices.Clone(f.history.Errors)
	return &f.seen
}
