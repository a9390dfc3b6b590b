package connect

import (
	"context"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Remote returns the streams of a client; the caller closes them.
func (o Options) Remote(c Client) *api.Remote { return api.NewRemote(nodes{c, o}, o.Target) }

// nodes is an api.RemoteClient.
type nodes struct {
	Client
	options Options
}

// Endpoints returns those of the flags, and those that the client has learned.
func (n nodes) Endpoints() (addresses []string) {
	if learner, ok := n.Client.(api.RemoteClient); ok {
		return learner.Endpoints()
	}
	for _, e := range n.options.Endpoints {
		addresses = append(addresses, e.Address)
	}
	return addresses
}

// wait sends a command that may wait for as long as Options.Wait.
func (s *Session) wait(ctx context.Context, r client.Request) (last client.Reply, _ error) {
	remote := s.options.Remote(s.client)
	defer remote.Close()
	w := api.Waiting{Call: r.Data, Most: s.options.Wait}
	w.Do = func(ctx context.Context, kind core.RequestKind, data []byte) (_ core.Reply, err error) {
		r.Kind, r.Data = kind, data
		last, err = s.client.Do(ctx, r)
		return core.Reply{Index: last.Index, Result: core.Result{Value: last.Value}}, err
	}
	reply, err := remote.Wait(ctx, w)
	last.Value = reply.Result.Value
	return last, err
}

// Follow yields the answers of an encoded query until ctx ends or the stream fails. It may run
// beside the other methods of s.
func (s *Session) Follow(ctx context.Context, query []byte, yield func(api.Answer) error) error {
	remote := s.options.Remote(s.client)
	defer remote.Close()
	r := core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale, Data: query,
	}
	return remote.Run(ctx, func(ctx context.Context, streams *api.Streams) error {
		return streams.Follow(ctx, r, api.Version{}, yield)
	})
}
