package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// planLine is the result for a machine. Its JSON form is stable.
type planLine struct {
	Machine string      `json:"machine"`
	State   fleet.State `json:"state"`
	*plannedState
	*exit.Body
}

// plannedState describes the state that a restore would give a machine.
type plannedState struct {
	Index  core.Index `json:"index"`
	TimeNS int64      `json:"time_ns"` // of the backup, or of the last entry that was replayed
	AgeMS  int64      `json:"age_ms"`
	Digest string     `json:"digest"`
}

func lineOf(name string, meta backup.Meta, digest uint64) planLine {
	return planLine{Machine: name, State: fleet.OK, plannedState: &plannedState{
		Index: meta.Snapshot.Index, TimeNS: meta.Taken, Digest: strconv.FormatUint(digest, 10),
		AgeMS: max(time.Since(time.Unix(0, meta.Taken)).Milliseconds(), 0),
	}}
}

// planReport prints the results of restore --plan, and chooses the exit code.
type planReport struct {
	connect.Options
	maxAge    time.Duration // zero: any
	machines  int
	failed    []string
	worst     error // of the first damaged machine, or else of the first that has failed
	outErr    error
	hasWaited bool
}

// add prints the line of a machine, or its error.
func (r *planReport) add(l planLine, failure error) {
	r.machines++
	if failure == nil {
		failure = checkAge(l.plannedState, r.maxAge)
	}
	if failure != nil {
		failure = classify(failure)
		l.State, l.Body = fleet.Failed, new(exit.BodyOf(failure))
		r.failed, r.worst = append(r.failed, l.Machine), worse(r.worst, failure)
	}
	var err error
	switch {
	case r.JSON:
		err = connect.PrintJSON(r.Out, l)
	case failure != nil:
		_, err = quote.Fprintf(r.Out, "machine %s: FAILED: %v\n", l.Machine, failure)
	default:
		_, err = quote.Fprintf(r.Out, "machine %s: index=%d age=%v digest=%s\n", l.Machine, l.Index,
			time.Duration(l.AgeMS/1000)*time.Second, l.Digest)
	}
	r.outErr = cmp.Or(r.outErr, err)
}

// noteWait says once why the test pauses.
func (r *planReport) noteWait(machine string) {
	if !r.hasWaited {
		r.hasWaited = true
		quote.Fprintf(r.Err, "machine %s is new; waiting up to %v for its first backup\n", machine,
			resolve.FirstBackupTime)
	}
}

// finish prints the last line. err is what has ended the test, if anything.
func (r *planReport) finish(err error) error {
	switch {
	case err != nil:
		err = classify(err)
	case r.worst != nil:
		err = fmt.Errorf("%d of %d machines have failed the test (%s): %w", len(r.failed), r.machines,
			datadir.Some(r.failed), r.worst)
	case r.JSON:
		return cmp.Or(r.outErr, connect.PrintJSON(r.Out, map[string]any{
			"ok": true, "machines": r.machines,
		}))
	default:
		_, err = fmt.Fprintf(r.Out, "OK machines=%d\n", r.machines)
		return cmp.Or(r.outErr, err)
	}
	code := exit.Of(worse(r.worst, err))
	if r.JSON && code != exit.Usage {
		err = r.Report(err, 0)
	}
	return exit.WithCode(err, code)
}

// worse returns the first of two errors, unless it is nil or only the second is damage.
func worse(first, second error) error {
	if first == nil || exit.Of(first) != exit.Corrupt && exit.Of(second) == exit.Corrupt {
		return second
	}
	return first
}

// errUnloadable marks the error of a plugin for a state whose checksums are correct.
var errUnloadable = errors.New("the state has correct checksums, but this binary cannot load it " +
	"(try the binary that wrote it)")

func unloadable(err error) error {
	if errors.Is(err, core.ErrCorrupt) || errors.Is(err, machineplugin.ErrNoPlugin) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnloadable, err)
}

// classify marks an error as that of the store or of the backup, unless it is that of this host or
// this command. A backup that lacks something is damaged.
func classify(err error) error {
	err = backupurl.ExitError(err)
	errno, isSystem := errors.AsType[syscall.Errno](err)
	isOfBinary := errors.Is(err, errUnloadable) || errors.Is(err, machineplugin.ErrNoPlugin) ||
		errors.Is(err, core.ErrLacksCommand) || errors.Is(err, scripting.ErrLibrary) ||
		errors.Is(err, scripting.ErrLanguage)
	isOfHost := isOfBinary || errors.Is(err, moment.ErrMemory) ||
		errors.Is(err, context.Canceled) || errno == syscall.ENOSPC || isInTemporaryFile(err)
	isOfStore := errors.Is(err, archive.ErrNoAnswer) || errors.Is(err, fs.ErrPermission) ||
		isSystem && errno != syscall.ENOENT
	switch {
	case isOfHost || errors.Is(err, exit.ErrUsage):
		return err
	case isOfStore: // without what it wraps, which may claim damage
		return exit.Mark(errors.New(err.Error()), client.ErrUnavailable)
	case exit.Of(err) == exit.Failed:
		return exit.Mark(err, core.ErrCorrupt)
	}
	return err
}

// isInTemporaryFile reports whether an error is about a file of files.NewScratch.
func isInTemporaryFile(err error) bool {
	failure, ok := errors.AsType[*fs.PathError](err)
	return ok && filepath.Dir(failure.Path) == filepath.Clean(os.TempDir()) &&
		strings.HasPrefix(filepath.Base(failure.Path), "tidelock-")
}

func isURL(location string) bool { return strings.Contains(location, "://") }

// checkMounted returns archive.ErrNoAnswer if a URL names a directory that does not exist. Its
// listing would be empty, as if all backups were lost.
func checkMounted(location string) error {
	schedule, _, _ := backupurl.Parse(location, os.Getenv) // the resolver reports its error
	if dir, ok := schedule.Bucket.(archive.Dir); ok {
		if _, err := os.Stat(string(dir)); err != nil {
			return fmt.Errorf("%w: %w", archive.ErrNoAnswer, err)
		}
	}
	return nil
}
