package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/describe"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/dev/prompt"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// shell executes lines. Other goroutines than that of loop use only machine, printf and now.
type shell struct {
	Options
	cluster *devcluster.Cluster // nil: the cluster is live
	prompt  prompt.Prompt
	machine atomic.Pointer[core.Description]
	seen    files // as last handled
	polled  files // as of the last poll
	load    *load // nil: none is running

	user, claims string // the caller of calls; see the command as

	hasSent bool       // a command of the machine; see the command explain
	last    core.Index // the entry of the last one; zero: none is known

	responders map[string]devcluster.Responder // the services of the test file
	isManual   bool                            // the responders are turned off
}

// pollPeriod is the time between two looks at the files of the script.
const pollPeriod = 150 * time.Millisecond

// errQuit is returned by the command quit.
var errQuit = errors.New("quit")

// loop executes lines until the input ends. Without a terminal, it returns the first of their
// errors, and stops there if it may write to a live cluster, as batch does.
func (s *shell) loop(ctx context.Context) (first error) {
	for {
		line, err := s.readLine(ctx)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return first
		}
		if err != nil {
			return err
		}
		err = s.do(ctx, func(ctx context.Context) error { return s.execute(ctx, line) })
		if errors.Is(err, errQuit) {
			return first
		}
		if !s.prompt.IsTerminal() {
			first = cmp.Or(first, exit.Reported(err))
			if err != nil && s.IsLive && s.Write {
				return first
			}
		}
	}
}

// readLine waits for a line, and meanwhile handles changes of the script.
func (s *shell) readLine(ctx context.Context) (string, error) {
	text := s.machine.Load().Name
	if !s.Write {
		text += " (read-only)"
	} else if s.IsLive {
		text += " (live)"
	} else if s.user != "" {
		text += " (" + quote.Terminal(s.user) + ")"
	}
	var line string
	done := make(chan error, 1)
	go func() { // ends with the line, or with the process
		var err error
		line, err = s.prompt.ReadLine(text + "> ")
		done <- err
	}()
	for {
		select {
		case err := <-done:
			return line, err
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(pollPeriod):
			if s.wasSaved() {
				_ = s.do(ctx, s.saved) // do prints the error
			}
		}
	}
}

// do calls f until Ctrl-C, and prints its error.
func (s *shell) do(ctx context.Context, f func(context.Context) error) error {
	ctx, stop := s.prompt.Interruptible(ctx)
	defer stop()
	err := f(ctx)
	switch {
	case err == nil || errors.Is(err, errQuit) || exit.IsReported(err):
	case s.JSON:
		return s.Report(err, 0)
	case errors.Is(err, core.ErrUnknownOutcome):
		s.printf("error: no answer; the command may or may not be carried out")
	case exit.Of(err) == exit.Unavailable && ctx.Err() == nil && !s.IsLive:
		s.printf("error: no leader with a majority has answered in %v; see status", s.Timeout)
	default:
		s.printf("error: %v", err)
	}
	return err
}

// execute executes a line: a command of the prompt, or else a call of the machine.
func (s *shell) execute(ctx context.Context, line string) error {
	list, err := s.split(line)
	if len(list) == 0 {
		return err
	}
	if n := len(list); n > 1 && list[n-1] == "--help" {
		return s.help(ctx, list[n-2:n-1])
	}
	c, ok := s.commandFor(list[0])
	switch args := list[1:]; {
	case !ok:
		return s.call(ctx, s.Options.Options, list)
	case c.isLocal && s.IsLive:
		return exit.Usagef("%s is not possible on a live cluster", c.name)
	case len(args) < c.least || len(args) > c.most:
		return exit.Usagef("usage: %s", c.usage())
	default:
		return c.run(s, ctx, args)
	}
}

// split returns the words of a line. All that follows the command eval is one word, with its
// quotes, unless it is in quotes as a whole.
func (s *shell) split(line string) ([]string, error) {
	list, err := words.Split(line)
	first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	rest = strings.TrimSpace(rest)
	isQuoted := len(list) == 2 && (strings.HasPrefix(rest, "'") || strings.HasPrefix(rest, `"`))
	if c, _ := s.commandFor(first); c.name == "eval" && rest != "" && !isQuoted {
		return []string{first, rest}, nil
	}
	return list, err
}

// refresh fetches the description of the machine.
func (s *shell) refresh(ctx context.Context) error {
	d, err := describe.Fetch(ctx, s.Options.Options)
	if exit.Of(err) == exit.Unavailable && s.machine.Load() == nil { // it may have no leader
		o := s.Options.Options
		o.Level = core.Stale
		d, err = describe.Fetch(ctx, o)
	}
	if _, refused := errors.AsType[*core.Failure](err); refused && !s.IsLive &&
		s.Machine.Name != defaults.Machine { // it is not a core.Describer; "call" and "query" reach it
		d, err = core.Description{Name: s.Machine.Name}, nil
	}
	if err == nil {
		s.machine.Store(&d)
	}
	return err
}

// refreshTimeout bounds tryRefresh.
const refreshTimeout = time.Second

// tryRefresh returns the newest description that it can get soon. Others may have pushed a script.
func (s *shell) tryRefresh(ctx context.Context) core.Description {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	_ = s.refresh(ctx) // without a leader, the last one will do
	return *s.machine.Load()
}

// mayWrite returns an error if the prompt is read-only.
func (s *shell) mayWrite() error {
	if !s.Write {
		return exit.Usagef(`the prompt is read-only; "write on" allows changes`)
	}
	return nil
}

func (s *shell) setWrite(_ context.Context, args []string) error {
	if !slices.Contains([]string{"on", "off"}, args[0]) {
		return exit.Usagef("usage: write on|off")
	}
	if s.Write = args[0] == "on"; !s.Write {
		s.stopLoad()
	}
	return nil
}

func (s *shell) setTimeout(_ context.Context, args []string) error {
	d, err := parseDuration(args[0], maxSleep)
	if err != nil {
		return err
	}
	s.Timeout = max(d, time.Millisecond)
	s.printf("calls wait at most %v", s.Timeout)
	return nil
}

func (s *shell) printf(format string, args ...any) {
	fmt.Fprintln(s.Out, quote.Lines(fmt.Sprintf(format, args...)))
}
