// Package resolve takes a source of backups to the states of its machines. A source is a file of
// cluster snapshot save, with one machine or all, the URL of scheduled backups, or a log that
// reaches back to a moment. The package only reads; backupurl.Locate chooses the history.
//
// Read next: file.go, scheduled.go, moment.go, named.go, one.go for one machine, and awaited.go.
package resolve

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Options are the options of Open. The zero value suits Lua machines.
type Options struct {
	// Replay has the plugin that replays the default machine. Open sets its Meter and Warnings.
	Replay moment.Options
	// OnlyNamed says that the caller restores the named machines into a running cluster. Open then
	// refuses a source of one machine, and Cluster.Default cannot be opened.
	OnlyNamed bool
	// Into is the history of that cluster. Among the histories at a URL, Open takes the one that it
	// continues; zero: the newest descendant.
	Into core.History
	// Directory has the machines of that cluster. It must be set with OnlyNamed; see awaited.go.
	Directory *directory.Directory
}

// Cluster is a backup of all machines.
type Cluster struct {
	// Default is the machine that a new cluster begins with. It has another name than
	// core.DefaultMachine if the source is the file or the folder of a named machine.
	Default Machine
	// Machines are the others, including those that the source lacks.
	Machines []Machine
	// Doubt says why Machines may omit some that were created late; nil: the list is complete.
	Doubt error
	// Words are the arguments by which machine restore --all reads the same states, quoted for a
	// shell; empty: the source is the file of one machine.
	Words string
	// URL names a scheduled backup of the history of Default; empty: the source is no URL.
	URL string
	// Plugin has replayed Default, whose backup may be of a format that cannot name it; empty:
	// Default is no replay.
	Plugin string

	close func()
}

// Machine is a machine of a Cluster.
type Machine struct {
	// Index is zero for a named machine that is not in a file. History is zero if Lack is set.
	backupset.Machine
	// Lack says why the source does not have the machine. If it is nil, Open may still fail.
	Lack error
	// Path is a local file with exactly the backup, unverified; empty: there is none.
	Path string
	// Group describes a named machine that is not in a file.
	Group *directory.Group
	// IsLate says that the state of the default machine may be too old to list this one.
	IsLate bool

	open   func(context.Context) (*Backup, error)
	goesOn func(context.Context, core.Index) (bool, error)
}

// Backup reads a state in the format of persist/backup, which has checksums.
type Backup struct {
	io.Reader
	io.Closer
	Meta     backup.Meta
	Bytes    int64         // zero: unknown
	Replayed *moment.Saved // nil: the state is that of a file

	beside backupset.Machine // the default machine, if One has read a file of all machines
}

// Open lists the machines of a source. path is the argument that names it, and r is the result of
// source.Parse for that. Notes and progress go to s.Err. Errors: exit.ErrUsage, core.ErrCorrupt,
// and those of the source.
func Open(
	ctx context.Context, s program.Streams, path string, r source.Request, o Options,
) (*Cluster, error) {
	op := opener{s, o}
	if !o.OnlyNamed {
		return op.open(ctx, path, r)
	}
	located := r
	if !r.NamesMoment() {
		located = r.WithPath(urlOf(path))
	}
	isImplied := located.IsURL() && !r.NamesMoment()
	switch g := op.chosen(); {
	case g != nil && isImplied:
		return op.openAwaited(ctx, located)
	case g != nil && r.IsRelative:
		return nil, errRecorded(r, "--all", g)
	}
	if err := op.checkNoted(r, "--all"); err != nil {
		return nil, err
	}
	c, err := op.open(ctx, path, r)
	if err != nil {
		return nil, err
	}
	if err := op.checkMoment(ctx, c, located, isImplied && fileOf(located) == ""); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// open is Open without regard to the moment of a restored cluster.
func (o opener) open(ctx context.Context, path string, r source.Request) (*Cluster, error) {
	switch url := urlOf(path); {
	case !r.IsZero():
		return o.openMoment(ctx, r)
	case url != "":
		return o.openScheduled(ctx, r.WithPath(url))
	default:
		return o.openFile(ctx, path)
	}
}

// opener has the arguments that all sources need.
type opener struct {
	program.Streams
	Options
}

// Lacks returns the names of the machines that the source is known to lack.
func (c *Cluster) Lacks() (names []string) {
	for _, m := range c.Machines {
		if m.Lack != nil {
			names = append(names, m.Name)
		}
	}
	return names
}

// Close releases the files of the source. No Backup may be read afterwards.
func (c *Cluster) Close() {
	if c.close != nil {
		c.close()
		c.close = nil
	}
}

// Open returns the state of the machine, with its archived log replayed. The caller closes it.
func (m Machine) Open(ctx context.Context) (*Backup, error) {
	if m.Lack != nil {
		return nil, m.Lack
	}
	return m.open(ctx)
}

// GoesOn reports whether the state that Open returns is known to have entries after one.
func (m Machine) GoesOn(ctx context.Context, last core.Index) (bool, error) {
	if m.goesOn == nil {
		return false, nil
	}
	return m.goesOn(ctx, last)
}

func byName(a, b Machine) int { return strings.Compare(a.Name, b.Name) }

// lacking returns a machine that the source lacks.
func lacking(name, reason string) Machine {
	return Machine{
		Machine: backupset.Machine{Name: name}, Lack: errors.New("the backup lacks it: " + reason),
	}
}

// newBackup reads the description at the beginning of a file. After an error, the file is closed.
func newBackup(file io.ReadCloser, name string, size int64) (*Backup, error) {
	var head bytes.Buffer
	r, err := backup.NewReader(io.TeeReader(file, &head), name)
	if err != nil {
		_ = file.Close() // it was only read
		return nil, err
	}
	whole := io.MultiReader(&head, file)
	return &Backup{Reader: whole, Closer: file, Meta: r.Meta(), Bytes: size}, nil
}
