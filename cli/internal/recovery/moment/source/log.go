package source

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Log is the log of a machine in a source. It can be read until Close is called.
type Log struct {
	// Spans are its snapshots, each with the entries after it. They end at Committed, unless the log
	// is of Request.AsStored.
	Spans []moment.Span
	// Committed is the last entry that is known to be committed.
	Committed core.Index

	store   store        // of Request.AsStored; nil: of another request, or an archive
	state   core.State   // of store
	stopped *stoppedNode // nil: the source is no data directory

	backups func() *core.BackupStatus // of a running cluster; nil: the source is none
	close   func()
}

// Close releases the source.
func (l *Log) Close() { l.close() }

// First returns the first entry before the newest snapshot that the store of a node still has, or
// else the one after that snapshot. No span may have it.
func (l *Log) First() core.Index {
	if l.store != nil {
		return l.state.Start.Index + 1
	}
	var newest core.Index
	for _, s := range l.Spans {
		newest = max(newest, s.Meta.Snapshot.Index)
	}
	return newest + 1
}

// Entries returns the entries lo to hi, both included. The sequence ends after an error.
func (l *Log) Entries(ctx context.Context, lo, hi core.Index) iter.Seq2[*core.Entry, error] {
	if l.store != nil {
		return core.EachEntry(lo, hi+1, l.store.Entries)
	}
	return moment.Entries(ctx, l.Spans, lo, hi)
}

// Entry returns one entry.
func (l *Log) Entry(ctx context.Context, index core.Index) (core.Entry, error) {
	for e, err := range l.Entries(ctx, index, index) {
		if err != nil {
			return core.Entry{}, err
		}
		return *e, nil
	}
	return core.Entry{}, fmt.Errorf("the log lacks entry %d; log show lists the entries that it has",
		index)
}

// Advise returns a clause for a message that the log of a running cluster does not reach back far
// enough. It has the words that use makes of the URL of the archived log. It is empty if the source
// is another, or the cluster archives no log.
func (l *Log) Advise(use func(url string) string) string {
	if l.backups == nil {
		return ""
	}
	status := l.backups()
	if status == nil || status.Archive == nil {
		return ""
	}
	scheme, path, _ := strings.Cut(status.Destination, "://")
	where, query := url.URL{Scheme: scheme, Path: path}, ""
	switch scheme {
	case "s3": // a status has no parameters
		query = " (add to the URL any endpoint and region that --backup has)"
	case "file":
	default: // a bucket of the program's own
		return ""
	}
	return fmt.Sprintf("; the archived log may reach further back%s: %s", query,
		use(quote.Shell(where.String())))
}

// WithArchive adds the flag that reads the archived log to moment.ErrNotCovered.
func (l *Log) WithArchive(err error) error {
	if !errors.Is(err, moment.ErrNotCovered) {
		return err
	}
	return fmt.Errorf("%w%s", err, l.Advise(func(url string) string { return "--from " + url }))
}
