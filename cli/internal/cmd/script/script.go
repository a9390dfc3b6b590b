// Package script implements the commands that show and change the script of a cluster: show, check,
// push, rollback, cancel, upgrade, suspects, stats, logs, eval.
package script

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// New returns the group.
func New(env connect.Env) *cli.Command {
	many := env.TakingPatterns()
	return &cli.Command{
		Name: "script", Usage: "show and change the script that the cluster runs",
		Description: "A new script is an entry of the log: all nodes switch to it at the same\n" +
			"index.\n\n" +
			"  tidelock script show\n" +
			"  tidelock script push shop.lua --plan\n" +
			"  tidelock script push shop.lua\n" +
			"  tidelock script rollback\n" +
			"  tidelock script upgrade",
		Subcommands: []*cli.Command{showCommand(env), checkCommand(many), pushCommand(many),
			rollbackCommand(many), cancelCommand(env), upgradeCommand(many),
			suspectsCommand(env), statsCommand(env), logsCommand(env), eval.New(env)},
	}
}

// session is a connect.Session with the calls of this package.
type session struct{ *connect.Session }

// inSession opens a session, and calls do.
func inSession(o connect.Options, do func(s session) error) error {
	opened, err := o.Open()
	if err != nil {
		return err
	}
	defer opened.Close()
	return do(session{opened})
}

// withSession is inSession, and reports the error.
func withSession(o connect.Options, do func(s session) error) error {
	err := inSession(o, do)
	if err == nil {
		return nil
	}
	reported := o.Report(err, 0)
	if isRefusal(err) {
		return exit.Reported(exit.Mark(errors.New("script refused"), exit.ErrRefused))
	}
	return reported
}

// isRefusal reports whether an error is caused by the script, not by the state of the cluster.
func isRefusal(err error) bool {
	var failure *core.Failure
	var refused *refusal
	if !errors.As(err, &refused) || !errors.As(err, &failure) {
		return false
	}
	switch failure.Code {
	case scripting.NoScript, scripting.Outdated, scripting.BadArguments:
		return false
	}
	return true
}

// refusal is an error of a trial or of a push.
type refusal struct{ error }

func (r *refusal) Unwrap() error { return r.error }

// running returns the script that runs, as scripting.EncodeScript describes it.
func (s session) running(ctx context.Context) (answer, error) {
	data, err := scripting.EncodeScript()
	return s.query(ctx, data, err)
}

// summaryOf returns those fields of the running script that the answer to a push has.
func summaryOf(running answer) answer {
	return answer{
		"name": running["name"], "version": running["version"], "hash": running["hash"],
		"index": running["index"],
	}
}

// query runs a built-in query, which returns a table. If err is not nil, it returns err.
func (s session) query(ctx context.Context, data []byte, err error) (answer, error) {
	return s.call(ctx, core.RequestQuery, data, err)
}

// command runs a built-in command, which returns a table. If err is not nil, it returns err.
func (s session) command(ctx context.Context, data []byte, err error) (answer, error) {
	return s.call(ctx, core.RequestCommand, data, err)
}

func (s session) call(
	ctx context.Context, kind core.RequestKind, data []byte, err error,
) (answer, error) {
	if err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	value, reply, err := s.Ask(ctx, kind, data)
	if err != nil {
		return nil, err
	}
	fields, ok := value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("the reply of %s is %T, want a table", reply.Endpoint, value)
	}
	return fields, nil
}

// answer is the table that a built-in command or query returns.
type answer map[string]any

// hash returns a field with a hash.
func (a answer) hash(field string) (h [sha256.Size]byte, err error) {
	text, _ := a[field].(string)
	b, err := hex.DecodeString(text)
	if copy(h[:], b) < len(h) || err != nil {
		return h, fmt.Errorf("the reply has %q for %s, want a hash", text, field)
	}
	return h, nil
}

// printInstalled prints the version that is running now.
func printInstalled(o connect.Options, a answer) error {
	if o.JSON {
		return connect.PrintJSON(o.Out, a)
	}
	_, err := quote.Fprintf(o.Out, "OK version=%v hash=%v index=%v\n", a["version"], a["hash"],
		a["index"])
	return err
}
