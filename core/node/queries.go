package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/internal/fair"
	"github.com/tidelock-raft/tidelock/core/session"
)

// queryLoad counts the queries that wait for a machine or a query worker, and their bytes.
type queryLoad struct{ n, bytes atomic.Int64 }

// admit returns how many of the queries there is room for, and counts them as waiting.
func (m *machine) admit(queries []core.Request) (n int) {
	h := m.handler
	waiting, bytes := int(m.queries.n.Load()), int(m.queries.bytes.Load())
	most := fair.Share(h.config.MaxRequests, int(h.queries.n.Load())-waiting, len(h.machines))
	room := fair.Share(h.config.MaxRequestBytes, int(h.queries.bytes.Load())-bytes, len(h.machines))
	for ; n < len(queries) && waiting+n < most; n++ {
		size := len(queries[n].Data)
		if bytes > 0 && bytes+size > room {
			break
		}
		bytes += size
	}
	m.countQueries(int64(n), dataBytes(queries[:n]))
	return n
}

// countQueries adds to the load of the machine and of the node.
func (m *machine) countQueries(n, bytes int64) {
	for _, load := range [...]*queryLoad{&m.queries, &m.handler.queries} {
		load.n.Add(n)
		load.bytes.Add(bytes)
	}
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
	if err := errors.Join(m.divertLong(t), m.divertSlow(t)); err != nil {
		return fmt.Errorf("take view at index %d: %w", m.at.Index, err)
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
		m.handler.workers.Go(Worker{WorkerQuery, m.group, m.queryWorker}, func() func() {
			waited := engine.Waited(queries)
			m.answerTimed(queries, view, leader, index)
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

// answer answers queries from a view of the state at an index. A query that panics fails: its
// client would otherwise repeat it on each node in turn, and crash them all.
func (m *machine) answer(
	queries []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	a := answering{queries: queries, leader: leader, index: index}
	a.policy = m.sm.Access().Policy // a query may have waited since it was checked
	for size := len(queries); a.done < len(queries); size = 1 {
		// A batch may have panicked for any of its open queries, so each is then run alone.
		if p := a.run(view, size, m.handler.config.Log); p != nil && size == 1 && a.done == a.lo {
			a.answered(0, core.Result{Failure: &core.Failure{
				Code: "error", Message: fmt.Sprintf("the query panicked: %v", p),
			}})
		}
	}
	m.countQueries(-int64(len(queries)), -dataBytes(queries))
}

// answering is a list of queries that are answered in order.
type answering struct {
	queries []core.Request
	leader  core.NodeID
	index   core.Index
	policy  *access.Policy // at index or later

	lo, done   int  // the first query of run, and the first without an answer
	isReplying bool // a panic is that of a caller, not of the machine
}

// run answers the next n queries. It logs and returns the value of a panic of the machine.
func (a *answering) run(view core.View, n int, log *slog.Logger) (p any) {
	defer func() {
		if a.isReplying {
			return
		}
		if p = recover(); p != nil && n == 1 {
			log.Error("a query panicked", "panic", p, "stack", string(debug.Stack()))
		}
	}()
	a.lo = a.done
	queries := a.queries[a.lo : a.lo+n]
	if all, ok := view.(core.BatchView); ok {
		all.QueryAll(queries, a.answered)
		a.done = a.lo + n
		return nil
	}
	for i := range queries {
		if q := &queries[i]; q.Data == nil && q.User == access.NodeUser {
			a.answered(i, core.Result{}) // the node has only waited for the state
		} else {
			a.answered(i, view.Query(q.Data))
		}
	}
	return nil
}

// answered replies to query i of run.
func (a *answering) answered(i int, r core.Result) {
	q := &a.queries[a.lo+i]
	a.done, a.isReplying = a.lo+i+1, true
	r = session.Escape(r)
	if f := a.policy.Refuses(q.User, q.Checked); f != nil {
		r = core.Result{Failure: f}
	}
	reply := core.Reply{Result: r, Index: a.index, Leader: a.leader}
	if r.Failure != nil && q.IsAbandoned() { // which may be why it has failed
		reply = core.Reply{Leader: a.leader, Err: context.DeadlineExceeded}
	}
	q.Caller.Replied(q.Token, reply)
	a.isReplying = false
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
