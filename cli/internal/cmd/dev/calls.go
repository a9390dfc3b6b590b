package dev

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// retryPause is the pause before a node that knows no leader is asked again.
const retryPause = 20 * time.Millisecond

// explicit returns the command call or query, for functions whose name is ambiguous.
func explicit(kind string) func(*shell, context.Context, []string) error {
	return func(s *shell, ctx context.Context, args []string) error {
		return s.call(ctx, s.Options.Options, append([]string{kind}, args...))
	}
}

func (s *shell) on(ctx context.Context, args []string) error {
	return s.callAt(ctx, args[0], core.Linearizable, args[1:])
}

func (s *shell) stale(ctx context.Context, args []string) error {
	_, call := calltext.CutKind(args[1:])
	return s.callAt(ctx, args[0], core.Stale, append([]string{"query"}, call...))
}

func (s *shell) callAt(ctx context.Context, node string, l core.ReadLevel, words []string) error {
	e, err := s.node(ctx, node)
	if err != nil {
		return err
	}
	o := s.Options.Options
	o.Endpoints, o.Target, o.Level = []connect.Endpoint{e}, e.Address, l
	if s.IsLive {
		o.Endpoints, o.Target = s.Endpoints, ""
		if err := connect.InsistOn(ctx, &o, e.ID); err != nil {
			return err
		}
	}
	if l == core.Linearizable {
		if err := awaitLeader(ctx, o); err != nil {
			return err
		}
	}
	return s.call(ctx, o, words)
}

// awaitLeader waits until the target reaches a leader. A request that it forwards to one that has
// just been cut off would get no answer.
func awaitLeader(ctx context.Context, o connect.Options) (err error) {
	r := client.Request{Kind: core.RequestQuery, Data: api.DescribeQuery()}
	end := time.Now().Add(o.Timeout)
	for limit := time.Second / 4; time.Until(end) > 0; limit *= 2 {
		o.Timeout = max(min(limit, time.Until(end)), time.Millisecond)
		if _, err = exchange(ctx, o, r); err == nil || core.IsDenied(err) {
			return nil
		}
	}
	return err
}

// call makes a call of the machine and prints its result.
func (s *shell) call(ctx context.Context, o connect.Options, words []string) error {
	r, err := s.request(ctx, words)
	if err != nil {
		return err
	}
	reply, err := replyTo(ctx, o, r)
	s.noteSent(r.Kind, reply.Index)
	if err != nil {
		return err
	}
	result, err := scripting.DecodeValue(reply.Value)
	if err != nil {
		return err
	}
	if result == nil && r.Kind == core.RequestCommand && !s.JSON {
		result = "OK"
	}
	return connect.PrintValue(s.Out, s.JSON, result)
}

// request encodes the words [call|query] NAME ARGS…, unless the prompt may not make this call.
func (s *shell) request(ctx context.Context, words []string) (r client.Request, err error) {
	d := *s.machine.Load()
	if calltext.NeedsLookup(words, d) {
		d = s.tryRefresh(ctx)
	}
	c, err := calltext.FromWords(words, d, s.commandNames()...)
	if err == nil && c.Kind == core.RequestCommand {
		err = s.mayWrite()
	}
	if err == nil {
		r.Kind, r.Credentials = c.Kind, devcluster.As(s.user, s.claims)
		r.Data, err = scripting.EncodeCallIn(d.Language, c.Name, c.Args...)
	}
	return r, exit.Mark(err, exit.ErrUsage)
}

// send is exchange with a decoded result.
func send[T any](ctx context.Context, o connect.Options, r client.Request) (decoded T, _ error) {
	result, err := exchange(ctx, o, r)
	if err != nil {
		return decoded, err
	}
	return govalue.Decode[T](result)
}

// exchange is replyTo with only the result.
func exchange(ctx context.Context, o connect.Options, r client.Request) ([]byte, error) {
	reply, err := replyTo(ctx, o, r)
	return reply.Value, err
}

// replyTo sends a request with a client of its own. Unlike the flag --target, it lets the target
// forward the request, and waits while that knows no leader. A failure comes with its reply.
func replyTo(ctx context.Context, o connect.Options, r client.Request) (client.Reply, error) {
	c, err := o.OpenClient()
	if err != nil {
		return client.Reply{}, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	for r.Target, r.Level = o.Target, o.Level; ; {
		reply, err := c.Do(ctx, r)
		switch {
		case !errors.Is(err, core.ErrNotLeader) || errors.Is(err, core.ErrUnknownOutcome):
			return reply, err
		case sleep.For(ctx, retryPause) != nil:
			return client.Reply{}, fmt.Errorf("%w: no leader is known", client.ErrUnavailable)
		}
	}
}

// node returns the node that a word names: its id, or leader.
func (s *shell) node(ctx context.Context, word string) (found connect.Endpoint, err error) {
	for _, e := range s.Endpoints {
		if e.ID != 0 && fmt.Sprint(e.ID) == word {
			return e, nil
		}
	}
	nodes, err := s.AskAll(ctx)
	var term core.Term
	for _, n := range nodes {
		g := n.Group()
		if g == nil {
			continue
		}
		if fmt.Sprint(n.ID) == word || word == "leader" && g.Role == word && g.Term > term {
			found, term = connect.Endpoint{ID: n.ID, Address: n.Endpoint}, g.Term
		}
	}
	if err == nil && found.ID == 0 {
		err = exit.Usagef("there is no node %.20q now; see status", word)
	}
	return found, err
}
