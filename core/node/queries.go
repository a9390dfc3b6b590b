package node

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// admit returns how many of the queries there is room for, and counts them as waiting.
func (h *Handler) admit(queries []core.Request) (n int) {
	waiting, bytes := int(h.queries.Load()), int(h.queryBytes.Load())
	for ; n < len(queries) && waiting+n < h.config.MaxRequests; n++ {
		size := len(queries[n].Data)
		if bytes > 0 && bytes+size > h.config.MaxRequestBytes {
			break
		}
		bytes += size
	}
	h.queries.Add(int64(n))
	h.queryBytes.Add(dataBytes(queries[:n]))
	return n
}

// answered releases the room of answered queries.
func (h *Handler) answered(queries []core.Request) {
	h.queries.Add(-int64(len(queries)))
	h.queryBytes.Add(-dataBytes(queries))
}

func dataBytes(requests []core.Request) (n int64) {
	for i := range requests {
		n += int64(len(requests[i].Data))
	}
	return n
}

// query answers queries from the current state. If the machine implements core.Reader, the query
// workers answer them from views, in parallel with Apply; otherwise the apply worker does.
func (m *machine) query(t *engine.Work) error {
	if m.reader == nil {
		m.answer(t.Queries, inTurn{m.sm}, t.Leader, m.at.Index)
		m.answered += engine.Waited(t.Queries)
		return nil
	}
	index, leader, workers := m.at.Index, t.Leader, m.handler.config.QueryWorkers
	share := max(minShare, (len(t.Queries)+workers-1)/workers)
	all, open := t.Queries, (len(t.Queries)+share-1)/share
	for len(t.Queries) > 0 {
		view, err := m.reader.View()
		if err != nil {
			return fmt.Errorf("take view at index %d: %w", index, err)
		}
		queries := t.Queries[:min(share, len(t.Queries))]
		t.Queries = t.Queries[len(queries):]
		m.queryWorker = (m.queryWorker + 1) % uint64(workers)
		m.handler.workers.Go(Worker{Kind: WorkerQuery, Number: m.queryWorker}, func() func() {
			m.answer(queries, view, leader, index)
			view.Release()
			waited := engine.Waited(queries)
			clear(queries)
			return func() {
				var room []core.Request
				if open--; open == 0 { // no lock: the handler runs these functions one by one
					room = all[:0]
				}
				m.reportServed(waited, room)
			}
		})
	}
	return nil
}

// answer answers queries from a view of the state at an index.
func (m *machine) answer(
	queries []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	needsUser := m.sm.Access().Policy.Enabled // a query may have waited since it was off
	answered := func(i int, r core.Result) {
		if needsUser && queries[i].User == "" {
			r = core.Result{Failure: access.Anonymous()}
		}
		reply := core.Reply{Result: r, Index: index, Leader: leader}
		if r.Failure != nil && queries[i].IsAbandoned() { // which may be why it has failed
			reply = core.Reply{Leader: leader, Err: context.DeadlineExceeded}
		}
		queries[i].Caller.Replied(queries[i].Token, reply)
	}
	if all, ok := view.(core.BatchView); ok {
		all.QueryAll(queries, answered)
	} else {
		for i := range queries {
			if q := &queries[i]; q.Data == nil && q.User == access.NodeUser {
				answered(i, core.Result{}) // the node has only waited for the state
				continue
			}
			answered(i, view.Query(queries[i].Data))
		}
	}
	m.handler.answered(queries)
}

// inTurn adapts a machine without views: its queries are answered between two calls of Apply.
type inTurn struct{ core.StateMachine }

func (inTurn) Release() {}

// reportServed reports n finished queries to the engine and returns their buffer.
func (m *machine) reportServed(n int, room []core.Request) {
	if n > 0 {
		served := engine.Served{Group: m.group, Queries: n, Room: room}
		m.handler.completed.Served = append(m.handler.completed.Served, served)
	}
}

// minShare is the minimum number of queries per worker.
const minShare = 32
