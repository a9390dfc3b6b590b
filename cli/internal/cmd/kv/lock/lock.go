package lock

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Options are the options of lock.
type Options struct {
	connect.Options
	Name    string
	Command []string
	TTL     time.Duration
	Wait    time.Duration // how long to wait for the lock; negative: no limit
}

// The exit codes of a command that cannot be started, as in a shell.
const (
	cannotRun exit.Code = 126
	notFound  exit.Code = 127
)

const (
	commandName  = "lock"
	nameVariable = "RAFT_LOCK_NAME"
)

// maxSignals bounds the signals that wait to be passed on.
const maxSignals = 32

// New returns the command.
func New(env connect.Env) *cli.Command { return newCommand(action(env)) }

func newCommand(action cli.ActionFunc) *cli.Command {
	return args.DataArguments(&cli.Command{
		Name: commandName, Usage: "run a command while holding a lock",
		ArgsUsage: "NAME -- COMMAND [ARGS…]",
		Description: "Waits for the lock, renews it while the command runs or is suspended, and\n" +
			"releases it. The command gets the terminal and signals as it would without a lock,\n" +
			"and a client command within it uses the same cluster, user and machine, unless variables\n" +
			"such as RAFT_ENDPOINTS name another cluster. RAFT_LOCK_TOKEN holds the fencing\n" +
			"token, which increases with each new holder. If the lock cannot be renewed, the\n" +
			"command and its descendants get SIGTERM and then SIGKILL before the lock expires. So\n" +
			"do descendants that outlive the command. The exit code is that of the command, or 75\n" +
			"if the lock was not free in time or was lost. Errors, and the processes that were\n" +
			"ended, go to standard error.\n\n" +
			"  tidelock lock migration -- ./migrate.sh\n" +
			"  tidelock lock nightly --wait 0s -- ./report.sh   # unless it runs elsewhere",
		Flags: append(connect.MachineFlags(), &cli.DurationFlag{
			Name: "ttl", Value: 15 * time.Second,
			Usage: "`TIME` after which a lock that is not renewed expires",
		}, &cli.DurationFlag{
			Name: "wait", DefaultText: "no limit",
			Usage: "maximum `TIME` to wait for the lock",
		}),
		Action: action,
	})
}

// host has what the operating system provides to the holder of a lock.
type host struct {
	pid     int              // the process that the user has started
	signals <-chan os.Signal // end the wait for the lock, and then go to the command
	// start starts a command. It returns errStale if it could not do so by the latest time.
	start func(command *exec.Cmd, latest time.Time) (job, error)
}

// action returns the action that holds the lock in this process.
func (h host) action(env connect.Env) cli.ActionFunc {
	return connect.Action(env, 2, connect.Any, func(c *cli.Context, common connect.Options) error {
		ttl, err := keyvalue.TTL(c, time.Second)
		o := Options{common, c.Args().First(), c.Args().Tail(), ttl, c.Duration("wait")}
		switch {
		case err != nil:
			return err
		case o.Name == "":
			return exit.Usagef("lock: the name is empty")
		case o.Wait < 0:
			return exit.Usagef("--wait must not be negative, got %v", o.Wait)
		case !c.IsSet("wait"):
			o.Wait = -1
		}
		environment, err := o.Environment(c)
		if err != nil {
			return err
		}
		return h.run(c.Context, o, environment)
	})
}

func (h host) run(ctx context.Context, o Options, environment []string) error {
	if _, err := exec.LookPath(o.Command[0]); err != nil { // before waiting for the lock
		return startError(err)
	}
	return h.hold(ctx, o, environment)
}

// hold runs the command under the lock.
func (h host) hold(ctx context.Context, o Options, environment []string) error {
	s, err := o.Open()
	if err != nil {
		return err
	}
	defer s.Close()
	l := &lease{Options: o, session: keyvalue.Session{Session: s}, owner: newOwner(h.pid)}
	var j job
	for err = errStale; err == errStale; {
		if err = h.await(ctx, l); err == nil {
			j, err = h.start(l.command(environment), l.sent.Add(l.TTL/5*stopAt))
		} else if l.token == "" {
			return err
		}
	}
	code := exit.OK
	if err == nil {
		code, err = l.supervise(j, h.signals)
	}
	return cmp.Or(err, l.release(context.WithoutCancel(ctx)), codeError(code))
}

