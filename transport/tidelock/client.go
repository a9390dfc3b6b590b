package tidelock

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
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

	shared *shared

	mu     sync.Mutex
	remote *sharedRemote // for new streams; nil: there is no stream
}

// shared belongs to the client from Dial and all results of On.
type shared struct {
	remotes  atomic.Int64
	hasToken bool          // Config.Token is set
	last     atomic.Uint64 // the number of the newest stream
	streams  sync.Map      // the contexts of the running streams by their numbers, if hasToken is set
}

// sharedRemote serves several streams with one waiting query.
type sharedRemote struct {
	*api.Remote
	users int // guarded by Client.mu
}

// remoteClient is the client of a sharedRemote.
type remoteClient struct {
	*client.Client
	*shared
}

// Do sends a query of a stream. With Config.Token, the credentials of the query have the number of
// the stream as their user, and the token function gets the values of that stream's context.
func (c remoteClient) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	number := r.Credentials.Key().User
	r.Credentials = nil
	if !c.hasToken {
		return c.Client.Do(ctx, r)
	}
	stream, isRunning := c.streams.Load(number)
	if !isRunning { // a query that several streams share may outlast the one that began it
		return client.Reply{}, context.Canceled
	}
	return c.Client.Do(withValues{ctx, stream.(context.Context)}, r)
}

// withValues is a context with the values of another.
type withValues struct {
	context.Context
	values context.Context
}

// Value implements context.Context.
func (c withValues) Value(key any) any { return c.values.Value(key) }

// Remotes returns how many Remotes share the connections, so that each asks for the members less
// often.
func (c remoteClient) Remotes() int { return int(c.remotes.Load()) }

// Dial connects to a cluster, given the addresses for clients of some of its nodes, as in
// "a:8101,b:8102". It waits until a node answers; ctx bounds only that.
func Dial(ctx context.Context, endpoints string) (*Client, error) {
	var c Config
	for address := range strings.SplitSeq(endpoints, ",") {
		if _, rest, hasID := strings.Cut(address, "="); hasID { // as in --endpoints of tidelock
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
// unauthenticated; a Config.Machine that the cluster lacks is ErrNoMachine. DialConfig does not
// call Config.Token, because ctx may belong to no user.
func DialConfig(ctx context.Context, config Config) (*Client, error) {
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	probe := client.Request{Kind: core.RequestQuery, Level: core.Stale, Data: api.DescribeQuery()}
	if config.Token != nil {
		probe.Credentials = new(config.Credentials.Key())
	}
	reply, err := c.Do(ctx, probe)
	f, isAnswer := errors.AsType[*Failure](err)
	isAnonymous := config.Token != nil && config.Credentials == nil
	isRejected := isAnswer && f.Code == core.CodeUnauthenticated && !isAnonymous
	if isUnanswered := err != nil && !isAnswer; isUnanswered || isRejected {
		return nil, errors.Join(err, c.Close())
	}
	_, _ = c.Status(ctx, reply.Endpoint) // names the other members, if the user may read it
	return &Client{client: c, shared: &shared{hasToken: config.Token != nil}}, nil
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
		return &Client{client: c.client, err: err, shared: c.shared}
	}
	return &Client{client: view, shared: c.shared}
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
	ctx, end := c.register(ctx)
	defer end()
	r := c.join()
	defer c.leave(r)
	return r.Run(ctx, read)
}

// wait implements streamer.
func (c *Client) wait(ctx context.Context, command api.Waiting) (core.Reply, error) {
	if c.err != nil {
		return core.Reply{}, c.err
	}
	ctx, end := c.register(ctx)
	defer end()
	r := c.join()
	defer c.leave(r)
	return r.Wait(ctx, command)
}

// keepIdentity implements streamer.
func (c *Client) keepIdentity(ctx context.Context) context.Context {
	return c.client.KeepIdentity(ctx)
}

// register returns the context by which remoteClient.Do finds a stream, until end is called.
func (c *Client) register(ctx context.Context) (_ context.Context, end func()) {
	if !c.shared.hasToken {
		return ctx, func() {}
	}
	ctx, number := c.keepIdentity(ctx), strconv.FormatUint(c.shared.last.Add(1), 10)
	c.shared.streams.Store(number, context.WithoutCancel(ctx))
	end = func() { c.shared.streams.Delete(number) }
	return core.WithCredentials(ctx, &core.Credentials{User: number}), end
}

// join returns the remote for another stream.
func (c *Client) join() *sharedRemote {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remote == nil || c.remote.Err() != nil {
		c.shared.remotes.Add(1)
		c.remote = &sharedRemote{Remote: api.NewRemote(remoteClient{c.client, c.shared}, "")}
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
		c.shared.remotes.Add(-1)
	}
}
