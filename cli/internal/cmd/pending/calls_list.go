package pending

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// callsPageSize is the number of calls that are asked for at a time.
const callsPageSize = 1000

// listedCall is a call in JSON.
type listedCall struct {
	ID      string    `json:"id"`
	State   string    `json:"state"` // pending or held
	Made    time.Time `json:"made"`
	Key     string    `json:"key"`
	Body    string    `json:"body"`
	Command string    `json:"command,omitempty"`
	Reason  string    `json:"reason,omitempty"`
	Status  int       `json:"status,omitempty"`
	Answer  *string   `json:"answer,omitempty"`

	Attempts int    `json:"attempts,omitempty"` // that have failed under the current leader
	Outcome  string `json:"outcome,omitempty"`  // of the last of them

	Deadline time.Time `json:"deadline,omitzero"`
	Timeout  bool      `json:"timeout,omitempty"` // the answer is that of the deadline

	// Set only for service:request.
	Method        string            `json:"method,omitempty"`
	Path          string            `json:"path,omitempty"`
	Query         string            `json:"query,omitempty"`
	Headers       map[string]string `json:"headers,omitempty"`
	AnswerHeaders map[string]string `json:"answer_headers,omitempty"`
}

func newListCalls(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list held and pending outgoing requests", ArgsUsage: "[SERVICE]",
		Description: "KEY is the Idempotency-Key that the service gets. With --output json, each\n" +
			"request is a line, with its whole body and answer. ATTEMPTS counts the failed attempts\n" +
			"of the current leader, and LAST is the outcome of the last one.\n\n" +
			"  tidelock calls list\n" +
			"  tidelock calls list payments --output json\n" +
			"  tidelock calls list --on-machine 'tenant-*'",
		Flags: connect.QueryFlags(),
		Action: connect.Action(env.TakingPatterns(), 0, 1, func(c *cli.Context, o connect.Options) error {
			if o.Pattern != "" {
				return listAll(c.Context, o, c.Args().First())
			}
			return ListCalls(c.Context, o, c.Args().First())
		}),
	}
}

// ListCalls prints the calls to a service, or to all if that is empty. It reports its errors.
func ListCalls(ctx context.Context, o connect.Options, service string) error {
	chosen := callSelection{service: service}
	return o.With(func(s *connect.Session) error { return chosen.list(ctx, o, s) })
}

func (c callSelection) list(ctx context.Context, o connect.Options, s *connect.Session) error {
	table := newTable(o.Out)
	err := c.eachCall(ctx, o, s, func(l listedCall, row string) error {
		if o.JSON {
			return connect.PrintJSON(o.Out, l)
		}
		_, err := fmt.Fprint(table, row)
		return err
	})
	if err == nil && !o.JSON {
		err = table.Flush()
	}
	if err == nil && program.IsTerminal(o.Err) {
		noteOfPause(ctx, o, s)
	}
	return err
}

// newTable returns a table of calls with its heading. It writes nothing before Flush.
func newTable(w io.Writer) *tabwriter.Writer {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tSTATE\tMADE\tKEY\tCOMMAND\tBODY\tREASON\tATTEMPTS\tLAST")
	return table
}

// noteOfPause says so if the machine is paused. A user who may not see its status gets no note.
func noteOfPause(ctx context.Context, o connect.Options, s *connect.Session) {
	status, err := s.Status(ctx)
	isPaused := func(s core.ServiceStatus) bool { return s.IsPaused }
	if err == nil && slices.ContainsFunc(status.Services, isPaused) {
		fmt.Fprintln(o.Err, "the machine is paused, and sends no outgoing requests before calls resume")
	}
}

// eachCall calls f with each selected call, and its row in a table.
func (c callSelection) eachCall(
	ctx context.Context, o connect.Options, s *connect.Session, f func(l listedCall, row string) error,
) error {
	var unknown error // why attempts are not shown
	err := c.eachPage(ctx, s, func(calls []scripting.OutsideCall) error {
		var attempts map[string]core.FailingCall
		if len(calls) > 0 && calls[0].Held == "" && unknown == nil {
			attempts, unknown = attemptsOf(ctx, s, calls)
		}
		for i := range calls {
			if err := f(describeCall(&calls[i], attempts)); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && unknown != nil {
		quote.Fprintf(o.Err, "the attempts are not shown: %v\n", unknown)
	}
	return err
}

// eachPage calls f with the pages of the selected calls: the held ones, and then the pending ones.
func (c callSelection) eachPage(
	ctx context.Context, s *connect.Session, f func([]scripting.OutsideCall) error,
) error {
	for _, isHeld := range []bool{true, false} {
		q := scripting.CallsQuery{IsHeld: isHeld, Service: c.service, Limit: callsPageSize}
		for more := isHeld && !c.onlyPending || !isHeld && !c.onlyHeld; more; {
			_, reply, err := s.Ask(ctx, core.RequestQuery, scripting.EncodeCallsQuery(q))
			var calls []scripting.OutsideCall
			if err == nil {
				calls, more, err = scripting.DecodeCalls(reply.Value)
			}
			if err == nil && len(calls) > 0 {
				q.After, err = calls[len(calls)-1].ID, f(calls)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// attemptsOf asks the leader for the failed attempts of pending calls.
func attemptsOf(
	ctx context.Context, s *connect.Session, calls []scripting.OutsideCall,
) (attempts map[string]core.FailingCall, _ error) {
	var ids []string
	for i := range calls {
		ids = append(ids, calls[i].ID)
	}
	query := reserved.EncodeReport(reserved.Attempts, strings.Join(ids, " "))
	_, reply, err := s.Ask(ctx, core.RequestQuery, query)
	text, err := reserved.ReportIn(reply.Value, err)
	if err == nil {
		err = json.Unmarshal(text, &attempts)
	}
	return attempts, err
}

// describeCall returns a call for JSON and as a row. attempts is nil if they are not known.
func describeCall(
	c *scripting.OutsideCall, attempts map[string]core.FailingCall,
) (listedCall, string) {
	l := listedCall{c.ID, "pending", time.UnixMilli(c.Time).UTC(), c.Key(), c.Body,
		c.Command, c.Held, c.Status, c.Answer, attempts[c.ID].Attempts, attempts[c.ID].Outcome,
		time.Time{}, c.IsTimeout, c.Request.Method, c.Request.Path, c.Request.Query,
		maps.Collect(c.Request.Headers.All()), maps.Collect(c.AnswerHeaders.All())}
	if c.Deadline != 0 {
		l.Deadline = time.UnixMilli(c.Deadline).UTC()
	}
	body := c.Body
	if !c.Request.IsZero() {
		body = strings.TrimSpace(c.Request.String() + " " + body)
	}
	count, last := "-", cmp.Or(l.Outcome, "-")
	if attempts != nil {
		count = fmt.Sprint(l.Attempts)
	}
	if c.Held != "" {
		l.State = "held"
	}
	if c.Held != "" && c.Status == 0 && !c.IsForbidden() { // the stored reason is replicated state
		l.Reason += ": the service may have executed it and forgotten its idempotency key; look it up " +
			"there, then answer or retry it"
	}
	if c.IsTimeout {
		last = "timeout"
	} else if c.Status != 0 {
		last = fmt.Sprint("status ", c.Status)
	}
	return l, quote.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", l.ID, l.State,
		l.Made.Format(time.RFC3339), l.Key, cmp.Or(l.Command, "-"), fmt.Sprintf("%.60s", body),
		cmp.Or(l.Reason, "-"), count, last)
}
