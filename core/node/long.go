package node

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// longWorkers is the number of long queries of a machine that run at a time.
const longWorkers = 2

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

// answerLong answers a long query on the worker with the fewest jobs, and releases the view.
func (m *machine) answerLong(
	query []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	jobs, best := &m.long.jobs, 0
	for i := range jobs {
		if jobs[i].Load() < jobs[best].Load() {
			best = i
		}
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
