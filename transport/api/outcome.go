package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Carried says whether a request was carried out.
type Carried string

// The values of Carried. Only what was not carried out may be repeated without a session or a key.
const (
	No      Carried = "no" // and will not be
	Perhaps Carried = "perhaps"
	Yes     Carried = "yes"
)

// Outcome is how an error is reported to clients.
type Outcome struct {
	Name    string // machine-readable; the error field of a Body
	HTTP    int    // HTTP status code
	GRPC    uint32 // a code of google.golang.org/grpc/codes
	Carried Carried
}

// The errors of this package.
var (
	// ErrMalformed matches every error about a request that cannot be understood.
	ErrMalformed = errors.New("api: malformed request")
	// ErrNoLeader is returned by Do if the cluster had no leader until the deadline. The request was
	// not carried out.
	ErrNoLeader = errors.New("api: no leader")
	// ErrReplyTooLarge is returned by Do for a value beyond MaxLargeReplyBytes, and by TakeReply. The
	// request was carried out.
	ErrReplyTooLarge = errors.New("api: reply too large")
	// ErrWrongNode is returned by Options.CheckTarget.
	ErrWrongNode = errors.New("api: wrong node")
)

// Outcomes lists the errors that are no refusal of the machine. The first that matches counts.
var Outcomes = []struct {
	Err error
	Outcome
}{
	{core.ErrUnknownOutcome, Outcome{"timeout", 504, deadlineExceeded, Perhaps}},
	{ErrStalled, Outcome{"unavailable", 503, unavailable, No}},
	{client.ErrNoAnswer, Outcome{"timeout", 504, deadlineExceeded, No}},
	{access.ErrQuota, Outcome{"busy", 503, unavailable, No}},
	{client.ErrUnavailable, Outcome{"unavailable", 503, unavailable, No}},
	{ErrNoLeader, Outcome{"unavailable", 503, unavailable, No}},
	{ErrCutOff, Outcome{"unavailable", 503, unavailable, No}},
	{client.ErrRestored, Outcome{"restored", 503, unavailable, No}},
	{core.ErrNotLeader, Outcome{"not_leader", 421, failedPrecondition, No}},
	{core.ErrQuarantined, Outcome{"quarantined", 503, unavailable, No}},
	{context.DeadlineExceeded, Outcome{"timeout", 504, deadlineExceeded, No}},
	{context.Canceled, Outcome{"cancelled", 503, cancelled, No}},
	{core.ErrBusy, Outcome{"busy", 503, unavailable, No}},
	{core.ErrClosed, Outcome{"closed", 503, unavailable, No}},
	{core.ErrTooLarge, Outcome{"too_large", 413, resourceExhausted, No}},
	{ErrReplyTooLarge, Outcome{"reply_too_large", 500, outOfRange, Yes}},
	{client.ErrReplyTooLarge, Outcome{"reply_too_large", 500, outOfRange, Yes}},
	{client.ErrInvalid, Outcome{"invalid", 400, invalidArgument, No}},
	{ErrMalformed, Outcome{"malformed", 400, invalidArgument, No}},
	{ErrWrongNode, Outcome{"wrong_node", 421, failedPrecondition, No}},
	{core.ErrNoGroup, Outcome{"no_group", 404, notFound, No}},
	{core.ErrNoMachine, Outcome{"no_machine", 404, notFound, No}},
}

// Refusals are the failures of the machine, by code, that are no FAILED_PRECONDITION.
var Refusals = map[string]Outcome{
	"bad_arguments":   {"bad_arguments", 400, invalidArgument, No},
	"invalid":         {"invalid", 400, invalidArgument, No},
	"unknown_command": {"unknown_command", 404, notFound, No},
	"unknown_query":   {"unknown_query", 404, notFound, No},
	"session_reply":   {"session_reply", 500, outOfRange, Yes},
	"unauthenticated": {"unauthenticated", 401, unauthenticated, No},
	"forbidden":       {"forbidden", 403, permissionDenied, No},
	"keys_full":       {"keys_full", 503, unavailable, No},
	"machine-full":    {"machine-full", 507, resourceExhausted, No},
	"disk-full":       {"disk-full", 507, resourceExhausted, No},
	"memory-full":     {"memory-full", 507, resourceExhausted, No},
	"key_forgotten":   {"key_forgotten", 409, failedPrecondition, No},
}

// The codes of gRPC in use. They are part of its protocol.
const (
	cancelled          = 1
	invalidArgument    = 3
	deadlineExceeded   = 4
	notFound           = 5
	permissionDenied   = 7
	resourceExhausted  = 8
	failedPrecondition = 9
	outOfRange         = 11
	unimplemented      = 12
	internal           = 13
	unavailable        = 14
	unauthenticated    = 16
)

// OutcomeOf returns the outcome of an error. For a failure of the machine, the name is its code.
func OutcomeOf(err error) Outcome {
	var failure *core.Failure
	if errors.As(err, &failure) {
		if o, ok := Refusals[failure.Code]; ok {
			return o
		}
		return Outcome{failure.Code, 422, failedPrecondition, No}
	}
	for i := range Outcomes {
		if errors.Is(err, Outcomes[i].Err) {
			return Outcomes[i].Outcome
		}
	}
	return Outcome{"error", 500, internal, Perhaps}
}

// Body is an error in JSON: {"error":"not_leader","leader":"node2"}. Its form is stable.
type Body struct {
	Error   string `json:"error"`
	Leader  string `json:"leader,omitempty"`  // the leader, such as node2
	Outcome string `json:"outcome,omitempty"` // unknown: the command may or may not have been applied
	Message string `json:"message,omitempty"`
	Line    int    `json:"line,omitempty"` // line number in a batch
}

// BodyOf returns the body for an error.
func BodyOf(err error) Body { return BodyAs(OutcomeOf(err).Name, err) }

// BodyAs is BodyOf with another name for the error.
func BodyAs(name string, err error) Body {
	b := Body{Error: name, Message: err.Error()}
	var failure *core.Failure
	var elsewhere *core.NotLeaderError
	switch {
	case errors.As(err, &failure):
		b.Message = reserved.Shown(failure)
	case errors.Is(err, core.ErrUnknownOutcome):
		b.Outcome = "unknown"
	case b.Error == "not_leader" && errors.As(err, &elsewhere) && elsewhere.Leader != 0:
		b.Leader, b.Message = NodeName(elsewhere.Leader), ""
	}
	return b
}

// Print writes the body as one line.
func (b Body) Print(w io.Writer) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(b)
}

// NodeName returns the name of a node in JSON.
func NodeName(id core.NodeID) string { return fmt.Sprintf("node%d", id) }

// Malformed returns an ErrMalformed with a text of its own.
func Malformed(format string, args ...any) error {
	return malformedError(fmt.Sprintf(format, args...))
}

type malformedError string

func (e malformedError) Error() string        { return string(e) }
func (e malformedError) Is(target error) bool { return target == ErrMalformed }
