package lock

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// Hold is the command lock with a function in place of Options.Command, for tests in virtual time.
// The function is like a process that ignores SIGTERM: its context ends when that would be killed.
func Hold(ctx context.Context, o Options, work func(ctx context.Context, token string)) error {
	o.Command = []string{os.Args[0]} // it is not started
	return host{start: func(command *exec.Cmd, latest time.Time) (job, error) {
		if time.Now().After(latest) {
			return nil, errStale
		}
		_, token, _ := strings.Cut(command.Env[len(command.Env)-1], "=")
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		return function{func() { work(ctx, token) }, cancel}, nil
	}}.hold(ctx, o, nil)
}

// function is the job of Hold.
type function struct{ run, cancel func() }

func (f function) wait() exit.Code {
	defer f.cancel()
	f.run()
	return exit.OK
}

func (function) signal(os.Signal) {}
func (function) stop()            {}
func (f function) kill()          { f.cancel() }
