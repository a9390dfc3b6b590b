// Package requests answers the requests that a node serves without its engine: pieces of a backup
// or an export, and pages of the log.
package requests

import (
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

const (
	// maxBackups is the maximum number of concurrent backups. Each keeps a state in memory.
	maxBackups = 2
	// backupPatience is the maximum time between two requests of a backup.
	backupPatience = 30 * time.Second
	// maxWhole is the number of complete backups whose last piece can be requested again.
	maxWhole = 16
)

// codeBackup is the code of the failure that ends a backup. The client can begin another.
const codeBackup = "backup"

// Backups answers core.RequestBackup.
type Backups struct {
	// Replicas returns backup.Meta.Replicas of a group. It is set before the first request, or nil.
	Replicas func(core.GroupID) int
	// Plugin is backup.Meta.Plugin of core.DefaultGroup. It is set before the first request.
	Plugin string

	status   func(core.GroupID) (core.NodeStatus, bool)
	freeze   func(core.GroupID) (core.SnapshotMeta, core.Snapshot, error)
	patience time.Duration

	mu      sync.Mutex
	streams []*stream
	whole   []core.BackupRequest // for the last pieces of the newest complete backups
	closed  bool
	closing chan struct{}
	running sync.WaitGroup
}

// NewBackups returns the backups of a node. status returns the status with a group of this node and
// the history of its machine, or false. freeze returns the current state of a group.
func NewBackups(
	status func(core.GroupID) (core.NodeStatus, bool),
	freeze func(core.GroupID) (core.SnapshotMeta, core.Snapshot, error),
) *Backups {
	return &Backups{
		status: status, freeze: freeze, patience: backupPatience, closing: make(chan struct{}),
	}
}

// Close ends all backups.
func (b *Backups) Close() error {
	b.mu.Lock()
	if !b.closed {
		b.closed = true
		close(b.closing)
	}
	b.mu.Unlock()
	b.running.Wait()
	return nil
}

// Answer passes a request to its stream. The request for the first piece creates the stream.
func (b *Backups) Answer(r core.Request) {
	asked, err := core.DecodeBackupRequest(r.Data)
	if err != nil {
		reply(&r, nil, err)
		return
	}
	first := asked // only in the first request do the other fields count
	asked = core.BackupRequest{Stream: asked.Stream, Piece: asked.Piece}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.streams, func(s *stream) bool {
		return s.id == asked.Stream && s.group == r.Group
	})
	switch {
	case b.closed:
		r.Caller.Replied(r.Token, core.Reply{Err: core.ErrClosed})
		return
	case i < 0 && asked.Piece > 0:
		b.afterwards(&r, asked)
		return
	case i < 0 && !b.makeRoom(first.Passes > 0):
		r.Caller.Replied(r.Token, core.Reply{Err: core.ErrBusy})
		return
	case i < 0:
		s := &stream{backups: b, id: asked.Stream, group: r.Group, first: first}
		s.asks, s.evicted = make(chan ask, 1), make(chan struct{})
		b.streams, i = append(b.streams, s), len(b.streams)
		b.running.Go(s.run) // ends with the backup, with Close, or after patience
	}
	b.streams[i].asked = time.Now()
	select {
	case b.streams[i].asks <- ask{r, asked.Piece}:
	default:
		r.Caller.Replied(r.Token, core.Reply{Err: core.ErrBusy})
	}
}

// reply answers with a piece or an error.
func reply(r *core.Request, piece []byte, err error) { replyAs(codeBackup, r, piece, err) }

// replyAs is reply with another code of the failure.
func replyAs(code string, r *core.Request, value []byte, err error) {
	answer := core.Reply{Result: core.Result{Value: value}}
	switch f, isOwn := err.(*core.Failure); {
	case isOwn: // of the machine
		answer.Result.Failure = f
	case errors.Is(err, core.ErrQuarantined), errors.Is(err, core.ErrNoGroup),
		errors.Is(err, core.ErrClosed), errors.Is(err, core.ErrBusy):
		answer.Err = err
	case err != nil:
		answer.Result.Failure = &core.Failure{Code: code, Message: err.Error()}
	}
	r.Caller.Replied(r.Token, answer)
}

// afterwards answers a request for a piece of a backup that has ended. The last piece can be
// requested again.
func (b *Backups) afterwards(r *core.Request, asked core.BackupRequest) {
	if slices.Contains(b.whole, asked) {
		reply(r, nil, nil)
	} else {
		reply(r, nil, errGone)
	}
}

