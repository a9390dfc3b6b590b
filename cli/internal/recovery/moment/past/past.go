// Package past lets the commands that read a machine (export, query and script eval) read an
// earlier moment. It replays the log in this process, and changes nothing in a cluster. No entry
// follows the moment, so no timer, expiry or conversion runs on.
//
// Read next: client.go, and package source for the flags.
package past

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Help is the paragraph on Flags in the description of a command.
const Help = "With --at or --before, it reads an earlier state, which it replays in its own\n" +
	"memory. That needs permission to read the log.\n\n"

// Flags are the flags that Parse reads.
func Flags() []cli.Flag { return source.FlagsTo("read", "now") }

// Request is what the flags ask for. IsZero reports whether that is the present.
type Request struct {
	source.Request
	options connect.Options
}

// Parse reads the flags, and refuses those of the command that would have no effect on the past.
// o has the other flags.
func Parse(c *cli.Context, env connect.Env, o connect.Options) (Request, error) {
	r, err := source.Parse(c, env, "", &o)
	if err != nil || r.IsZero() {
		return Request{options: o}, err
	}
	for _, name := range []string{"read", "max-stale", "at-least", "snapshot"} {
		if program.Said(c, name) {
			return Request{}, exit.Usagef("--%s does not apply with --at or --before, which name the "+
				"state to read", name)
		}
	}
	for _, f := range connect.Flags() {
		name := f.Names()[0]
		if c.IsSet("from") && name != "output" && name != "timeout" && program.Said(c, name) {
			return Request{}, exit.Usagef("--%s does not apply with --from; for a running cluster, "+
				"leave out --from, or give it a context", name)
		}
	}
	if cluster := r.Cluster(); cluster != nil {
		cluster.Timeout = o.Timeout
	}
	return Request{r, o}, nil
}

// On returns the request for one machine of a pattern. o is bound to that machine.
func (r Request) On(o connect.Options) Request {
	r.options, r.Source = o, source.OfCluster(o)
	return r
}

// Parallel returns how many machines of a pattern to read at the same time by default: usual in the
// present, and one in the past, because a replay holds a whole state in memory.
func (r Request) Parallel(usual int) int {
	if r.IsZero() {
		return usual
	}
	return 1
}

// Query calls run with options whose clients answer queries from the state that is asked for. It
// reports the errors of the replay, and returns those of run as they are.
func (r Request) Query(ctx context.Context, run func(connect.Options) error) error {
	o := r.options
	if r.IsZero() {
		return run(o)
	}
	replay, release, err := r.open(ctx)
	if err != nil {
		return o.Report(err, 0)
	}
	release()
	defer replay.Close() // nothing of it lasts
	user, err := r.user(ctx)
	if err != nil {
		return o.Report(err, 0)
	}
	o.Connect = func(client.Config) (connect.Client, error) { return local{replay, user}, nil }
	return run(o)
}

// Export calls read with the stream that a node would have sent of a collection at the moment; see
// reserved.ReadExport. It verifies the replay first.
func (r Request) Export(
	ctx context.Context, asked core.BackupRequest, read func(io.Reader) error,
) error {
	replay, release, err := r.open(ctx)
	if err != nil {
		return err
	}
	defer release()
	defer replay.Close() // nothing of it lasts
	state, err := replay.Inner().Snapshot()
	if err != nil {
		return err
	}
	defer state.Release()
	at := replay.At
	at.Time = replay.Time()
	if err := replay.Verify(nil); err != nil {
		return err
	}
	in, out := io.Pipe()
	ended := make(chan struct{})
	go func() { // ends at the latest when in is closed
		defer close(ended)
		w := bufio.NewWriter(out)
		err := state.(exporter).Export(w, at, asked)
		out.CloseWithError(cmp.Or(err, w.Flush()))
	}()
	err = read(in)
	_ = in.Close()
	<-ended
	return err
}

// exporter is the snapshot of a scripting.Machine.
type exporter interface {
	Export(w io.Writer, at core.SnapshotMeta, r core.BackupRequest) error
}

// open returns the state at the moment, whose machine is a scripting.Machine. release closes its
// source.
func (r Request) open(ctx context.Context) (replay *moment.Replay, release func(), err error) {
	err = source.Retry(func() (err error) {
		replay, release, err = r.openOnce(ctx)
		return err
	})
	return replay, release, err
}

func (r Request) openOnce(ctx context.Context) (_ *moment.Replay, release func(), _ error) {
	o := moment.Options{Meter: progress.New(r.options.Err), Warnings: r.options.Err}
	o.MayBeUnverified = r.MayBeUnverified
	log, err := r.Open(ctx, source.Machine{Name: r.options.OnMachine}, o)
	if err != nil {
		return nil, nil, r.withRights(err)
	}
	replay, err := moment.Open(ctx, log.Spans, r.Moment, o)
	if err != nil {
		defer log.Close()
		return nil, nil, r.withRights(log.WithArchive(err))
	}
	if m, ok := replay.Inner().(*scripting.Machine); !ok || !m.Ready() {
		defer log.Close()
		_ = replay.Close() // nothing of it lasts
		return nil, nil, exit.Usagef("%v: the machine had no script then; only the past of a Lua "+
			"machine can be read", r.Moment)
	}
	return replay, log.Close, nil
}

// withRights prefixes a refusal by access control with the rights that a replay needs.
func (r Request) withRights(err error) error {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok || f.Code != core.CodeForbidden {
		return err
	}
	return &core.Failure{Code: f.Code, Message: fmt.Sprintf("--at and --before read the log, which "+
		"needs cluster:log and cluster:status on machine %s; %s",
		cmp.Or(r.options.OnMachine, core.DefaultMachine), f.Message)}
}

// user returns ctx.user() of a query: the user that the cluster knows the caller as. Files have
// none.
func (r Request) user(ctx context.Context) (string, error) {
	cluster := r.Cluster()
	if cluster == nil || cluster.Credentials == nil && cluster.TLS == nil {
		return "", nil
	}
	var who access.Identity // Options.Identity would need a leader, which the log does not
	check := access.Request{Check: new(access.Operation(access.Describe))}
	_, err := cluster.OfCluster().Access(ctx, check, &who)
	if _, isAnswer := errors.AsType[*core.Failure](err); isAnswer && !core.IsDenied(err) {
		return "", nil // the nodes are of a version without users
	}
	return who.User, err
}
