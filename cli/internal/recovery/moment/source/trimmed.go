package source

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
)

// maxReads bounds the calls of Retry. A node may remove its history faster than a client reads it.
const maxReads = 4

// Retry calls a function that opens a log and reads it, and calls it again after moment.ErrTrimmed.
// It then gets what is retained now. The function must have had no effect before that error.
func Retry(read func() error) error {
	for n := 1; ; n++ {
		if err := read(); n == maxReads || !errors.Is(err, moment.ErrTrimmed) {
			return err
		}
	}
}

// Follow returns the function that reads later entries of the log from a running node. Errors:
// those of connect.Log.Entries, and moment.ErrTrimmed.
func (l *Log) Follow(node *connect.Log) func([]core.Entry, core.Index, core.Index) (
	[]core.Entry, error,
) {
	return trimming{node, l}.Entries
}

// trimming is the store of a running node, which removes old snapshots and entries at any time. A
// read of those returns moment.ErrTrimmed.
type trimming struct {
	store
	log *Log // for Advise
}

// Entries implements store.
func (t trimming) Entries(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
	dst, err := t.store.Entries(dst, lo, hi)
	has := func(r core.LogRange) bool { return r.Snapshot.Index < lo && lo <= r.Last }
	if state, ok := t.lacks(err, has); ok && lo <= state.Start.Index {
		err = t.trimmed(fmt.Sprint("entry ", lo))
	}
	return dst, err
}

// Body implements store.
func (t trimming) Body(m core.SnapshotMeta) (io.ReadCloser, error) {
	body, err := t.store.Body(m)
	return trimmingBody{body, t, m.Index}, err
}

// lacks reports whether the node has answered a read with a failure, and now has no matching range.
func (t trimming) lacks(err error, has func(core.LogRange) bool) (core.State, bool) {
	if _, isAnswer := errors.AsType[*core.Failure](err); !isAnswer {
		return core.State{}, false
	}
	state, retained, err := t.State()
	return state, err == nil && !slices.ContainsFunc(rangesOf(state, retained, state.Last.Index), has)
}

func (t trimming) trimmed(what string) error {
	advice := t.log.Advise(func(url string) string { return url })
	return exit.Mark(exit.Usagef("%s is no longer retained%s", what, advice), moment.ErrTrimmed)
}

// trimmingBody is the body of a snapshot of trimming.
type trimmingBody struct {
	io.ReadCloser
	store trimming
	index core.Index
}

// Read implements io.Reader.
func (b trimmingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	has := func(r core.LogRange) bool { return r.Snapshot.Index == b.index }
	if _, ok := b.store.lacks(err, has); ok {
		err = b.store.trimmed(fmt.Sprint("the snapshot at entry ", b.index))
	}
	return n, err
}
