package apitest

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Call calls the command or query "any" of a service through the API, with a timeout of 200 ms. It
// returns the status that the client got, as a number of the protocol, and the error.
type Call func(t *testing.T, s core.Service, kind core.RequestKind) (status int, body api.Body)

// row is a row of the table of outcomes.
type row struct {
	rule       string
	kind       core.RequestKind // zero: a command, and a query
	reply      *core.Reply      // nil: there is no answer
	http, grpc int
	carried    api.Carried
	body       api.Body // without the message
}

// outcomes are those that every API reports in the same way. Numbers are written out: they are
// promised.
var outcomes = []row{
	{"a refusal of the machine has its code", 0, refusal("conflict"), 422, 9, api.No,
		api.Body{Error: "conflict"}},
	{"wrong arguments are the client's fault", 0, refusal("bad_arguments"), 400, 3, api.No,
		api.Body{Error: "bad_arguments"}},
	{"a command that does not exist is not found", core.RequestCommand, refusal("unknown_command"),
		404, 5, api.No, api.Body{Error: "unknown_command"}},
	{"a query that does not exist is not found", core.RequestQuery, refusal("unknown_query"),
		404, 5, api.No, api.Body{Error: "unknown_query"}},
	{"the number of keys is limited", core.RequestCommand, refusal("keys_full"), 503, 14, api.No,
		api.Body{Error: "keys_full"}},
	{"what is too large was not carried out", 0, failure(core.ErrTooLarge), 413, 8, api.No,
		api.Body{Error: "too_large"}},
	{"busy may be repeated", 0, failure(core.ErrBusy), 503, 14, api.No, api.Body{Error: "busy"}},
	{"a cluster without a leader is unavailable", 0, failure(&core.NotLeaderError{}), 503, 14,
		api.No, api.Body{Error: "unavailable"}},
	{"a node that stops is unavailable", 0, failure(core.ErrClosed), 503, 14, api.No,
		api.Body{Error: "closed"}},
	{"a quarantined node is unavailable", core.RequestQuery, failure(core.ErrQuarantined), 503, 14,
		api.No, api.Body{Error: "quarantined"}},
	{"an unknown outcome is never unavailable", core.RequestCommand, failure(core.ErrUnknownOutcome),
		504, 4, api.Perhaps, api.Body{Error: "timeout", Outcome: "unknown"}},
	{"a command without an answer has an unknown outcome", core.RequestCommand, nil, 504, 4,
		api.Perhaps, api.Body{Error: "timeout", Outcome: "unknown"}},
	{"a query without an answer has changed nothing", core.RequestQuery, nil, 504, 4, api.No,
		api.Body{Error: "timeout"}},
	{"a reply that is too large is not a refusal", 0,
		&core.Reply{Result: core.Result{Value: make([]byte, api.MaxLargeReplyBytes+1)}}, 500, 11, api.Yes,
		api.Body{Error: "reply_too_large"}},
}

func refusal(code string) *core.Reply {
	return &core.Reply{Result: core.Result{Failure: &core.Failure{Code: code, Message: "why"}}}
}

func failure(err error) *core.Reply { return &core.Reply{Err: err} }

// HTTP checks an API that has the statuses of HTTP.
func HTTP(t *testing.T, call Call) { check(t, call, func(r *row) int { return r.http }) }

// GRPC checks an API that has the codes of gRPC.
func GRPC(t *testing.T, call Call) { check(t, call, func(r *row) int { return r.grpc }) }

func check(t *testing.T, call Call, column func(*row) int) {
	each(t, func(t *testing.T, r *row, kind core.RequestKind) {
		status, body := call(t, constant{r.reply}, kind)
		if body.Message == "" {
			t.Errorf("kind %d: no message", kind)
		}
		body.Message = ""
		if status != column(r) || body != r.body {
			t.Errorf("kind %d: got %d, %+v, want %d, %+v", kind, status, body, column(r), r.body)
		}
	})
}

// Errors checks an API whose clients get errors of Go, and repeat what they may. An error must
// state that a request was not carried out if, and only if, that is certain.
func Errors(t *testing.T, call func(*testing.T, core.Service, core.RequestKind) error) {
	each(t, func(t *testing.T, r *row, kind core.RequestKind) {
		err := call(t, constant{r.reply}, kind)
		got := api.OutcomeOf(err)
		if err == nil || (got.Carried == api.No) != (r.carried == api.No) {
			t.Errorf("kind %d: got %v, carried out: %s, want %s", kind, err, got.Carried, r.carried)
		}
	})
}

func each(t *testing.T, test func(*testing.T, *row, core.RequestKind)) {
	for i := range outcomes {
		r := &outcomes[i]
		t.Run(r.rule, func(t *testing.T) {
			for _, kind := range []core.RequestKind{core.RequestCommand, core.RequestQuery} {
				if r.kind == 0 || r.kind == kind {
					test(t, r, kind)
				}
			}
		})
	}
}

// constant is a service that gives every request the same reply.
type constant struct{ reply *core.Reply }

// Submit implements core.Service.
func (c constant) Submit(requests []core.Request) {
	for _, r := range requests {
		if c.reply != nil {
			r.Caller.Replied(r.Token, *c.reply)
		}
	}
}

// Status implements core.Service.
func (c constant) Status() core.NodeStatus {
	return core.NodeStatus{Node: 1}
}
