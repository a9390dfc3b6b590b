package replicas

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// sameAnswer is a service with one result for all requests.
type sameAnswer struct {
	core.Service
	result core.Result
}

func (s sameAnswer) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Result: s.result})
	}
}

type selfDescribing struct{ core.StateMachine }

func (selfDescribing) Describe() core.Description { return core.Description{Name: "sum"} }

func TestReservedQueriesOfAMachineInGo(t *testing.T) {
	number := core.Result{Value: []byte{7}}
	usage := core.Result{Failure: &core.Failure{Code: "usage"}}
	page := core.Result{Value: []byte("\x81\xa4next\x92\x01\x00")}
	for _, c := range []struct {
		machine     core.StateMachine
		result      core.Result
		query, want string
	}{
		{selfDescribing{}, usage, "@describe", `"Name":"sum"`},
		{selfDescribing{}, number, "@describe", `"Name":"sum"`},
		{selfDescribing{}, core.Result{Failure: access.Anonymous()}, "@describe", "unauthenticated"},
		{nil, number, "@describe", "does not list its commands"},
		{nil, number, "@events", "has no events"},
		{nil, usage, "@changes", "has no events"},
		{nil, page, "@events", "next"},
		{nil, usage, "value", "usage"},
	} {
		data, _ := scripting.EncodeCall(c.query)
		machine := session.ContractOf(c.machine)
		reply, err := api.Do(t.Context(), described{sameAnswer{result: c.result}, machine},
			core.Request{Kind: core.RequestQuery, Data: data})
		got := string(reply.Result.Value)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s answered with %+v: got %q, want %q", c.query, c.result, got, c.want)
		}
	}
}
