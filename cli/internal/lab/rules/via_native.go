package rules

import (
	"context"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// nativeLink is a link by the Go client. It reads arguments as raft-client does.
type nativeLink struct {
	w       *Workload
	address string
	seed    uint64

	isBatched bool // each call is sent within a batch

	mu             sync.Mutex
	client         *native.Client // nil: none
	token, machine string         // those of client; calls that overlap have the same
}

func (l *nativeLink) close() {
	if l.client != nil {
		_ = l.client.Close() // its session expires otherwise
		l.client = nil
	}
}

func (l *nativeLink) call(ctx context.Context, r Request) Reply {
	request, err := l.encode(r)
	if err != nil {
		return Reply{Outcome: Refused, Text: err.Error()}
	}
	result, err := l.do(ctx, r, request)
	if err != nil {
		o := api.OutcomeOf(err)
		return Reply{
			Outcome: outcomeOf(o.HTTP, o.Carried != api.No), Text: err.Error(), Code: o.Name,
			RetryAfter: core.RetryAfter(err),
		}
	}
	return Reply{Outcome: Done, Text: textOf(result)}
}

func (l *nativeLink) encode(r Request) (request native.Request, err error) {
	request = native.Request{Target: l.address, AtLeast: r.AtLeast}
	if r.IsStale {
		request.Level = core.Stale
	}
	switch {
	case r.IsQuery:
		request.Kind = core.RequestQuery
	case r.Key != "":
		request.Kind = core.RequestKeyed
		request.Data, err = core.CommandKey{Key: r.Key}.AppendBinary(nil)
	case r.session.Op != 0:
		request.Kind = core.RequestSession
		request.Data, err = r.session.AppendBinary(nil)
	}
	if err != nil || r.session.Op == session.OpOpen {
		return request, err
	}
	args, err := connect.Literals(r.Args)
	if err != nil {
		return request, err
	}
	language := uint32(scripting.OldestLanguage)
	if r.isExact {
		language = jsonvalue.ExactFrom
	}
	data, err := scripting.EncodeCallIn(language, r.Function, args...)
	if l.isBatched {
		item := batch.Item{Kind: batch.Command, Data: data}
		if r.IsQuery {
			item.Kind = batch.Query
		}
		data = batch.Batch{Items: []batch.Item{item}}.Append(nil)
	}
	request.Data = append(request.Data, data...)
	return request, err
}

// do returns the result of a call, or the id of the session that it opens.
func (l *nativeLink) do(ctx context.Context, of Request, r native.Request) (any, error) {
	c, err := l.clientFor(of)
	if err != nil {
		return nil, err
	}
	var value []byte
	if r.Kind == core.RequestSession {
		value, err = passOn(ctx, c, of.Token, r)
	} else {
		var reply native.Reply
		reply, err = c.Do(ctx, r)
		value = reply.Value
	}
	if err == nil && l.isBatched {
		value, err = onlyOutcome(value)
	}
	switch {
	case err != nil:
		return nil, err
	case of.session.Op == session.OpOpen:
		return session.DecodeID(value)
	}
	return scripting.DecodeValue(value)
}

func (l *nativeLink) clientFor(r Request) (_ *native.Client, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Token != l.token || r.machine != l.machine {
		l.close()
	}
	if l.client == nil {
		c := native.Config{Endpoints: []string{l.address}, Dial: l.w.config.Dial, Seed: l.seed}
		c.Machine = r.machine
		l.token, l.machine = r.Token, r.machine
		if r.Token != "" {
			c.Credentials = &core.Credentials{Token: r.Token}
		}
		l.client, err = native.New(c)
	}
	return l.client, err
}

// passOn sends a request of a session, which the Go client accepts only as a service.
func passOn(ctx context.Context, c *native.Client, token string, r native.Request) ([]byte, error) {
	reply, err := new(api.Sender).Do(ctx, c.Service(), core.Request{
		Group: core.DefaultGroup, Kind: r.Kind, Data: r.Data,
		Credentials: &core.Credentials{Token: token},
	}, api.Retry{})
	return reply.Result.Value, err
}

// adminConfig returns the configuration of an admin's client of a machine, which begins with some
// nodes or the gateway.
func (w *Workload) adminConfig(machine string, targets ...Node) native.Config {
	c := native.Config{Dial: w.config.Dial, Seed: w.config.Seed + uint64(w.ids.Add(1))}
	for _, n := range targets {
		c.Endpoints = append(c.Endpoints, n.API)
	}
	if machine != core.DefaultMachine {
		c.Machine = machine
	}
	if w.config.Users.Admin != "" {
		c.Credentials = &core.Credentials{Token: w.config.Users.Admin}
	}
	return c
}

// adminClient returns a client with adminConfig.
func (w *Workload) adminClient(machine string, targets ...Node) *native.Client {
	c, err := native.New(w.adminConfig(machine, targets...))
	if err != nil {
		panic(err) // the configuration is valid
	}
	return c
}

// onlyOutcome returns the result of the one call of a batch.
func onlyOutcome(result []byte) ([]byte, error) {
	outcomes, _, err := batch.DecodeOutcomes(nil, result)
	switch {
	case err != nil:
		return nil, err
	case len(outcomes) != 1:
		return nil, fmt.Errorf("the batch has %d outcomes, want 1", len(outcomes))
	case outcomes[0].Failure != nil:
		return nil, outcomes[0].Failure
	}
	return outcomes[0].Value, nil
}
