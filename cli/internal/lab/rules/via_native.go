package rules

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// nativeLink is a link by the Go client. It reads arguments as raft-client does.
type nativeLink struct {
	w       *Workload
	address string
	seed    uint64

	client *native.Client // nil: none
	token  string         // the token of client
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
	result, err := l.do(ctx, r.Token, request)
	if err != nil {
		o := api.OutcomeOf(err)
		return Reply{Outcome: outcomeOf(o.HTTP, o.Carried != api.No), Text: err.Error()}
	}
	return Reply{Outcome: Done, Text: fmt.Sprint(result)}
}

func (l *nativeLink) do(ctx context.Context, token string, r native.Request) (_ any, err error) {
	if token != l.token {
		l.close()
	}
	if l.client == nil {
		c := native.Config{Endpoints: []string{l.address}, Dial: l.w.config.Dial, Seed: l.seed}
		c.Machine = l.w.named()
		l.token = token
		if token != "" {
			c.Credentials = &core.Credentials{Token: token}
		}
		if l.client, err = native.New(c); err != nil {
			return nil, err
		}
	}
	reply, err := l.client.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Value)
}
