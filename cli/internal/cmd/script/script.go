// Package script implements the commands that show and change the script of a cluster: show, check,
// push, rollback, cancel, upgrade, suspects, stats, logs, eval.
//
// A push, an upgrade and a rollback are each an operation, which chooses the next script of a
// machine. A change takes one machine there, and a rollout does that for all that the user names.
// The rules of migrations are the machine's; see package deploy.
//
// Read next: change.go, and then rollout.go.
package script

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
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
	case scripting.Refused: // the rules of migrations, which judge the data, add a line of advice
		return !strings.Contains(failure.Message, "\n  ")
	}
	return true
}

// refusal is an error of a trial or of a push.
type refusal struct{ error }

func (r *refusal) Unwrap() error { return r.error }

// refuse returns the refusal of a check of the client.
func refuse(format string, args ...any) error {
	return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf(format, args...)}}
}

// ledgerLanguage is the first version of the language that has migrations.
const ledgerLanguage = 13

// needsLedger returns the error for a cluster that cannot run ledgerLanguage yet.
func needsLedger(limit string) error {
	return &core.Failure{Code: scripting.Refused, Message: "at the feature level of this cluster, " +
		limit + "\n  first run: tidelock cluster upgrade"}
}

// running returns the script that runs.
func (s session) running(ctx context.Context) (*deploy.Running, error) {
	running, err := query[deploy.Running](ctx, s, scripting.EncodeScript)
	if err != nil {
		return nil, err
	}
	return &running, nil
}

// runningOn is session.running for the machine of o.
func runningOn(ctx context.Context, o connect.Options) (running *deploy.Running, err error) {
	err = inSession(o, func(s session) (err error) {
		running, err = s.running(ctx)
		return err
	})
	return running, err
}

// sourceOf returns the source of the running script or of one in its history.
func (s session) sourceOf(ctx context.Context, k *keptScript) (scripting.Source, error) {
	kept, err := query[deploy.Running](ctx, s, func() ([]byte, error) {
		hash, _ := parseHash(k.Hash) // no script has an invalid one
		return scripting.EncodeKeptSource(hash)
	})
	return scripting.Source{Name: k.name + ".lua", Text: []byte(kept.Source)}, err
}

// encoder makes a request.
type encoder func() ([]byte, error)

// query runs a built-in query whose answer is a struct of package deploy.
func query[T any](ctx context.Context, s session, e encoder) (T, error) {
	return ask[T](ctx, s, core.RequestQuery, e)
}

// command is query for a command.
func command[T any](ctx context.Context, s session, e encoder) (T, error) {
	return ask[T](ctx, s, core.RequestCommand, e)
}

func ask[T any](ctx context.Context, s session, k core.RequestKind, e encoder) (answer T, _ error) {
	data, err := e()
	if err != nil {
		return answer, exit.Mark(err, exit.ErrUsage)
	}
	_, reply, err := s.Ask(ctx, k, data)
	if err != nil {
		return answer, err
	}
	if err := scripting.DecodeAnswer(reply.Value, &answer); err != nil {
		return answer, fmt.Errorf("decode the reply of %s: %w", reply.Endpoint, err)
	}
	return answer, nil
}

// hashOf returns the hash of a source as a machine reports it.
func hashOf(src scripting.Source) string { return fmt.Sprintf("%x", sha256.Sum256(src.Text)) }

func parseHash(text string) (h [sha256.Size]byte, _ error) {
	b, err := hex.DecodeString(text)
	if copy(h[:], b) < len(h) || err != nil {
		return h, fmt.Errorf("the reply has %q, want a hash", text)
	}
	return h, nil
}
