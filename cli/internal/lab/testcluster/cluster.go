package testcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Cluster has node processes and a client of them. It is safe for concurrent use.
type Cluster struct {
	Admin *client.Client
	GiB   int // Node.GiB of the nodes that are added

	places []Place // for all nodes that are ever added
	config client.Config

	mu    sync.Mutex
	nodes []*Node // nodes[i] is at places[i]; removed ones are included
}

// New returns a cluster without nodes. Its clients have config, and the addresses of all nodes that
// can be added.
func New(places []Place, config client.Config) (*Cluster, error) {
	c := &Cluster{places: places}
	return c, c.Connect(config)
}

// Connect replaces Admin and the configuration of clients, as after a restore or for a user. It
// must not overlap with other calls.
func (c *Cluster) Connect(config client.Config) error {
	config.Endpoints = nil
	for _, p := range c.places {
		config.Endpoints = append(config.Endpoints, p.API)
	}
	admin, err := client.New(config)
	if err != nil {
		return err
	}
	if c.Admin != nil {
		_ = c.Admin.Close() // its cluster may be gone
	}
	c.Admin, c.config = admin, config
	return nil
}

// Config returns the configuration of a client.
func (c *Cluster) Config() client.Config { return c.config }

// Launch starts the first n nodes, each with additional flags, and waits for a leader. After an
// error the cluster is closed.
func (c *Cluster) Launch(ctx context.Context, program string, n int, flags ...string) (err error) {
	for i := 0; i < n && err == nil; i++ {
		err = c.Add(program, func(p Place) []string {
			return append(p.Flags("--peers", c.places[:n]), flags...)
		}).Start()
	}
	if err == nil {
		_, err = c.AwaitLeader(ctx)
	}
	if err != nil {
		return errors.Join(err, c.Close())
	}
	return nil
}

// Add returns a node at the next unused Place, or nil if there is none. The node counts among the
// Members. It is not started. args, unless it is nil, returns its Args; it must not use c.
func (c *Cluster) Add(program string, args func(Place) []string) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.nodes) == len(c.places) {
		return nil
	}
	n := &Node{Place: c.places[len(c.nodes)], Program: program, GiB: c.GiB}
	if args != nil {
		n.Args = args(n.Place)
	}
	c.nodes = append(c.nodes, n)
	return n
}

// Members returns the nodes that were not removed, the oldest first.
func (c *Cluster) Members() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.nodes), (*Node).IsRemoved)
}

// Places returns the Place of each member.
func (c *Cluster) Places() (places []Place) {
	for _, n := range c.Members() {
		places = append(places, n.Place)
	}
	return places
}

// Status returns the status of the group at a node, if it answers.
func (c *Cluster) Status(n *Node) (core.GroupStatus, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	s, err := c.Admin.Status(ctx, n.API)
	if err != nil {
		return core.GroupStatus{}, false
	}
	return s.Group(core.DefaultGroup)
}

// View asks all members at once for their status.
func (c *Cluster) View() View {
	var mu sync.Mutex
	var asking sync.WaitGroup
	v := View{}
	for _, n := range c.Members() {
		asking.Go(func() { // ends within silence
			if g, ok := c.Status(n); ok {
				mu.Lock()
				defer mu.Unlock()
				v[n.ID] = g
			}
		})
	}
	asking.Wait()
	return v
}

// Leader returns the leader that a majority follows and its status, or nil.
func (c *Cluster) Leader() (*Node, core.GroupStatus) {
	v := c.View()
	id := v.Leader()
	for _, n := range c.Members() {
		if n.ID == id {
			return n, v[id]
		}
	}
	return nil, core.GroupStatus{}
}

// AwaitLeader waits until there is a Leader.
func (c *Cluster) AwaitLeader(ctx context.Context) (leader *Node, err error) {
	err = Await(ctx, "a leader", func() bool {
		leader, _ = c.Leader()
		return leader != nil
	})
	return leader, err
}

// Agree waits until all members have applied all committed entries, and compares their states and
// machines. It returns the status of one of them.
func (c *Cluster) Agree(ctx context.Context) (core.GroupStatus, error) {
	return agree(ctx, len(c.Members()), c.View)
}

func agree(ctx context.Context, n int, view func() View) (core.GroupStatus, error) {
	var list []core.GroupStatus
	var differ error
	if err := Await(ctx, "all nodes at the same index", func() bool {
		list, differ = view().Settled()
		return len(list) == n || differ != nil
	}); err != nil || differ != nil {
		return core.GroupStatus{}, errors.Join(err, differ)
	}
	for _, s := range list {
		if s.Digest == 0 || s.Machine != list[0].Machine {
			return s, fmt.Errorf("at index %d: digest %x, machines %s and %s", s.AppliedIndex, s.Digest,
				s.Machine, list[0].Machine)
		}
	}
	return list[0], nil
}

// Stop stops all members with a signal; see Node.Stop.
func (c *Cluster) Stop(s syscall.Signal) (err error) {
	for _, n := range c.Members() {
		err = errors.Join(err, n.Stop(s))
	}
	return err
}

// Close kills the members and closes Admin.
func (c *Cluster) Close() error { return errors.Join(c.Stop(syscall.SIGKILL), c.Admin.Close()) }
