// Package exit maps errors to exit codes, and to a body in JSON for programs.
//
// It is the only package that knows all errors of the commands. Codes and bodies are stable and
// documented in docs/reference/cli.md.
package exit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// Code is an exit code of every command.
type Code int

// The exit codes. Scripts depend on the numbers.
const (
	OK          Code = 0
	Failed      Code = 1  // the machine refused the command, or any other error
	Unavailable Code = 2  // no answer in time; a command may or may not have been applied
	NotLeader   Code = 3  // the node given by --target does not lead
	Corrupt     Code = 4  // data is damaged, or a log contradicts itself
	Unhealthy   Code = 5  // the cluster answers, but has a problem
	Usage       Code = 64 // the command line, the environment or the data directory is invalid
	Refused     Code = 65 // the script cannot be run
	NoLock      Code = 75 // a lock was not free in time, or was lost
)

// The errors that other packages mark their errors with to choose a code.
var (
	ErrUsage     = errors.New("usage")
	ErrUnhealthy = errors.New("unhealthy")
	ErrRefused   = errors.New("script refused")
)

// marked is an error that Is another without showing its text.
type marked struct {
	error
	mark error
}

func (m *marked) Is(target error) bool { return target == m.mark }
func (m *marked) Unwrap() error        { return m.error }

// Mark returns err with errors.Is(err, mark) true and its text unchanged; nil stays nil.
func Mark(err, mark error) error {
	if err == nil {
		return nil
	}
	return &marked{err, mark}
}

// coded is an error with its exit code.
type coded struct {
	error
	code Code
}

func (c *coded) Unwrap() error { return c.error }

// WithCode returns err with this exit code, whatever it wraps.
func WithCode(err error, code Code) error { return &coded{err, code} }

// Restartable gives Failed to the error of a server that lacks a file, such as a certificate. The
// file may be issued or mounted late, and systemd does not restart a server after Usage.
func Restartable(err error) error {
	if Of(err) == Usage && errors.Is(err, fs.ErrNotExist) {
		return WithCode(err, Failed)
	}
	return err
}

// Usagef returns an ErrUsage with this text.
func Usagef(format string, args ...any) error {
	return Mark(fmt.Errorf(format, args...), ErrUsage)
}

// errReported marks errors that a command has printed.
var errReported = errors.New("reported")

// Reported marks an error as printed, so that program.Run only uses its exit code.
func Reported(err error) error { return Mark(err, errReported) }

// IsReported reports whether err was marked by Reported.
func IsReported(err error) bool { return errors.Is(err, errReported) }

// Body is an error in JSON: {"error":"not_leader","leader":"node2"}.
type Body = api.Body

// kind is an error with its name and code. classify returns the first of kinds that matches.
type kind struct {
	err  error
	name string
	code Code
}

// kinds are the errors that only commands have.
var kinds = []kind{
	{ErrUsage, "usage", Usage},
	{plugins.ErrUnknown, "usage", Usage},
	{plugins.ErrOption, "usage", Usage},
	{ErrRefused, "refused", Refused},
	{core.ErrCorrupt, "corrupt", Corrupt},
	{ErrUnhealthy, "unhealthy", Unhealthy},
}

// codes are the exit codes of the outcomes that all APIs share, by name; others are Failed.
var codes = map[string]Code{
	"timeout": Unavailable, "unavailable": Unavailable, "restored": Unavailable,
	"cancelled": Unavailable, "busy": Unavailable, "closed": Unavailable,
	"not_leader": NotLeader, "quarantined": Unhealthy,
}

// classify returns the kind of an error. For a failure of the machine, the name is its code.
func classify(err error) kind {
	var failure *core.Failure
	if errors.As(err, &failure) {
		return kind{name: failure.Code, code: Failed}
	}
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			return k
		}
	}
	name := api.OutcomeOf(err).Name
	return kind{name: name, code: cmp.Or(codes[name], Failed)}
}

// Of returns the code for an error; OK for nil.
func Of(err error) Code {
	if err == nil {
		return OK
	}
	if c, ok := errors.AsType[*coded](err); ok {
		return c.code
	}
	return classify(err).code
}

// BodyOf returns the body for an error.
func BodyOf(err error) Body { return api.BodyAs(classify(err).name, err) }

// Node returns the name of a node in JSON.
func Node(id core.NodeID) string { return api.NodeName(id) }
