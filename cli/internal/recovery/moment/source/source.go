package source

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Source is a place with snapshots and entries.
type Source struct {
	path    string           // a URL or a data directory; empty: cluster
	from    string           // the flag that has named cluster; empty: it is the command's own
	cluster *connect.Options // if path is empty
	stores  datadir.Stores   // for a data directory
}

// IsURL reports whether the source is the archive of scheduled backups.
func (s Source) IsURL() bool { return strings.Contains(s.path, "://") }

// Path returns the URL or the data directory. It is empty for a running cluster.
func (s Source) Path() string { return s.path }

// WithPath returns the request for the same moment of a URL or a data directory.
func (r Request) WithPath(path string) Request {
	r.Source = Source{path: path, stores: r.stores}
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
	r.Moment = moment.Moment{} // which the log need not cover
	log, err := r.Open(ctx, Machine{Name: name}, moment.Options{})
	if err == nil {
		log.Close()
	}
	if errors.Is(err, client.ErrUnavailable) {
		return false, err
	}
	return err == nil, ctx.Err()
}

// IsAt reports whether the --at of the request is the time of an entry of a machine. For latest, it
// reports whether the state after that entry is the last one.
func (r Request) IsAt(ctx context.Context, m Machine, index core.Index) bool {
	at := r.Moment
	r.Moment = moment.Moment{Before: index + 1}
	log, err := r.Open(ctx, m, moment.Options{})
	if err != nil {
		return false
	}
	defer log.Close()
	if at.IsLatest {
		return index <= log.Committed && moment.IsLastState(ctx, log.Spans, index)
	}
	for _, s := range log.Spans {
		if base := s.Meta.Snapshot; base.Index == index {
			return base.Time == at.At.UnixNano()
		}
	}
	e, err := log.Entry(ctx, index)
	return err == nil && e.Time == at.At.UnixNano()
}

// Save writes the state of a machine at the moment as a backup file; see moment.Save.
func (r Request) Save(
	ctx context.Context, w io.Writer, m Machine, o moment.Options,
) (saved moment.Saved, err error) {
	o.MayBeUnverified = r.MayBeUnverified
	err = Retry(func() error {
		log, err := r.Open(ctx, m, o)
		if err != nil {
			return err
		}
		defer log.Close()
		saved, err = moment.Save(ctx, w, log.Spans, r.Moment, o)
		return log.WithArchive(err)
	})
	return saved, err
}

// Open returns the log of a machine. Every command that reads a log gets it here.
func (r Request) Open(ctx context.Context, m Machine, o moment.Options) (log *Log, err error) {
	switch {
	case r.path == "" && r.AsStored:
		log, err = openNode(ctx, *r.cluster, m.Name)
	case r.path == "":
		log, err = openRunning(ctx, *r.cluster, m.Name)
	case r.IsURL():
		log, err = r.openArchive(ctx, m, o)
	default:
		log, err = r.openStopped(ctx, m.Name, o)
	}
	if err != nil {
		return nil, err
	}
	isOther := func(s moment.Span) bool { return m.Group != 0 && s.Meta.Group != m.Group }
	log.Spans = slices.DeleteFunc(log.Spans, isOther)
	return log, nil
}
