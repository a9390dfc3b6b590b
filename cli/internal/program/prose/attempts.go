package prose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// attempts is the error of a request that no node has served. It wraps client.ErrUnavailable, and
// then the error of each endpoint.
type attempts interface {
	error
	Unwrap() []error
}

// attemptsIn returns the attempts that err wraps, or nil.
func attemptsIn(err error) attempts {
	a, ok := errors.AsType[attempts](err)
	if !ok {
		return nil
	}
	for i, cause := range a.Unwrap() {
		if i == 0 && cause == client.ErrUnavailable {
			return a
		}
		if inner := attemptsIn(cause); inner != nil {
			return inner
		}
	}
	return nil
}

// timeout is the reason for an endpoint that has not answered in time.
const timeout = "timeout"

// tally sorts the errors of the endpoints.
type tally struct {
	leaderless int      // nodes that answer, and know no leader
	silent     int      // endpoints that do not answer
	addresses  []string // of the silent endpoints whose errors name one
	reasons    []string // why they are silent
	others     remarks  // what the other nodes have said
	step       string   // that mends one of the others; empty: none is known
}

// describeAttempts returns what the errors of the endpoints amount to, and the next step.
// wasSent says that a node has taken the request.
func describeAttempts(causes []error, endpoints []string, wasSent bool) (what, step string) {
	var t tally
	for _, cause := range causes {
		if errors.Is(cause, context.Canceled) {
			return "the request was interrupted", ""
		}
		t.add(cause)
	}
	isLate := t.silent == 0 || slices.Contains(t.reasons, timeout)
	switch {
	case t.leaderless > 0:
		return t.describeLeaderless(), askWhy
	case len(t.others) > 0:
		return "no node could serve the request: " + t.others.String(), cmp.Or(t.step, askWhy)
	case wasSent && isLate:
		return "a node was reached, but gave no result in time", askWhy
	}
	step = askWhy // a node that is slow may well run
	if !isLate {
		endpoints, step = t.addresses, "Is the cluster running?"
	}
	what = "no node answers"
	if len(endpoints) > 0 {
		what += " at " + strings.Join(endpoints, ", ")
	}
	what += " (" + cmp.Or(strings.Join(t.reasons, ", "), timeout) + ")"
	return what, cmp.Or(portHint(endpoints), step)
}

func (t *tally) add(cause error) {
	refused, isNotLeader := errors.AsType[*client.NotLeader](cause)
	lookup, isLookup := errors.AsType[*net.DNSError](cause)
	op, isNetwork := errors.AsType[*net.OpError](cause)
	switch {
	case cause == context.DeadlineExceeded: // of the request, not of an endpoint
	case isNotLeader && refused.Leader == 0:
		t.leaderless++
		if cause != refused { // the node has said why
			reason := strings.TrimPrefix(cause.Error(), refused.Error()+": ")
			t.others = append(t.others, remark{refused.Endpoint + ": " + reason, reason})
		}
	case isLookup:
		t.addSilent(lookup.Name, "the name does not resolve")
	case isTimeout(cause):
		t.addSilent("", timeout)
	case isNetwork && op.Addr != nil:
		t.addSilent(op.Addr.String(), innermost(op).Error())
	default:
		inner := cmp.Or(errors.Unwrap(cause), cause) // the client wraps it to name the endpoint
		reason, step := describeRefusal(inner)
		t.others = append(t.others, remark{retell(cause.Error(), inner, reason), reason})
		t.step = cmp.Or(t.step, step)
	}
}

func (t *tally) addSilent(address, reason string) {
	t.silent++
	if address != "" {
		t.addresses = appendNew(t.addresses, address)
	}
	t.reasons = appendNew(t.reasons, reason)
}

func (t *tally) describeLeaderless() string {
	switch {
	case t.silent == 0 && len(t.others) == 0:
		return "no leader: the nodes that answer have not elected one"
	case t.silent == 0:
		return "no leader: " + t.others.String()
	}
	what := fmt.Sprintf("no leader: only %d of %d nodes %s reachable", t.leaderless,
		t.leaderless+t.silent, english.PluralWord(t.leaderless, "is", "are"))
	if len(t.others) > 0 {
		what += "; " + t.others.String()
	}
	return what
}

// maxUsualID is the highest id of a node whose default port for peers portHint knows.
const maxUsualID = 99

// portHint returns a sentence about the first endpoint with a default port for peers, or "".
func portHint(endpoints []string) string {
	for _, endpoint := range endpoints {
		_, digits, _ := net.SplitHostPort(endpoint)
		port, _ := strconv.Atoi(digits)
		if id := port - defaults.BasePort; 1 <= id && id <= maxUsualID {
			return fmt.Sprintf("%d is usually the port for peers. Clients use %d.", port,
				defaults.APIPort+id)
		}
	}
	return ""
}

func isTimeout(err error) bool {
	var e interface{ Timeout() bool }
	return errors.As(err, &e) && e.Timeout()
}

// innermost returns the error at the end of a chain, such as that of a system call.
func innermost(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func appendNew(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}
