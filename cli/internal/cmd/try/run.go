package try

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// RunOptions are the options of the command.
type RunOptions struct {
	program.Streams
	Script         string
	RestoreBetween bool // restore the machine from a snapshot after every line
	Language       uint32
}

// NewRun returns the command that runs a script locally, without a cluster: it reads calls and
// prints their results.
func NewRun(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "run a script locally, without a cluster", ArgsUsage: "SCRIPT",
		Description: "Reads calls from standard input, one per line, and prints the result, the\n" +
			"cost and the digest of the state. The clock starts at 0, and each line takes a\n" +
			"millisecond. The same input always gives the same output. The exit code is 1 if\n" +
			"the invariant fails or a line is invalid.\n\n" +
			"  put x 1                      a command or query, as in tidelock dev\n" +
			"  [\"put\",\"x\",\"1\"]              a command in JSON\n" +
			"  {\"query\":[\"get\",\"x\"]}        a query in JSON\n" +
			"  {\"time\":60000}               set the clock to one minute\n\n" +
			"  tidelock run bank.lua < calls.jsonl\n" +
			"  tidelock run bank.lua --restore-between < calls.jsonl",
		Flags: []cli.Flag{&cli.BoolFlag{
			Name: "restore-between", DisableDefaultText: true,
			Usage: "restore the machine from a snapshot after every line; the output must not differ",
		}, scriptfile.LanguageFlag()},
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 {
				return exit.Usagef("run: wrong number of arguments: got %d, want SCRIPT", c.NArg())
			}
			language, err := scriptfile.Language(c)
			if err != nil {
				return err
			}
			return runCalls(c.Context, RunOptions{s, c.Args().First(), c.Bool("restore-between"), language})
		},
	}
}

func runCalls(ctx context.Context, o RunOptions) error {
	src, err := scriptfile.Read(o.Err, o.Script)
	if err != nil {
		return err
	}
	l := &local{src: src, config: scripting.Config{Language: o.Language, Seed: scripting.Seed{1}}}
	machine, err := scripting.New(src, l.config)
	if err != nil {
		return exit.Mark(err, exit.ErrRefused)
	}
	l.use(machine)
	defer func() { l.machine.Close() }()
	out := bufio.NewWriter(o.Out)
	in := plain.Lines(o.Input(), words.MaxCallText)
	for in.Scan() && ctx.Err() == nil {
		l.number++
		if line := bytes.TrimSpace(in.Bytes()); len(line) == 0 || line[0] == '#' {
			continue
		}
		if err := l.line(out, in.Bytes()); err != nil {
			return err
		}
		if o.RestoreBetween {
			if err := l.restore(); err != nil {
				return fmt.Errorf("restore between: %w", err)
			}
		}
	}
	switch {
	case in.Err() != nil:
		return fmt.Errorf("read calls: %w", in.Err())
	case ctx.Err() != nil:
		return ctx.Err()
	case l.broken:
		return exit.Reported(errors.New("a line is invalid, or an invariant does not hold"))
	}
	return nil
}

// line runs one line and flushes its result, because the caller may wait for the result before it
// writes the next line.
func (l *local) line(out *bufio.Writer, line []byte) error {
	outcome, err := l.do(line)
	if err != nil {
		return err
	}
	if err := connect.PrintJSON(out, outcome); err != nil {
		return fmt.Errorf("print the result: %w", err)
	}
	return out.Flush()
}

// restore replaces the machine by one restored from its snapshot.
func (l *local) restore() error {
	snapshot, err := l.machine.Snapshot()
	if err != nil {
		return err
	}
	defer snapshot.Release()
	var body bytes.Buffer
	if _, err := snapshot.WriteTo(&body); err != nil {
		return err
	}
	fresh, err := scripting.New(l.src, l.config)
	if err != nil {
		return err
	}
	if err := fresh.Restore(&body); err != nil {
		return errors.Join(err, fresh.Close())
	}
	old := l.machine
	l.use(fresh)
	return old.Close()
}
