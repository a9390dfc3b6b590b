package pending

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// NewCalls returns the group of commands calls, which list and resolve the calls of a script to
// outside services: list, retry, answer, drop, resume.
func NewCalls(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "calls", Usage: "list and resolve the outgoing requests of the script",
		Description: "An outgoing request is pending until its answer is applied. It is held if it\n" +
			"has no final answer before the service forgets its idempotency key, or if its command\n" +
			"fails.\n\n" +
			"  tidelock calls list\n" +
			"  tidelock calls retry payments:812-1\n" +
			"  tidelock calls resume",
		Subcommands: []*cli.Command{
			newListCalls(env), newRetryCalls(env), answerCommand(env), newDropCalls(env), resumeCommand(env),
		},
	}
}

func newRetryCalls(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "retry", Usage: "retry held requests", ArgsUsage: "ID...",
		Description: "If the command that takes the answer has failed, it runs again with the same\n" +
			"answer. Otherwise the request is sent again, with its idempotency key and under a new\n" +
			"id. A service that has forgotten the key may carry it out twice. No request is sent\n" +
			"after its deadline.\n\n" +
			"  tidelock calls retry payments:812-1 payments:815-1\n" +
			"  tidelock calls retry --service payments\n" +
			"  tidelock calls retry --service payments --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), &cli.StringFlag{
			Name: "service", Usage: "retry all held requests to the service with this `NAME`",
		}),
		Action: connect.Action(env.TakingPatterns(), 0, maxCallIDs, retry),
	}
}

func retry(c *cli.Context, o connect.Options) error {
	chosen := callSelection{ids: c.Args().Slice(), service: c.String("service"), onlyHeld: true}
	if o.Pattern != "" {
		return chosen.retryAll(c.Context, o)
	}
	return chosen.operate(c.Context, o, scripting.EncodeRetryCall)
}

func answerCommand(env connect.Env) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: "answer", Usage: "supply the answer to a held request",
		ArgsUsage: "ID STATUS [BODY]",
		Description: "Gives this answer to the command that waits for it. If the command fails, the\n" +
			"request stays held.\n\n" +
			`  tidelock calls answer payments:812-1 200 '{"charge":"ch_1"}'`,
		Flags: connect.MachineFlags(),
		Action: connect.Action(env, 2, 3, func(c *cli.Context, o connect.Options) error {
			status, err := ParseCallStatus(c.Args().Get(1))
			body := c.Args().Get(2)
			switch {
			case err != nil:
				return err
			case len(body) > scripting.MaxAnswer:
				return exit.Usagef("BODY has %d bytes, at most %d are allowed", len(body), scripting.MaxAnswer)
			}
			return operate(c.Context, o, scripting.EncodeAnswerHeld(c.Args().First(), status, []byte(body)))
		}),
	})
}

// ParseCallStatus parses the status with which an operator answers a call.
func ParseCallStatus(text string) (int, error) {
	status, err := strconv.Atoi(text)
	isByOperator := status == 407 || status == 421 || status == 425 // a node would send again
	if err != nil || !scripting.IsFinalStatus(status) && !isByOperator {
		return 0, exit.Usagef("STATUS must be 2xx, 303, 304, or 4xx other than 401, 403, 408, 409 and "+
			"429, got %.20q", text)
	}
	return status, nil
}

func newDropCalls(env connect.Env) *cli.Command {
	rule := connect.Drop{Noun: "request", By: "service"}
	return &cli.Command{
		Name: "drop", Usage: "delete requests without running their commands", ArgsUsage: "ID...",
		Description: "The service may have carried out the request, or may be doing so.\n\n" +
			"  tidelock calls drop payments:812-1 payments:815-1\n" +
			"  tidelock calls drop --service payments\n" +
			"  tidelock calls drop --service payments --pending",
		Flags: append(connect.MachineFlags(), rule.Flags()...),
		Action: connect.Action(env, 0, maxCallIDs, func(c *cli.Context, o connect.Options) error {
			return dropCalls(c, o, rule)
		}),
	}
}

func dropCalls(c *cli.Context, o connect.Options, rule connect.Drop) error {
	isPlan, err := rule.Parse(c)
	if err != nil {
		return err
	}
	held, pending := c.Bool("held"), c.Bool("pending")
	chosen := callSelection{
		ids: c.Args().Slice(), service: c.String("service"),
		onlyHeld: !pending, onlyPending: pending && !held,
	}
	if isPlan {
		err = o.With(func(s *connect.Session) error { return chosen.list(c.Context, o, s) })
		if err == nil {
			rule.EndPlan(o)
		}
		return err
	}
	err = chosen.operate(c.Context, o, scripting.EncodeDropCall)
	if err != nil || chosen.service == "" || held || pending {
		return err
	}
	return o.With(func(s *connect.Session) error {
		kept, err := callSelection{service: chosen.service, onlyPending: true}.resolve(c.Context, s)
		rule.NoteKept(o, len(kept))
		return err
	})
}

func operate(ctx context.Context, o connect.Options, data []byte) error {
	return o.With(func(s *connect.Session) error { return callsCommand(ctx, o, s, data, "") })
}

// callsCommand runs a command, and prints its index and the new id of the call, if it has one. It
// also prints call, the id of one of several, unless that is empty.
func callsCommand(
	ctx context.Context, o connect.Options, s *connect.Session, data []byte, call string,
) error {
	result, reply, err := s.Ask(ctx, core.RequestCommand, data)
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == scripting.UnknownCommand {
		return &core.Failure{Code: scripting.NoCall, Message: "no script has declared a service"}
	}
	if err != nil {
		return err
	}
	done := struct {
		Call  string     `json:"call,omitempty"`
		ID    string     `json:"id,omitempty"`
		Index core.Index `json:"index"`
	}{Call: call, Index: reply.Index}
	line := fmt.Sprintf("OK index=%d", reply.Index)
	if call != "" {
		line += " call=" + quote.Terminal(call)
	}
	if done.ID, _ = result.(string); done.ID != "" {
		line += " id=" + done.ID
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, done)
	}
	_, err = fmt.Fprintln(o.Out, line)
	return err
}
