package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

const (
	// DefaultParallel is the usual number of machines that are worked on at the same time.
	DefaultParallel = 16
	// ParallelReads is the same for queries, which are short.
	ParallelReads = 32
	maxParallel   = 256

	redrawEvery = 200 * time.Millisecond // of the progress, while no machine ends
)

// State says where a machine stands. The names are stable, and are in docs/reference/cli.md.
type State string

// The states, in the order of the summary.
const (
	OK        State = "ok"        // a read or a plan has succeeded
	Changed   State = "changed"   // the command has made its change
	Unchanged State = "unchanged" // the machine needed no change
	Unhealthy State = "unhealthy" // the change is made, and a check after it has failed
	Failed    State = "failed"
	Unknown   State = "unknown" // the change may or may not be made
	Pending   State = "pending" // the command has stopped before this machine
	Dropped   State = "dropped" // the machine was dropped meanwhile, which is no failure
)

var states = []State{OK, Changed, Unchanged, Unhealthy, Failed, Unknown, Pending, Dropped}

// Machine is a machine of a Fleet. During Run, only its own work may use it.
type Machine struct {
	Name  string
	Group *directory.Group // as of the listing that has found the machine

	State  State
	Result any    // for the output in JSON; nil: none
	Text   string // for the output as text; it may have several lines
	Err    error

	isValue  bool     // Text is the output of a read, and stands in place of the State
	isRows   bool     // an empty Text prints no line
	warnings []string // the distinct lines that its work has written to Options.Err
	warned   int      // how many of them are printed
	isFinal  bool     // its line may be printed
}

// SetRows records the result of a read that lists things. Without text, the machine has no line in
// the output as text.
func (m *Machine) SetRows(result any, text string) {
	m.State, m.Result, m.Text, m.isValue, m.isRows = OK, result, text, true, true
}

// Work is the work for one machine. o is bound to the machine; lines on o.Err become its warnings,
// and o.Out discards. The work sets the State, Result and Text. After an error, Run sets the State
// unless that is Unhealthy.
type Work func(ctx context.Context, m *Machine, o connect.Options) error

// Step is one pass over machines.
type Step struct {
	What     string // for the progress, such as "pushing"
	Parallel int    // the most machines at the same time
	Stops    bool   // no machine is begun after a failure
	IsOnly   bool   // no other step follows, so lines are printed as they become known
}

// Run does the work for the machines in their order, and reports whether all have succeeded. When
// ctx ends it begins no more, and waits for those in progress.
func (f *Fleet) Run(ctx context.Context, s Step, machines []*Machine, work Work) (ok bool) {
	f.hasRun = true
	defer f.printWarnings(machines)
	defer f.meter.Clear()
	redraw := time.NewTicker(redrawEvery)
	defer redraw.Stop()
	f.meter.Step(s.What, int64(len(machines)), progress.Machines)
	ended := make(chan *Machine)
	begun, done, hasFailed := 0, 0, false
	for {
		for begun < min(done+s.Parallel, len(machines)) && ctx.Err() == nil && !(hasFailed && s.Stops) {
			go func(m *Machine) { // ends with its work, which Run waits for
				f.runOne(ctx, m, work)
				ended <- m
			}(machines[begun])
			begun++
		}
		if done == begun {
			return !hasFailed && ctx.Err() == nil
		}
		f.meter.Set(int64(done))
		select {
		case m := <-ended:
			done, hasFailed, m.isFinal = done+1, hasFailed || m.Err != nil, s.IsOnly
			f.printFinal()
		case <-redraw.C:
		}
	}
}

// runOne does the work for a machine, and records its outcome.
func (f *Fleet) runOne(ctx context.Context, m *Machine, work Work) {
	var warnings strings.Builder
	o := f.Options.OfMachine(m.Name)
	o.Out, o.Err = io.Discard, progress.Hidden{Writer: &warnings}
	err := work(ctx, m, o)
	for line := range strings.Lines(warnings.String()) {
		if line = strings.TrimSuffix(line, "\n"); !slices.Contains(m.warnings, line) {
			m.warnings = append(m.warnings, line)
		}
	}
	switch {
	case err == nil:
	case f.isDropped(ctx, m, err):
		m.State, m.Result, m.Text = Dropped, nil, ""
	case m.State == Unhealthy:
		m.Err = err
	case errors.Is(err, core.ErrUnknownOutcome):
		m.State, m.Result, m.Text, m.Err = Unknown, nil, "", err
	case ctx.Err() != nil && errors.Is(err, ctx.Err()): // the state is as the work has left it
	default:
		m.State, m.Err = Failed, err
	}
}

// Read runs a command that only reads on all machines that match o.Pattern, and prints its output
// after the name of each. A failure does not stop the others. Read reports all errors.
func Read(
	ctx context.Context, o connect.Options, parallel int, run func(connect.Options) error,
) error {
	return With(ctx, o, false, func(f *Fleet) error {
		f.Run(ctx, Step{What: "reading", Parallel: parallel, IsOnly: true}, f.Machines,
			func(_ context.Context, m *Machine, o connect.Options) error {
				var out strings.Builder
				o.Out = &out
				if err := run(o); err != nil {
					return err
				}
				m.State, m.isValue = OK, true
				if o.JSON {
					m.Result = json.RawMessage(out.String())
				} else {
					m.Text = strings.TrimSuffix(out.String(), "\n")
				}
				return nil
			})
		return nil
	})
}

// Help is the paragraph on patterns in the description of a command that calls Read.
const Help = "With a pattern, such as --on-machine 'tenant-*', it prints the result of each\n" +
	"machine that matches after the name of that machine.\n\n"

// ParallelFlag is the flag that Parallel reads.
func ParallelFlag() cli.Flag {
	return &cli.IntFlag{
		Name:  "parallel",
		Usage: "with a pattern, the `NUMBER` of machines to work on at the same time",
	}
}

// Parallel returns the value of ParallelFlag, or else usual. The error is exit.ErrUsage.
func Parallel(c *cli.Context, o connect.Options, usual int) (int, error) {
	if err := NeedsPattern(c, o, "parallel"); err != nil || !c.IsSet("parallel") {
		return usual, err
	}
	n := c.Int("parallel")
	if n < 1 || n > maxParallel {
		return 0, exit.Usagef("--parallel must be from 1 to %d, got %d", maxParallel, n)
	}
	return n, nil
}

// NeedsPattern returns an exit.ErrUsage if one of the flags is given without a pattern.
func NeedsPattern(c *cli.Context, o connect.Options, flags ...string) error {
	for _, flag := range flags {
		if o.Pattern == "" && program.Said(c, flag) {
			return exit.Usagef("--%s needs a pattern, such as --on-machine 'tenant-*'", flag)
		}
	}
	return nil
}
