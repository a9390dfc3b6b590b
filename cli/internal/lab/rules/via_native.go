package rules

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/transport/api"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// nativeLink is a link by the Go client. It reads arguments as raft-client does.
type nativeLink struct {
	w       *Workload
	address string
	seed    uint64

	isBatched bool // each call is sent within a batch

	client         *native.Client // nil: none
	token, machine string         // those of client
}

func (l *nativeLink) close() {
	if l.client != nil {
		_ = l.client.Close() // its session expires otherwise
		l.client = nil
	}
}

func (l *nativeLink) call(ctx context.Context, r Request) Reply {
	args, err := connect.Literals(r.Args)
	request := native.Request{Target: l.address}
	if err == nil {
		request.Data, err = scripting.EncodeCall(r.Function, args...)
	}
	if err != nil {
		return Reply{Outcome: Refused, Text: err.Error()}
	}
	if r.IsQuery {
		request.Kind = core.RequestQuery
	}
	if r.IsStale {
		request.Level = core.Stale
	}
	if l.isBatched {
		item := batch.Item{Kind: batch.Command, Data: request.Data}
		if r.IsQuery {
			item.Kind = batch.Query
		}
		request.Data = batch.Batch{Items: []batch.Item{item}}.Append(nil)
	}
	result, err := l.do(ctx, r, request)
	if err != nil {
		o := api.OutcomeOf(err)
		return Reply{Outcome: outcomeOf(o.HTTP, o.Carried != api.No), Text: err.Error(), Code: o.Name}
	}
	return Reply{Outcome: Done, Text: textOf(result)}
}

func (l *nativeLink) do(ctx context.Context, of Request, r native.Request) (_ any, err error) {
	token := of.Token
	if token != l.token || of.machine != l.machine {
		l.close()
	}
	if l.client == nil {
		c := native.Config{Endpoints: []string{l.address}, Dial: l.w.config.Dial, Seed: l.seed}
		c.Machine = of.machine
		l.token, l.machine = token, of.machine
		if token != "" {
			c.Credentials = &core.Credentials{Token: token}
		}
		if l.client, err = native.New(c); err != nil {
			return nil, err
		}
	}
	reply, err := l.client.Do(ctx, r)
	if err == nil && l.isBatched {
		reply.Value, err = onlyOutcome(reply.Value)
	}
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Value)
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