// await takes the lock, unless a signal comes first.
func (h host) await(ctx context.Context, l *lease) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	acquired := make(chan error)
	go func() { acquired <- l.acquire(ctx) }() // ended by cancel
	select {
	case err := <-acquired:
		return err
	case s := <-h.signals:
		cancel()
		<-acquired
		number, _ := s.(syscall.Signal)
		return codeError(signalCode(number))
	}
}

// signalCode returns the exit code by which a shell reports a signal.
func signalCode(s syscall.Signal) exit.Code { return 128 + exit.Code(s) }

// codeError returns an error that sets the exit code and prints nothing, or nil for exit.OK.
func codeError(code exit.Code) error {
	if code == exit.OK {
		return nil
	}
	return exit.Reported(exit.WithCode(fmt.Errorf("exit code %d", code), code))
}

// newOwner returns a name that no other process has, and by which a person finds this one.
func newOwner(pid int) string {
	host, _ := os.Hostname() // the random part alone is unique
	return fmt.Sprintf("%s:%d:%s", host, pid, rand.Text()[:12])
}

// command returns the command to run.
func (l *lease) command(environment []string) *exec.Cmd {
	c := exec.Command(l.Command[0], l.Command[1:]...)
	c.Stdin, c.Stdout, c.Stderr = l.In, l.Out, l.Err
	c.Env = append(slices.Clip(environment), nameVariable+"="+l.Name, "RAFT_LOCK_TOKEN="+l.token)
	return c
}

func startError(err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exit.WithCode(err, notFound)
	}
	return exit.WithCode(err, cannotRun)
}

// job is a running command with the processes that it has started.
type job interface {
	// wait returns the exit code of the command. The other processes are ended before it returns.
	wait() exit.Code
	// signal passes a signal on.
	signal(os.Signal)
	// stop asks the processes to end.
	stop()
	// kill ends them.
	kill()
}

// supervise renews the lock until the job has ended. The error says why it had to be stopped.
func (l *lease) supervise(j job, signals <-chan os.Signal) (code exit.Code, lost error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended, renewals := make(chan exit.Code), make(chan renewal)
	go func() { ended <- j.wait() }() // ends with the job
	go l.keep(ctx, l.sent, renewals)  // ended by cancel
	timer := time.NewTimer(l.until(stopAt))
	defer timer.Stop()
	for why := errNoAnswer; ; {
		select {
		case code = <-ended:
			if lost == nil && l.until(killAt) <= 0 { // this process was suspended
				lost = l.lost(errLate)
			}
			return code, lost
		case s := <-signals:
			j.signal(s)
		case r := <-renewals:
			switch {
			case isGone(r.err):
				j.kill()
				lost = l.lost(r.err)
			case r.err != nil:
				why = r.err
			case lost == nil && l.until(stopAt) > 0:
				l.sent, why = r.sent, errNoAnswer
				timer.Reset(l.until(stopAt))
			}
		case <-timer.C:
			if lost == nil && l.until(killAt) <= 0 { // this process was suspended
				lost = l.lost(errLate)
			}
			if lost != nil {
				j.kill()
				continue
			}
			j.stop()
			lost = l.lost(fmt.Errorf("it could not be renewed, so the command was stopped: %w", why))
			timer.Reset(l.until(killAt))
		}
	}
}

var (
	errNoAnswer = errors.New("no answer in time")
	errStale    = errors.New("this process was suspended after it took the lock")
	errLate     = errors.New("this process was suspended for too long; the command was killed, " +
		"unless it had already ended")
)

// lost returns the error for a lock that was not held for all of the command.
func (l *lease) lost(why error) error {
	return exit.WithCode(fmt.Errorf("the lock %s is lost: %w", l.Name, why), exit.NoLock)
}

// warnf prints a line on standard error.
func (l *lease) warnf(format string, args ...any) { quote.Fprintf(l.Err, format+"\n", args...) }
