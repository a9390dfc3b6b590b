package requests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// maxLogReads is the maximum number of concurrent reads. They compete with the node for the disk.
const maxLogReads = 2

// checkTime bounds the wait for a check of the files.
const checkTime = 5 * time.Second

// codeLog is the code of the failure if the log does not have the requested entries.
const codeLog = "log"

// Retained has the entries and snapshots from before those of a store, as *retained.Log does.
type Retained interface {
	Ranges(core.GroupID, core.State) []core.LogRange
	Entries(dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int) ([]core.Entry, error)
}

// Logs answers core.RequestLog from the store.
type Logs struct {
	// CheckFiles starts a check of the node's files, and returns a channel that is closed at its end.
	// It is set before the first request; nil: the node makes no checks.
	CheckFiles func() <-chan struct{}
	// Retained is set before the first request; nil: there is only the store.
	Retained Retained
	// Purge carries out core.LogRequest.Purge. It is set before the first request; nil: it is refused.
	Purge func(ctx context.Context, g core.GroupID, through core.Index) error
	// Keepers returns the nodes in the reply to a purge. It is set with Purge; nil: there are none.
	Keepers func(core.GroupID) []core.NodeID

	status    func(core.GroupID) core.GroupStatus
	store     core.Store
	snapshots core.Snapshots

	mu      sync.Mutex
	reading int
	purging int
	running sync.WaitGroup
	open    context.Context // ended by Close, under mu
	end     context.CancelFunc
}

// NewLogs returns a reader of pages of the log, and of pieces of snapshots.
func NewLogs(
	status func(core.GroupID) core.GroupStatus, store core.Store, snapshots core.Snapshots,
) *Logs {
	l := &Logs{status: status, store: store, snapshots: snapshots}
	l.open, l.end = context.WithCancel(context.Background())
	return l
}

// Close waits for the running reads.
func (l *Logs) Close() error {
	l.mu.Lock()
	l.end()
	l.mu.Unlock()
	l.running.Wait()
	return nil
}

// Answer reads a page, or purges the log, in a goroutine, which then ends.
func (l *Logs) Answer(r core.Request) {
	do, code, count, limit := l.read, codeLog, &l.reading, maxLogReads
	if IsPurge(&r) {
		do, code, count, limit = l.purge, codePurge, &l.purging, maxPurges
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.open.Err() != nil:
		r.Caller.Replied(r.Token, core.Reply{Err: core.ErrClosed})
	case *count == limit:
		r.Caller.Replied(r.Token, core.Reply{Err: core.ErrBusy})
	default:
		*count++
		l.running.Go(func() {
			value, err := do(&r)
			l.mu.Lock()
			*count--
			l.mu.Unlock()
			replyAs(code, &r, value, err)
		})
	}
}

func (l *Logs) read(r *core.Request) ([]byte, error) {
	asked, err := core.DecodeLogRequest(r.Data)
	switch {
	case err != nil:
		return nil, err
	case asked.Check:
		return nil, l.check()
	case asked.Snapshot != nil:
		return l.piece(r.Group, *asked.Snapshot, asked.Offset)
	}
	var page core.LogPage
	if r.Group != core.DefaultGroup {
		page.Group = r.Group
	}
	if page.State, err = l.store.State(r.Group); err != nil {
		return nil, fmt.Errorf("read state: %w", err)
	}
	page.State.Hard.Commit = committedIn(page.State, l.status(r.Group))
	entries := l.store.Entries
	if l.Retained != nil {
		entries = l.Retained.Entries
	}
	if l.Retained != nil && asked.From == 0 {
		page.Retained = l.Retained.Ranges(r.Group, page.State)
	}
	if asked.From > 0 {
		hi := min(asked.To, page.State.Last.Index) + 1
		if asked.From >= hi {
			return nil, fmt.Errorf("read entry %d: the log ends at %d", asked.From, hi-1)
		}
		page.Entries, err = entries(nil, r.Group, asked.From, hi, core.MaxLogPage)
		if err != nil {
			return nil, fmt.Errorf("read entries from %d: %w", asked.From, err)
		}
	}
	return json.Marshal(page)
}

// committedIn returns the last entry of a store that is known to be committed. The node may know a
// later commit index than the store. But a follower learns that before it has written the entries
// of a new leader, and until then the store may have others at their indexes.
func committedIn(stored core.State, g core.GroupStatus) core.Index {
	known := g.AppliedIndex
	if stored.Last.Term == g.Term {
		known = g.CommitIndex
	}
	return max(stored.Hard.Commit, min(known, stored.Last.Index))
}

// check waits for a check of the node's files.
func (l *Logs) check() error {
	if l.CheckFiles == nil {
		return errors.New("this node does not check its files")
	}
	select {
	case <-l.CheckFiles():
		return nil
	case <-l.open.Done():
		return core.ErrClosed
	case <-time.After(checkTime):
		return fmt.Errorf("it goes on after %v; ask again later", checkTime)
	}
}

// piece reads a piece of the body of a snapshot. It is empty at the end.
func (l *Logs) piece(g core.GroupID, at core.Position, offset int64) ([]byte, error) {
	body, err := l.snapshots.Open(g, at)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	piece := make([]byte, max(0, min(core.MaxBackupPiece, body.Size()-offset)))
	if len(piece) == 0 {
		return nil, nil
	}
	if _, err := body.ReadAt(piece, offset); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read snapshot %v: %w", at, err)
	}
	return piece, nil
}
