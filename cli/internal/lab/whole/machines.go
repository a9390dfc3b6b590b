package whole

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Running returns the nodes that run, ascending.
func (c *Cluster) Running() []core.NodeID {
	isStopped := func(id core.NodeID) bool { return c.hosts[id].Node == nil }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.hosts)), isStopped)
}

// Await repeats a step until it succeeds, and ends the test if that takes too long.
func (c *Cluster) Await(what string, step func() error) {
	c.t.Helper()
	for end := time.Now().Add(Patience); ; c.Pass(50 * time.Millisecond) {
		err := step()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			c.Check(fmt.Errorf("%s: no success within %v: %w", what, Patience, err))
		}
	}
}

// Ask sends a request about machines to a node, and decodes the reply into result unless that is
// nil.
func (c *Cluster) Ask(id core.NodeID, r directory.Request, result any) error {
	if c.Host(id).isWaiting() {
		return fmt.Errorf("node %d waits for its cluster", id)
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	request := core.Request{Kind: core.RequestDirectory, Data: directory.Encode(r)}
	reply, err := c.Host(id).Do(ctx, request)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(reply.Result.Value, result)
}

// Directory returns the current directory, from the first node that runs.
func (c *Cluster) Directory() *directory.Directory {
	c.t.Helper()
	d := new(directory.Directory)
	c.Check(c.Ask(c.Running()[0], directory.Request{Verb: directory.List}, d))
	return d
}

// CreateMachine creates a machine, and returns its group once it is ready. Zero replicas are the
// default.
func (c *Cluster) CreateMachine(name, script string, replicas int) (g *directory.Group) {
	c.t.Helper()
	c.Check(c.Ask(c.Running()[0], directory.Request{
		Verb: directory.Create, Name: name, Replicas: replicas, Script: []byte(script),
	}, nil))
	c.Await("create "+name, func() error {
		d := c.Directory()
		if g = d.Find(name, directory.Ready); g == nil {
			return errors.New(string(directory.Encode(d)))
		}
		return nil
	})
	return g
}

// Settle waits until no machine is being created, moved or deleted, and returns the directory.
func (c *Cluster) Settle() (d *directory.Directory) {
	c.t.Helper()
	c.Await("settle", func() error {
		if d = c.Directory(); !isSettled(d) {
			return errors.New(string(directory.Encode(d)))
		}
		return nil
	})
	return d
}

func isSettled(d *directory.Directory) bool {
	return !d.IsMoving() && !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
		return g.State != directory.Ready || len(g.Removed) > 0 || d.HasLost(g.Replicas)
	})
}

// CallOn calls a command of a machine through a node, once.
func (c *Cluster) CallOn(id core.NodeID, machine, command string, args ...any) (any, error) {
	return c.on(id, machine, (*server.Node).Call, command, args)
}

// QueryOn calls a query of a machine through a node.
func (c *Cluster) QueryOn(id core.NodeID, machine, query string, args ...any) (any, error) {
	return c.on(id, machine, (*server.Node).Query, query, args)
}

func (c *Cluster) on(
	id core.NodeID, machine string,
	call func(*server.Node, context.Context, string, ...any) (any, error), name string, args []any,
) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	n, err := c.Host(id).Machine(ctx, machine)
	if err != nil {
		return nil, err
	}
	return call(n, ctx, name, args...)
}
