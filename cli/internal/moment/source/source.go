package source

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Source is a place with snapshots and entries.
type Source struct {
	path    string           // a URL or a data directory; empty: cluster
	from    string           // the flag that has named cluster; empty: it is the command's own
	cluster *connect.Options // if path is empty
}

// IsURL reports whether the source is the archive of scheduled backups.
func (s Source) IsURL() bool { return strings.Contains(s.path, "://") }

// Path returns the URL or the data directory. It is empty for a running cluster.
func (s Source) Path() string { return s.path }

// WithPath returns the request for the same moment of a URL or a data directory.
func (r Request) WithPath(path string) Request {
	r.Source = Source{path: path}
	return r
}

// Cluster returns the options for the running cluster, or nil if the source is not one.
func (s Source) Cluster() *connect.Options {
	if s.path != "" {
		return nil
	}
	return s.cluster
}

// words returns what names the source in a command line.
func (s Source) words() string {
	if s.path == "" {
		return "--from " + quote.Shell(s.from)
	}
	return quote.Shell(s.path)
}

// Machine is a machine of a source.
type Machine struct {
	Name  string       // empty: the default one, or that of a URL
	Group core.GroupID // zero: whichever has the name now
	// History chooses among those at a URL; zero: backupurl.Locate does.
	History core.HistoryID
	// Listing lets the log of that history be read without a backup; nil: it needs one.
	Listing *Listing
}

// Has reports whether the source has a named machine. The cluster of the command itself is not
// asked. If another one refuses to show the machine, it does not have it.
func (r Request) Has(ctx context.Context, name string) (bool, error) {
	if r.IsURL() {
		return backupurl.HasMachine(ctx, r.path, name)
	}
	if r.path == "" && r.from == "" {
		return false, nil
	}
	_, release, err := r.open(ctx, Machine{Name: name}, moment.Options{})
	if err == nil {
		release()
	}
	if errors.Is(err, client.ErrUnavailable) {
		return false, err
	}
	return err == nil, ctx.Err()
}

// Save writes the state of a machine at the moment as a backup file; see moment.Save.
func (r Request) Save(
	ctx context.Context, w io.Writer, m Machine, o moment.Options,
) (moment.Saved, error) {
	spans, release, err := r.Spans(ctx, m, o)
	if err != nil {
		return moment.Saved{}, err
	}
	defer release()
	return moment.Save(ctx, w, spans, r.Moment, o)
}

// Spans returns the spans of a machine, which can be read until release is called.
func (r Request) Spans(
	ctx context.Context, m Machine, o moment.Options,
) (_ []moment.Span, release func(), _ error) {
	spans, release, err := r.open(ctx, m, o)
	isOther := func(s moment.Span) bool { return m.Group != 0 && s.Meta.Group != m.Group }
	return slices.DeleteFunc(spans, isOther), release, err
}

// open is Spans for all groups that have had the name of the machine.
func (r Request) open(
	ctx context.Context, m Machine, o moment.Options,
) (_ []moment.Span, release func(), _ error) {
	s, machine := r.Source, m.Name
	if s.path == "" {
		return openRunning(ctx, *s.cluster, machine)
	}
	if s.IsURL() {
		ctx, cancel := context.WithCancel(ctx) // which ends the reading ahead
		spans, err := r.openArchive(ctx, m, o)
		if err != nil {
			cancel()
			return nil, nil, err
		}
		return spans, cancel, nil
	}
	if info, err := os.Stat(s.path); s.path == "-" || err == nil && !info.IsDir() {
		return nil, nil, exit.Usagef("%s is a backup of one moment; --at and --before need a running "+
			"cluster, the URL of scheduled backups, or the data directory of a stopped node", s.path)
	}
	return openStopped(s.path, machine, r.IsLatest, o)
}
