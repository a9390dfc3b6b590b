package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Log is the log of one running node, read page by page.
type Log struct {
	// Refresh returns the status that the node has now.
	Refresh func() (core.NodeStatus, error)

	ask func(core.LogRequest) (value []byte, endpoint string, err error)
}

// Log returns the log of Options.Target; without a target, that of the leader. If it has to take
// that of a node that may be out of date, it prints a warning.
func (s *Session) Log(ctx context.Context) (*Log, error) {
	if err := s.checkReplica(ctx); err != nil {
		return nil, err
	}
	endpoint := s.options.Target
	if endpoint == "" {
		status, found, err := s.findSource(ctx)
		if err != nil {
			return nil, err
		}
		endpoint = found
		s.warnOfNoLeader(status)
	}
	return s.logAt(ctx, endpoint), nil
}

// warnOfNoLeader warns of the log of a node that may be out of date.
func (s *Session) warnOfNoLeader(status core.NodeStatus) {
	g, _ := status.Group(core.DefaultGroup)
	if g.Role != "leader" && (g.Leader == 0 || g.Unready != "") {
		fmt.Fprintf(s.options.Err, "no leader was found: this is the log of node %d, which may "+
			"lack acknowledged entries\n", status.Node)
	}
}

// NodeLog is the log of a node, and the status that the node had before.
type NodeLog struct {
	*Log
	Status core.NodeStatus
}

// Logs returns the logs of all replicas of the leader's history that answer, the leader's first.
func (s *Session) Logs(ctx context.Context) ([]NodeLog, error) {
	best, endpoint, err := s.findSource(ctx)
	if err != nil {
		return nil, err
	}
	s.warnOfNoLeader(best)
	logs := []NodeLog{{s.logAt(ctx, endpoint), best}}
	for _, n := range diagnose.Search(ctx, s.client, s.askEndpoints(ctx)) {
		if g := n.Group(); n.Err == nil && g != nil && g.Replica == 0 && !n.IsGateway() &&
			n.Status.Node != best.Node && n.Status.Cluster == best.Cluster &&
			originOf(*n.Status).History.ID == originOf(best).History.ID {
			logs = append(logs, NodeLog{s.logAt(ctx, n.Endpoint), *n.Status})
		}
	}
	return logs, nil
}

func (s *Session) logAt(ctx context.Context, endpoint string) *Log {
	refresh := func() (core.NodeStatus, error) { return s.client.Status(ctx, endpoint) }
	return &Log{refresh, func(r core.LogRequest) ([]byte, string, error) {
		data, err := json.Marshal(r)
		if err != nil {
			return nil, endpoint, fmt.Errorf("encode request: %w", err)
		}
		reply, err := s.client.Do(ctx, client.Request{
			Kind: core.RequestLog, Data: data, Target: endpoint,
		})
		return reply.Value, endpoint, err
	}}
}

// State returns the snapshot, the bounds of the log and the hard state, and the retained snapshots.
func (l *Log) State() (core.State, []core.LogRange, error) {
	page, err := l.page(core.LogRequest{})
	return page.State, page.Retained, err
}

// Group returns the group of the log.
func (l *Log) Group() (core.GroupID, error) {
	page, err := l.page(core.LogRequest{})
	return max(page.Group, core.DefaultGroup), err
}

// Entries appends entries to dst, from lo to hi-1 at most: as many as fit into a page.
func (l *Log) Entries(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
	page, err := l.page(core.LogRequest{From: lo, To: hi - 1})
	if err == nil && len(page.Entries) == 0 {
		err = fmt.Errorf("%w: it is empty", core.ErrLogPage)
	}
	return append(dst, page.Entries...), err
}

func (l *Log) page(r core.LogRequest) (core.LogPage, error) {
	value, endpoint, err := l.ask(r)
	if err != nil {
		return core.LogPage{}, err
	}
	page, err := core.DecodeLogPage(value, r.From)
	if err != nil {
		err = fmt.Errorf("the node at %s sent a reply that this client cannot read (%w); try another "+
			"node, or a client of the node's release", endpoint, err)
	}
	return page, err
}

// Body returns a reader of the body of a snapshot that checks the checksum at the end.
func (l *Log) Body(m core.SnapshotMeta) (io.ReadCloser, error) {
	return io.NopCloser(&body{log: l, meta: m}), nil
}

// body reads the body of a snapshot piece by piece.
type body struct {
	log    *Log
	meta   core.SnapshotMeta
	piece  []byte
	offset int64
	sum    uint64
}

var ecma = crc64.MakeTable(crc64.ECMA)

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if len(b.piece) == 0 {
		if b.offset == b.meta.Size {
			return 0, b.end()
		}
		piece, endpoint, err := b.log.ask(core.LogRequest{
			Snapshot: &b.meta.Position, Offset: b.offset,
		})
		if err != nil {
			return 0, err
		}
		if n := int64(len(piece)); n == 0 || n > b.meta.Size-b.offset {
			return 0, fmt.Errorf("the download of snapshot %v failed: %s sent %d bytes at offset %d, "+
				"but the snapshot has %d bytes", b.meta.Position, endpoint, n, b.offset, b.meta.Size)
		}
		b.piece, b.offset = piece, b.offset+int64(len(piece))
		b.sum = crc64.Update(b.sum, ecma, piece)
	}
	n := copy(p, b.piece)
	b.piece = b.piece[n:]
	return n, nil
}

func (b *body) end() error {
	if b.sum == b.meta.Checksum {
		return io.EOF
	}
	return &core.CorruptError{
		Path: fmt.Sprintf("snapshot %v", b.meta.Position), Offset: -1,
		Err: errors.New("checksum mismatch"),
	}
}
