//go:build unix

package lock

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// keeperName is the first argument of the keeper, which ps shows.
const keeperName = "lock-keeper"

// order is the first message of the front to the keeper, in gob. Then follows a byte for each
// signal: its number, plus groupBit if the whole process group has got it.
type order struct {
	// Line is the command line from the word lock on, after the name of the program. As arguments,
	// it would make pkill -f match both processes.
	Line []string
	// Variables are those that begin with RAFT_. In the environment, they would make program.Main
	// repeat its warnings.
	Variables        []string
	Files            program.Files // they depend on Variables
	IgnoresInterrupt bool
}

// outcome is the only message of the keeper, in gob. It says that no process is left to kill.
type outcome struct {
	Code          exit.Code
	IsInterrupted bool // SIGINT has ended the command, or the wait for the lock
}

func outcomeOf(status syscall.WaitStatus) outcome {
	if status.Signaled() {
		return outcome{signalCode(status.Signal()), status.Signal() == syscall.SIGINT}
	}
	return outcome{Code: exit.Code(status.ExitStatus())}
}

const groupBit = 0x80

// groupSignal is a signal that the process group of the front has got.
type groupSignal struct{ number syscall.Signal }

func (s groupSignal) Signal()        {}
func (s groupSignal) String() string { return s.number.String() }

func encodeSignal(s syscall.Signal, isOfGroup bool) byte {
	if isOfGroup {
		return byte(s) | groupBit
	}
	return byte(s)
}

// keeper is the process that holds the lock and is the parent of the command.
type keeper struct {
	log     io.Writer
	signals chan os.Signal
	tree    atomic.Pointer[tree] // nil: the command has not started
}

// runKeeper carries out the order that it reads from the socket with a number.
func runKeeper(ctx context.Context, env connect.Env, number string) error {
	fd, err := strconv.Atoi(number)
	if err != nil {
		return exit.Usagef("%s is for internal use, got %q", program.LockKeeper, number)
	}
	syscall.CloseOnExec(fd)
	socket := os.NewFile(uintptr(fd), "front")
	defer socket.Close()
	in, o := bufio.NewReader(socket), order{}
	if err := gob.NewDecoder(in).Decode(&o); err != nil {
		return fmt.Errorf("read the order for %s: %w", keeperName, err)
	}
	err = os.Unsetenv(program.LockKeeper)
	for _, variable := range o.Variables {
		name, value, _ := strings.Cut(variable, "=")
		err = errors.Join(err, os.Setenv(name, value))
	}
	if err != nil {
		return err
	}
	env.Files, env.IgnoresInterrupt = o.Files, o.IgnoresInterrupt
	k := &keeper{log: env.Err, signals: make(chan os.Signal, maxSignals)}
	signal.Notify(k.signals, slices.DeleteFunc(passedOn(env.Streams), isResize)...)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // standard error may be a closed pipe
	go k.listen(in)                                         // ends with the process

	h := host{pid: os.Getppid(), signals: k.signals, start: k.start}
	root := &cli.Command{Subcommands: []*cli.Command{newCommand(h.action(env))}}
	// Signals end the wait through k.signals; the front passes on one that came before Notify.
	result := outcome{Code: program.Run(context.WithoutCancel(ctx), env.Streams, root, o.Line)}
	t := k.tree.Load()
	if t != nil {
		t.ended.print(env.Err)
	}
	if result.Code == signalCode(syscall.SIGINT) {
		result.IsInterrupted = t == nil || t.outcome.IsInterrupted
	}
	_ = gob.NewEncoder(socket).Encode(result) // the front may have been killed
	return nil
}

func isResize(s os.Signal) bool { return s == syscall.SIGWINCH }

// listen passes on the signals of the front, and os.Kill when the front has ended.
func (k *keeper) listen(front io.ByteReader) {
	for {
		b, err := front.ReadByte()
		switch s := syscall.Signal(b &^ groupBit); {
		case err != nil:
			k.signals <- os.Kill
			return
		case k.tree.Load() == nil && isResize(s):
		case k.tree.Load() != nil && b&groupBit != 0:
			k.signals <- groupSignal{s}
		default:
			k.signals <- s
		}
	}
}

// start starts the command in the process group of the front, and then leaves its session. In
// another group of the same session, the keeper would keep that group from being orphaned, and
// Ctrl-Z would stop it even if there is no shell to continue it.
//
// Until it has left, the keeper gets the signals of the group too, and passes them on. It cannot
// tell whether one came before the command existed, so it rather repeats a signal than loses it.
func (k *keeper) start(command *exec.Cmd, latest time.Time) (job, error) {
	for _, s := range []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU} {
		if !isIgnored(s) {
			signal.Notify(k.signals, s) // so that they stop only the command
		}
	}
	if time.Now().After(latest) {
		return nil, errStale
	}
	mark := program.LockMark + rand.Text() + "=1"
	command.Env, command.SysProcAttr = append(command.Env, mark), commandAttributes()
	t := newTree(adopt(mark), k.log)
	k.tree.Store(t)
	if err := t.start(command); err != nil {
		return nil, startError(err)
	}
	_, _ = unix.Setsid() // it fails only for the leader of a group
	return t, nil
}
