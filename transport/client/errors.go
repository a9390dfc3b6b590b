package client

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// The errors of a Client. It also returns *core.Failure, and core's ErrTooLarge, ErrNoGroup,
// ErrBusy (too many open requests) and ErrClosed, all of which mean that the request was not
// carried out.
var (
	// ErrUnavailable: no endpoint could answer before the deadline. A command was certainly not
	// carried out. It is wrapped together with the causes.
	ErrUnavailable = errors.New("client: no endpoint could answer in time")
	// ErrNoAnswer is wrapped beside ErrUnavailable if a query, or the request for a command's
	// session, was sent and not answered.
	ErrNoAnswer = errors.New("client: a request was sent and not answered")
	// ErrRefused: the server refuses this client, for its version or cluster, or for its own load.
	ErrRefused = errors.New("client: connection refused by the server")
	// ErrNeedsTLS is wrapped beside ErrRefused if the node requires TLS, and Config.TLS is nil.
	ErrNeedsTLS = trouble.ErrNeedsTLS
	// ErrNoTLS: Config.TLS is set, and the node does not use TLS.
	ErrNoTLS = trouble.ErrNoTLS
	// ErrStranger: the endpoint belongs to another cluster than the client, or to another history of
	// it. No request was sent.
	ErrStranger = errors.New("client: endpoint of another cluster")
	// ErrSplit is an ErrUnavailable: the endpoints belong to different clusters, and none is
	// Prevailing. Set Config.Cluster, or leave out the other endpoints.
	ErrSplit = fmt.Errorf("%w: the endpoints belong to different clusters", ErrUnavailable)
	// ErrRestored: the cluster was restored from a backup, or recovered, since the last request, or
	// the machine of Config was replaced by another of its name. Earlier writes may be lost. This
	// request was not carried out; the next ones work as usual.
	ErrRestored = errors.New("client: the cluster was restored or recovered since the last request")
	// ErrInvalid: the server does not know the request, and has not carried it out.
	ErrInvalid = errors.New("client: request not understood by the server")
	// ErrNoToken: Config.Token has failed, and the request was not sent. It is wrapped together with
	// the cause.
	ErrNoToken = errors.New("client: no token")
	// ErrReplyTooLarge: the answer to a query is larger than the protocol allows.
	ErrReplyTooLarge = errors.New("client: reply too large")
)

// NotLeader is the error of a node that is not the leader; the request was not carried out. It
// wraps a *core.NotLeaderError, and so is a core.ErrNotLeader. Requests with a Target return it;
// others only as a cause of ErrUnavailable. It is wrapped if the node says why it does not serve.
type NotLeader struct {
	Leader   core.NodeID // zero: unknown
	API      string      // the leader's endpoint; empty: unknown
	Endpoint string      // the endpoint that returned the error
}

// Error names the endpoint and the leader.
func (e *NotLeader) Error() string {
	text := e.Endpoint + ": " + e.Unwrap().Error()
	if e.API != "" {
		text += ", at " + e.API
	}
	return text
}

// Unwrap returns a *core.NotLeaderError.
func (e *NotLeader) Unwrap() error { return &core.NotLeaderError{Leader: e.Leader} }

// withReason is a NotLeader without a leader, whose node has said why it does not serve.
type withReason struct {
	refusal *NotLeader
	reason  string
}

func (e withReason) Error() string { return e.refusal.Error() + ": " + e.reason }
func (e withReason) Unwrap() error { return e.refusal }

// UnknownOutcome is the error of a command that was sent and not answered: it may have been carried
// out, or still be. It is a core.ErrUnknownOutcome.
type UnknownOutcome struct {
	Endpoint string // the endpoint that the command was sent to
	Err      error  // why there is no answer, such as a broken connection
}

// Error names the endpoint and why there is no answer.
func (e *UnknownOutcome) Error() string {
	return fmt.Sprintf("%s: outcome unknown: %v", e.Endpoint, e.Err)
}

// Is makes every UnknownOutcome a core.ErrUnknownOutcome.
func (e *UnknownOutcome) Is(target error) bool { return target == core.ErrUnknownOutcome }

// Unwrap returns why there is no answer.
func (e *UnknownOutcome) Unwrap() error { return e.Err }
