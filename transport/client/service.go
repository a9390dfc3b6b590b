package client

import (
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// maxMargin is how long before the deadline of a request its outcome is due at most, so that the
// caller still hears it.
const maxMargin = 50 * time.Millisecond

// Service returns the client as a core.Service, so that an API can serve a cluster in the same way
// as a node. The service ends with the client.
//
// Requests are retried as by Go, until shortly before their Deadline or for Config.Timeout. Those
// that are for one node, such as a core.RequestResync, are refused. Status describes the first
// endpoint that knows a leader, or else the first that answers, with zero as the id of the node.
//
// A core.RequestSession is passed on unchanged, but only in the first history of the client: in
// another, its session may be that of someone else.
//
// Requests are sent with their own credentials, never with those of the client. If the client may
// not read the status, Status returns its public part. The service also implements core.Guard, as
// Guard does.
func (c *Client) Service() core.Service { return service{guard{c}} }

type service struct{ guard }

// Submit implements core.Service.
func (s service) Submit(requests []core.Request) {
	for _, r := range requests {
		s.client.Forward(r, Route{})
	}
}

// Route says where Forward sends a request. With the zero value, the client decides.
type Route struct {
	Only  string // the only endpoint to ask
	First string // the endpoint of the first attempt
	// FirstHistory makes the request fail with ErrRestored once the client has followed the cluster
	// into another history.
	FirstHistory bool
}

// Forward carries out a request of another client as Service does, and answers its Caller. A query,
// or a command in a session, whose client has left is given up when its current attempt has failed.
func (c *Client) Forward(r core.Request, route Route) {
	d := dueBefore(r.Deadline)
	if r.Kind == core.RequestQuery || r.Kind == core.RequestSession {
		d.client, _ = r.Caller.(core.Leaver)
		d.token = r.Token
	}
	ctx, done := context.Context(d), replyTo(r.Caller, r.Token)
	if r.Kind == core.RequestQuery && isEvaluation(r.Data) {
		ctx, done = d.watch(done)
	}
	c.start(ctx, task{
		first: route.First, isForeignSession: r.Kind == core.RequestSession,
		isForFirstHistory: route.FirstHistory || r.Kind == core.RequestSession,
		request: Request{
			Group: r.Group, Kind: r.Kind, Level: r.Level, Data: r.Data, AtLeast: r.AtLeast, Trace: r.Trace,
			MaxStale: time.Duration(r.MaxStale), Credentials: c.orAnonymous(r.Credentials),
			Target: route.Only, Local: r.Local,
		},
	}, done)
}

func replyTo(caller core.Caller, token uint64) func(Reply, error) {
	return func(reply Reply, err error) { caller.Replied(token, replyOf(reply, err)) }
}

// Origin returns the cluster and the history that the client has chosen, or the zero value if no
// endpoint has answered. isFirst is false once it has followed the cluster into another history.
func (c *Client) Origin(ctx context.Context) (o Origin, isFirst bool) {
	_ = c.choose(ctx, &task{deadline: time.Now().Add(2 * answerTime)}) // the choice stays as it was
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints.own, c.endpoints.epoch == c.view.firstEpoch()
}

// Status implements core.Service.
func (s service) Status() core.NodeStatus {
	status, _ := s.client.bestStatus(context.Background())
	return status
}

// bestStatus returns the status that Service describes. An error comes with its public part.
func (c *Client) bestStatus(ctx context.Context) (found core.NodeStatus, refusal error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	for ctx, address := range c.inTurn(ctx, "") {
		status, err := c.Status(ctx, address)
		if _, isMissing := err.(*noMachineError); isMissing || isOverQuota(err) {
			return found, err
		}
		if err != nil && !status.Access { // else it is the public part
			continue
		}
		status.Node = 0
		if g, _ := status.Group(core.DefaultGroup); g.Leader != 0 {
			return status, err
		}
		if found.Groups == nil {
			found, refusal = status, err
		}
	}
	return found, refusal
}

// due is a context with a deadline that is never done. Go watches the deadline itself, and needs a
// goroutine for a context that can be cancelled.
type due struct {
	context.Context
	at time.Time // zero: no deadline

	client core.Leaver // may be nil
	token  uint64
}

// dueBefore returns a context for a request with this deadline.
func dueBefore(deadline int64) due {
	if deadline == 0 {
		return due{Context: context.Background()}
	}
	end := time.Unix(0, deadline)
	return due{Context: context.Background(), at: end.Add(-min(max(time.Until(end)/10, 0), maxMargin))}
}

// Deadline implements context.Context.
func (d due) Deadline() (time.Time, bool) { return d.at, !d.at.IsZero() }

// Err reports that the client has left. It is read between attempts.
func (d due) Err() error {
	if d.client != nil && d.client.HasLeft(d.token) {
		return context.Canceled
	}
	return nil
}

// replyOf returns a result of the client as a node would give it.
func replyOf(r Reply, err error) core.Reply {
	reply := core.Reply{Index: r.Index, Leader: r.Leader, Result: core.Result{Value: r.Value}}
	var failure *core.Failure
	switch {
	case err == nil:
	case errors.As(err, &failure):
		reply.Result = core.Result{Failure: failure}
	case errors.Is(err, ErrInvalid):
		reply.Result = core.Result{Failure: &core.Failure{Code: "invalid", Message: err.Error()}}
	case errors.Is(err, ErrUnavailable), errors.Is(err, ErrRestored):
		reply.Err = notDoneError{err}
	default:
		reply.Err = err
	}
	return reply
}

// notDoneError is a core.ErrBusy: the request was not carried out and may be repeated.
type notDoneError struct{ error }

// Is reports whether target is core.ErrBusy.
func (e notDoneError) Is(target error) bool { return target == core.ErrBusy }

// Unwrap returns the error of the client.
func (e notDoneError) Unwrap() error { return e.error }
