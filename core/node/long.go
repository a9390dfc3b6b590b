package node

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

const (
	// longWorkers is the number of long queries of a machine that run at a time.
	longWorkers = 2
	// maxLongJobs bounds the queries of such a worker. Each keeps a view, and so the earlier versions
	// of rows, for as long as it waits.
	maxLongJobs = 4
)

// longQueries counts the jobs of the workers for the queries that a machine declares as long; see
// session.Contract.LongQuerier.
type longQueries struct {
	jobs    [longWorkers]atomic.Int32
	wasUsed atomic.Bool
}

// longWorker returns worker i for long queries. Its number is above those of slowUsers.
func (m *machine) longWorker(i int) Worker {
	return Worker{WorkerQuery, m.group, uint64((1+slowSlots)*m.handler.config.QueryWorkers + 1 + i)}
}

// usedLongWorkers returns the workers that divertLong may have named.
func (m *machine) usedLongWorkers() (all []Worker) {
	for i := 0; i < longWorkers && m.long.wasUsed.Load(); i++ {
		all = append(all, m.longWorker(i))
	}
	return all
}

// divertLong is divertSlow for long queries.
func (m *machine) divertLong(t *engine.Work) error {
	for i := 0; i < len(t.Queries) && m.contract.LongQuerier != nil; {
		if !m.contract.LongQuerier.IsLongQuery(t.Queries[i].Data) {
			i++
			continue
		}
		view, err := m.reader.View()
		if err != nil {
			return err
		}
		query := []core.Request{t.Queries[i]}
		t.Queries = slices.Delete(t.Queries, i, i+1)
		m.reportDiverted(query)
		m.answerLong(query, view, t.Leader, m.at.Index)
	}
	return nil
}

// answerLong answers a long query on the worker with the fewest jobs, or refuses it if all
// have too many. It releases the view.
func (m *machine) answerLong(
	query []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	jobs, best := &m.long.jobs, 0
	for i := range jobs {
		if jobs[i].Load() < jobs[best].Load() {
			best = i
		}
	}
	if jobs[best].Load() >= maxLongJobs {
		view.Release()
		m.countQueries(-1, -dataBytes(query))
		// Not core.ErrBusy: clients would repeat the query, and each attempt may be audited.
		f := &core.Failure{Code: "limit", Message: fmt.Sprintf("%d long queries, such as eval, already "+
			"run or wait on this replica; try again later", longWorkers*maxLongJobs)}
		reply := core.Reply{Result: core.Result{Failure: f}, Index: index, Leader: leader}
		query[0].Caller.Replied(query[0].Token, reply)
		return
	}
	m.long.wasUsed.Store(true)
	jobs[best].Add(1)
	m.handler.workers.Go(m.longWorker(best), func() func() {
		m.answer(query, view, leader, index)
		view.Release()
		jobs[best].Add(-1)
		return nil
	})
}
