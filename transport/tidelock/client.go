package tidelock

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Config has the endpoints, the machine, the timeouts, the credentials and the TLS settings of a
// Client.
type Config = client.Config

// Client is a connection to a cluster. It finds the leader and repeats requests, until the deadline
// of their context or else for Config.Timeout. It may be used by several goroutines, and one is
// enough for a program.
type Client struct {
	client *client.Client
	err    error // why On has failed; client is then that of its receiver

	remotes *atomic.Int64 // of the client from Dial and all results of On

	mu     sync.Mutex
	remote *sharedRemote // for new streams; nil: there is no stream
}

// sharedRemote serves several streams with one waiting query.
type sharedRemote struct {
	*api.Remote
	users int // guarded by Client.mu
}

// remoteClient is the client of a sharedRemote.
type remoteClient struct {
	*client.Client
	remotes *atomic.Int64
}

// Remotes returns how many Remotes share the connections, so that each asks for the members less
// often.
func (c remoteClient) Remotes() int { return int(c.remotes.Load()) }

// Dial connects to a cluster, given the addresses for clients of some of its nodes, as in
// "a:8101,b:8102". It waits until a node answers; ctx bounds only that.
func Dial(ctx context.Context, endpoints string) (*Client, error) {
	var c Config
	for address := range strings.SplitSeq(endpoints, ",") {
		if _, rest, hasID := strings.Cut(address, "="); hasID { // as in --endpoints of raft-client
			address = rest
		}
		address = strings.TrimSpace(address)
		if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
			return nil, fmt.Errorf("tidelock: an endpoint must be HOST:PORT, got %q", address)
		}
		c.Endpoints = append(c.Endpoints, address)
	}
	return DialConfig(ctx, c)
}

// DialConfig is Dial with a configuration. Wrong credentials are a *Failure with the code
// unauthenticated; a Config.Machine that the cluster lacks is ErrNoMachine.
func DialConfig(ctx context.Context, config Config) (*Client, error) {
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	reply, err := c.Do(ctx, client.Request{
		Kind: core.RequestQuery, Level: core.Stale, Data: api.DescribeQuery(),
	})
	if f, ok := errors.AsType[*Failure](err); err != nil && (!ok || f.Code == "unauthenticated") {
		return nil, errors.Join(err, c.Close())
	}
	_, _ = c.Status(ctx, reply.Endpoint) // names the other members, if the user may read it
	return &Client{client: c, remotes: new(atomic.Int64)}, nil
}

// On returns a client of another machine of the cluster, with the configuration of c:
//
//	order, err := tidelock.Call[Order](ctx, c.On("tenant-7"), "place", cart)
//
// All such clients share one connection to each node. On sends nothing, and may be called for each
// request; if the machine does not exist, requests and streams fail with ErrNoMachine.
//
// The result need not be closed. Its Close ends only its own requests and streams, and the Close of
// the client from Dial ends all.
func (c *Client) On(machine string) *Client {
	view, err := c.client.On(machine)
	if err != nil {
		return &Client{client: c.client, err: err, remotes: c.remotes}
	}
	return &Client{client: view, remotes: c.remotes}
}

// Do implements Conn. It uses Group, Kind, Level, AtLeast, MaxStale, Data, Credentials and Trace of
// the request. Errors are those of client.Client.Do, but cancellation is not ErrUnavailable.
func (c *Client) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	if c.err != nil {
		return core.Reply{}, c.err
	}
	reply, err := c.client.Do(ctx, client.Request{
		Group: r.Group, Kind: r.Kind, Level: r.Level, AtLeast: r.AtLeast, Data: r.Data,
		MaxStale: time.Duration(r.MaxStale), Credentials: r.Credentials, Trace: r.Trace,
	})
	if errors.Is(err, ErrUnavailable) && errors.Is(ctx.Err(), context.Canceled) &&
		!errors.Is(err, ErrUnknownOutcome) {
		err = ctx.Err()
	}
	result := core.Result{Value: reply.Value}
	result.Failure, _ = errors.AsType[*Failure](err)
	return core.Reply{Result: result, Index: reply.Index, Leader: reply.Leader}, err
}

// Close closes the connections. Commands under way fail with ErrUnknownOutcome; queries, streams
// and a Wait that is waiting end with core.ErrClosed.
func (c *Client) Close() error {
	if c.err != nil {
		return nil
	}
	return c.client.Close()
}

// stream implements streamer.
func (c *Client) stream(ctx context.Context, read reader) error {
	if c.err != nil {
		return c.err
	}
	r := c.join()
	defer c.leave(r)
	return r.Run(ctx, read)
}

// wait implements streamer.
func (c *Client) wait(ctx context.Context, command api.Waiting) (core.Reply, error) {
	if c.err != nil {
		return core.Reply{}, c.err
	}
	r := c.join()
	defer c.leave(r)
	return r.Wait(ctx, command)
}

// join returns the remote for another stream.
func (c *Client) join() *sharedRemote {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remote == nil || c.remote.Err() != nil {
		c.remotes.Add(1)
		c.remote = &sharedRemote{Remote: api.NewRemote(remoteClient{c.client, c.remotes}, "")}
	}
	c.remote.users++
	return c.remote
}

// leave closes r after its last stream.
func (c *Client) leave(r *sharedRemote) {
	c.mu.Lock()
	r.users--
	isLast := r.users == 0
	if isLast && c.remote == r {
		c.remote = nil
	}
	c.mu.Unlock()
	if isLast {
		r.Close()
		c.remotes.Add(-1)
	}
}
