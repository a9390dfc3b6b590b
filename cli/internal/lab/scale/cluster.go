package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// cluster is a cluster that is measured. All load goes through its one client.
type cluster struct {
	*testcluster.Cluster
	options
	bare map[*testcluster.Node]float64 // the memory of each process without data
}

// places returns addresses and directories for n nodes.
func (o options) places(dir string, n int) []testcluster.Place {
	places := testcluster.Hosts(dir, n)
	for i := 0; i < n && o.host != ""; i++ {
		for _, addr := range []*string{&places[i].Listen, &places[i].Addr, &places[i].API} {
			_, port, _ := strings.Cut(*addr, ":")
			*addr = o.host + ":" + port
		}
	}
	return places
}

// newCluster starts n nodes and waits until they have a leader and a script.
func newCluster(ctx context.Context, o options, n int, flags ...string) (*cluster, error) {
	c := &cluster{options: o, bare: map[*testcluster.Node]float64{}}
	dir, err := os.MkdirTemp(o.dir, "cluster")
	if err != nil {
		return nil, err
	}
	c.Cluster, err = testcluster.New(o.places(dir, n), client.Config{Timeout: patience})
	if err != nil {
		return nil, err
	}
	c.GiB = cmp.Or(o.nodeGiB, testcluster.NodeGiB)
	if err = c.Launch(ctx, o.raftNode, n, flags...); err != nil {
		return nil, err
	}
	if err = testcluster.Await(ctx, "a leader that all follow, and a script", func() bool {
		_, s := c.Leader()
		return s.AppliedIndex > 0 && s.AppliedIndex == s.LastIndex && c.level(s.AppliedIndex) &&
			get(c.Admin, client.Request{}) == nil
	}); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	for _, n := range c.Members() {
		c.bare[n] = resident(n.PID())
	}
	return c, nil
}

// level reports whether all nodes have applied the index.
func (c *cluster) level(at core.Index) bool {
	for _, n := range c.Members() {
		if s, ok := c.Status(n); !ok || s.AppliedIndex < at {
			return false
		}
	}
	return true
}

func (c *cluster) processes() (ids []int) {
	for _, n := range c.Members() {
		ids = append(ids, n.PID())
	}
	return ids
}

// measure runs clients for some time, and measures the cost for the nodes.
func (c *cluster) measure(ctx context.Context, clients int, d time.Duration, one request) (
	figures, error,
) {
	steady := context.WithoutCancel(ctx) // ctx may end before the measurement begins
	leader, err := c.AwaitLeader(steady)
	if err != nil {
		return figures{}, err
	}
	before, err := c.Admin.Status(steady, leader.API)
	if err != nil {
		return figures{}, err
	}
	w := startMeter(c.processes()...)
	f, err := closedLoop(ctx, clients, d, one)
	if err != nil {
		return f, err
	}
	s := w.read()
	after, err := c.Admin.Status(steady, leader.API)
	if err != nil {
		return f, err
	}
	f.busy, f.own, f.cpu = s.busy, s.own, s.servers.Seconds()*1e6/(f.rate*s.wall.Seconds())
	f.disk = float64(after.Work.WriteNS-before.Work.WriteNS) / float64(s.wall)
	return f, nil
}

// put writes a value of size bytes to a random key. As in most programs, all clients share a
// session and a connection.
func (c *cluster) put(keys, size int) request {
	value := strings.Repeat("v", size)
	return func(_ int, random *rand.Rand) error {
		return write(c.Admin, random.IntN(keys), value)
	}
}

// keyFormat makes keys of 16 bytes.
const keyFormat = "%016d"

func write(c *client.Client, key int, value string) error {
	data, err := scripting.EncodeCall("put", fmt.Sprintf(keyFormat, key), value)
	if err != nil {
		return err
	}
	_, err = c.Do(context.Background(), client.Request{Data: data})
	return err
}

// get reads a key with the read level and the target of r.
func get(c *client.Client, r client.Request) (err error) {
	r.Kind = core.RequestQuery
	if r.Data, err = scripting.EncodeCall("get", "x"); err == nil {
		_, err = c.Do(context.Background(), r)
	}
	return err
}