// forget removes a stream that has ended. whole is true if the backup is complete.
func (b *Backups) forget(s *stream, whole bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.streams = slices.DeleteFunc(b.streams, func(o *stream) bool { return o == s })
	if whole {
		b.whole = append(b.whole, core.BackupRequest{Stream: s.id, Piece: s.next - 1})
		b.whole = b.whole[max(0, len(b.whole)-maxWhole):]
	}
	for {
		select {
		case a := <-s.asks: // a request that came before the stream was removed
			b.afterwards(&a.Request, core.BackupRequest{Stream: s.id, Piece: a.piece})
		default:
			return
		}
	}
}

// ask is a request for a piece.
type ask struct {
	core.Request
	piece uint64
}

// stream is a running backup or export: an io.Writer that blocks until the client has requested
// what was written.
type stream struct {
	backups *Backups
	id      uint64
	group   core.GroupID
	first   core.BackupRequest
	asks    chan ask
	next    uint64 // number of the piece in buf
	buf     []byte
	last    []byte // piece next-1

	asked     time.Time     // when the newest request came; guarded by Backups.mu, like isEvicted
	isEvicted bool          // see makeRoom
	evicted   chan struct{} // closed then
}

var (
	errGone = errors.New("no such backup; it may have expired")
	errTurn = errors.New("pieces must be requested in order")
)

// run makes the backup. It answers the request after the last piece with an empty piece, or with
// the error that ended the backup.
func (s *stream) run() {
	var err error
	if s.isExport() {
		err = s.backups.export(s, s.group, s.first)
	} else {
		err = s.backups.Save(s, s.group)
	}
	if err == nil && len(s.buf) > 0 {
		err = s.deliver(nil)
	}
	if err == nil {
		s.buf = nil
		err = s.deliver(nil)
	}
	if err != nil && !errors.Is(err, errGone) && !errors.Is(err, core.ErrClosed) {
		_ = s.deliver(err)
	}
	s.backups.forget(s, err == nil)
}

// Save writes the current state of a group.
func (b *Backups) Save(to io.Writer, g core.GroupID) error {
	meta, snapshot, err := b.freeze(g)
	if err != nil {
		return err
	}
	defer snapshot.Release()
	status, isHere := b.status(g)
	if g != core.DefaultGroup && !isHere { // it was deleted meanwhile
		return core.ErrNoGroup
	}
	m := backup.Meta{
		Cluster: status.Cluster, Node: status.Node, Group: g, Taken: time.Now().UnixNano(),
		Version: short(status.Version), Snapshot: meta,
	}
	if status.History != nil {
		m.History = *status.History
	}
	group, _ := status.Group(g)
	m.Machine, m.Name = short(group.Machine), group.Name
	if g == core.DefaultGroup {
		m.Plugin = b.Plugin
	}
	if b.Replicas != nil {
		m.Replicas = uint8(b.Replicas(g))
	}
	w, err := backup.NewWriter(to, m)
	if err != nil {
		return err
	}
	if _, err := snapshot.WriteTo(w); err != nil {
		return err
	}
	return w.Close()
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (n int, err error) {
	for n < len(p) {
		if s.buf == nil {
			s.buf = make([]byte, 0, core.MaxBackupPiece)
		}
		copied := copy(s.buf[len(s.buf):cap(s.buf)], p[n:])
		s.buf = s.buf[:len(s.buf)+copied]
		n += copied
		if len(s.buf) == cap(s.buf) {
			if err := s.deliver(nil); err != nil {
				return n, err
			}
		}
	}
	return n, nil
}

// deliver blocks until the client requests the piece in buf, and answers with it, or with failure.
// It repeats the piece before if that is requested. The error says why the backup cannot continue.
func (s *stream) deliver(failure error) error {
	idle := time.NewTimer(s.backups.patience)
	defer idle.Stop()
	for {
		select {
		case <-s.backups.closing:
			return core.ErrClosed
		case <-idle.C:
			return errGone
		case <-s.evicted:
			return errGone
		case a := <-s.asks:
			switch {
			case a.piece+1 == s.next:
				reply(&a.Request, s.last, nil)
			case a.piece != s.next:
				reply(&a.Request, nil, errTurn)
			default:
				reply(&a.Request, s.buf, failure)
				s.next, s.last, s.buf = s.next+1, s.buf, nil
				return failure
			}
		}
	}
}

func short(s string) string { return s[:min(len(s), backup.MaxNameBytes)] }
