package server

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// ErrConfig matches every *ConfigError.
var ErrConfig = errors.New("server: invalid configuration")

// Field is the name of a field of Config.
type Field string

// ConfigError is the error of a Config that is invalid, or that does not match the data directory.
// Its message may name several fields; see Text.
type ConfigError struct {
	Field Field // the field to change

	format string
	args   []any // of the message; those of type Field are names of fields
}

// invalid returns the error of a field. Its message begins with the name of the field.
func invalid(f Field, format string, args ...any) error {
	return &ConfigError{f, "%s" + format, append([]any{f}, args...)}
}

// mismatch returns the error of a field that does not match the data directory or other nodes.
func mismatch(f Field, format string, args ...any) error { return &ConfigError{f, format, args} }

// Error returns the message with names such as Config.ID.
func (e *ConfigError) Error() string { return "server: " + e.Text(inGo) }

// Text returns the message with other names for the fields, such as those of flags.
func (e *ConfigError) Text(name func(Field) string) string { return e.with(name).Error() }

// Unwrap returns the error that the message ends with, if there is one.
func (e *ConfigError) Unwrap() error { return errors.Unwrap(e.with(inGo)) }

// Is reports whether target is ErrConfig.
func (e *ConfigError) Is(target error) bool { return target == ErrConfig }

func inGo(f Field) string { return "Config." + string(f) }

func (e *ConfigError) with(name func(Field) string) error {
	args := make([]any, len(e.args))
	for i, arg := range e.args {
		if f, ok := arg.(Field); ok {
			arg = name(f)
		}
		args[i] = arg
	}
	return fmt.Errorf(e.format, args...)
}

// asConfigError converts the errors by which the parts of a node blame a field. It returns others
// unchanged.
func asConfigError(err error) error {
	switch e := err.(type) {
	case *records.OwnerError:
		return mismatch(Field(e.Field), "%s", e.Text)
	case *discovery.DirError:
		return mismatch("Dir", "%s", e.Text)
	case *peers.JoinError:
		return invalid(Field(e.Field), ": %s", e.Text)
	}
	return err
}

// advise adds to an error about damaged data what to do next. Other nodes have the data, too, if
// this one has accepted messages from any.
func advise(err error, dir string) error {
	var at *core.CorruptError
	if !errors.As(err, &at) {
		return err
	}
	next := "if other nodes have the data: tidelock rejoin " + quote.Path(dir)
	if _, lost := nodedir.ReadIdentity(vfs.OS(), dir); lost != nil {
		next = fmt.Sprintf("if other nodes have the data, move %s away and start the node as before; "+
			"without --discover, start it with --join, or it may begin a cluster of its own. Keep the "+
			"directory: it may have the only replica of a machine", dir)
	} else if runs, lost := nodedir.ReadRuns(vfs.OS(), dir); lost == nil && len(runs.Heard) == 0 {
		next = "start over from a backup: tidelock restore. This says whether a part is intact, and " +
			"how to save it as one: tidelock log replay " + quote.Path(dir) + " --to-end"
		if filepath.Ext(at.Path) == ".wal" && at.Offset > 0 {
			next = "start over from a backup: tidelock restore. To save what is intact as one: " +
				"tidelock log replay " + quote.Path(dir) + " --salvage --save FILE"
		}
	} else if at.Path == filepath.Join(dir, nodedir.RunsName) && lost != nil {
		next = "if this is the only node of its cluster, move that file away; " + next
	}
	return fmt.Errorf("%w. Restore the missing files, or, %s", err, next)
}
