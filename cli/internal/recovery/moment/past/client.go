package past

import (
	"context"
	"errors"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// errOnlyQueries is returned by local for every other request.
var errOnlyQueries = errors.New("past: an earlier state only answers queries")

// local is a connect.Client that answers queries from a replay, as a node does from its state. So
// the commands have one way to encode calls and to print results.
type local struct {
	replay *moment.Replay
	user   string
}

// Do implements connect.Client.
func (l local) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	if r.Kind != core.RequestQuery {
		return client.Reply{}, errOnlyQueries
	}
	view, err := l.replay.Inner().(*scripting.Machine).View()
	if err != nil {
		return client.Reply{}, err
	}
	defer view.Release()
	var result core.Result
	view.(core.BatchView).QueryAll([]core.Request{{Data: r.Data, User: l.user, Caller: caller{ctx}}},
		func(_ int, r core.Result) { result = session.Escape(r) })
	reply := client.Reply{Value: result.Value, Index: l.replay.At.Index}
	switch {
	case result.Failure == nil:
		return reply, nil
	case ctx.Err() != nil: // which may be why it has failed
		return reply, exit.Mark(ctx.Err(), client.ErrUnavailable)
	}
	return reply, result.Failure
}

// Status implements connect.Client.
func (local) Status(context.Context, string) (core.NodeStatus, error) {
	return core.NodeStatus{}, errOnlyQueries
}

// Backup implements connect.Client.
func (local) Backup(context.Context, string, io.Writer) error { return errOnlyQueries }

// Close implements connect.Client. The replay stays open for other clients.
func (local) Close() error { return nil }

// caller is a core.Leaver that ends a long query with its context.
type caller struct{ ctx context.Context }

// Replied implements core.Caller.
func (caller) Replied(uint64, core.Reply) {}

// HasLeft implements core.Leaver.
func (c caller) HasLeft(uint64) bool { return c.ctx.Err() != nil }
