package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// stoppedNode is the log of a machine in a data directory.
type stoppedNode struct {
	*datadir.Data
	datadir.Log
	group core.GroupID
}

// openStopped returns the log of a machine in a data directory.
func (r Request) openStopped(ctx context.Context, machine string, o moment.Options) (*Log, error) {
	if info, err := os.Stat(r.path); !r.AsStored && (r.path == "-" || err == nil && !info.IsDir()) {
		return nil, exit.Usagef("%s is a backup of one moment; --at and --before need a running "+
			"cluster, the URL of scheduled backups, or the data directory of a stopped node", r.path)
	}
	warnings := cmp.Or(o.Warnings, io.Discard)
	node, err := r.openWith(func(dir string, stores datadir.Stores) (*datadir.Data, error) {
		return datadir.Open(ctx, dir, stores)
	}, machine, warnings)
	if r.AsStored && errors.Is(err, core.ErrCorrupt) {
		node, err = r.openDamaged(machine, err, warnings)
	}
	if err != nil {
		return nil, err
	}
	log, err := r.readStopped(node, machine, warnings)
	if err != nil {
		return nil, errors.Join(err, node.Close())
	}
	log.stopped = node
	log.close = func() { _ = node.Close() } // it was only read
	if d, ok := node.digest(r.path, log.Spans); ok {
		if !r.AsStored && d.Index > log.Committed {
			log.commit(d.Index, d.Time)
		}
		kept := moment.Digest{Index: d.Index, Sum: d.Sum, Kind: moment.DigestKind(d.Kind)}
		log.Spans[len(log.Spans)-1].Digests = []moment.Digest{kept}
	}
	if err := r.addTail(log); err != nil {
		return nil, errors.Join(err, node.Close())
	}
	return log, nil
}

// commit extends the log to an entry that its node has not recorded as committed.
func (l *Log) commit(index core.Index, time int64) {
	for i := range l.Spans {
		if s := &l.Spans[i]; s.Last == l.Committed {
			s.Last, s.Until = index, max(s.Until, time)
		}
	}
	l.Committed = index
}

// readStopped returns the spans of a data directory.
func (r Request) readStopped(
	node *stoppedNode, machine string, warnings io.Writer,
) (_ *Log, err error) {
	meta := backup.Meta{Cluster: core.ClusterIDOf(node.Cluster), Node: node.Node, Name: machine}
	if machine == "" {
		meta.Plugin = node.Machine
	}
	meta.History, err = datadir.HistoryOf(r.path, node.group)
	if r.AsStored { // which reads what it can
		if flipped := datadir.FindFlippedBit(r.path); flipped != nil {
			quote.Fprintf(warnings, "warning: %v\n", flipped)
		}
		return storedLog(node, meta)
	}
	if err != nil {
		return nil, err
	}
	spans, err := spansOf(node, meta, 0)
	return &Log{Spans: spans, Committed: moment.Last(spans)}, err
}

// openWith opens the log of a machine, whose state must not be damaged.
func (r Request) openWith(
	open func(string, datadir.Stores) (*datadir.Data, error), machine string, warnings io.Writer,
) (*stoppedNode, error) {
	data, err := open(r.path, r.stores)
	if err != nil {
		return nil, err
	}
	group, err := datadir.GroupOf(r.path, machine)
	if err == nil {
		_, err = data.Store.State(group)
	}
	if errors.Is(err, core.ErrNoGroup) && data.Losses == nil { // readState reports it
		err = nil
	}
	if err != nil {
		return nil, errors.Join(err, data.Close())
	}
	return &stoppedNode{data, data.Log(group, warnings), group}, nil
}

// digest returns the digest that the node has kept for its next start. It counts only for the same
// history and the same entry, because another version may have changed the directory since.
func (n *stoppedNode) digest(dir string, spans []moment.Span) (_ nodedir.Digest, ok bool) {
	list, _ := nodedir.ReadDigests(vfs.OS(), dir) // without any, the replay is unverified
	i := slices.IndexFunc(list, func(d nodedir.Digest) bool { return d.Group == n.group })
	newest := spans[len(spans)-1].Meta
	if i < 0 || list[i].Sum == 0 || list[i].Kind == 0 || list[i].History != newest.History.ID {
		return nodedir.Digest{}, false
	}
	d, at, time := list[i], newest.Snapshot.Position, newest.Snapshot.Time
	if d.Index != at.Index {
		entries, err := n.Entries(nil, d.Index, d.Index+1)
		if err != nil {
			return d, false
		}
		at, time = entries[0].Position, entries[0].Time
	}
	return d, at.Term == d.Term && time == d.Time
}

// addTail adds the entries of a stopped node after the last that it knows to be committed, or
// refuses the latest state without them. A node acknowledges a write before it has stored the
// commit index. No digest covers these entries, and another leader may have replaced them.
func (r Request) addTail(log *Log) error {
	if r.AsStored || r.NeedsEntries {
		return nil
	}
	state, _, err := log.stopped.State()
	first, last := log.Committed+1, state.Last.Index
	switch {
	case err != nil || last < first:
		return err
	case r.MayBeUnverified:
		entries, err := log.stopped.Entries(nil, last, last+1)
		if err != nil {
			return fmt.Errorf("read entry %d: %w", last, err)
		}
		log.commit(last, entries[0].Time)
	case r.IsLatest:
		return RefuseTail(r.path, first, last)
	default:
		for i := range log.Spans {
			log.Spans[i].IsCut = true
		}
	}
	return nil
}

// RefuseTail returns the refusal to leave out the last entries of a data directory.
func RefuseTail(dir string, first, last core.Index) error {
	return exit.Usagef("the entries %d to %d may have been acknowledged, but %s does not record "+
		"them as committed; add --%s to include them", first, last, dir, moment.UnverifiedFlag)
}
