package node

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// TestShareOfQueriesIsSentBeforeTheNextIsComputed runs two shares on one thread. The first wakes a
// goroutine that stands for the writer of a connection. The scheduler does not promise an order, so
// the test counts: without a yield, the writer comes first only after a rare preemption.
func TestShareOfQueriesIsSentBeforeTheNextIsComputed(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	pool := newGoroutines(func(func()) {}, func() {})
	defer pool.close()
	const rounds = 1000
	var overlaps atomic.Int64
	for range rounds {
		var computed atomic.Int64
		var wg sync.WaitGroup
		wg.Add(2)
		for share := range uint64(2) {
			pool.Go(Worker{Kind: WorkerQuery, Number: share}, func() func() {
				computed.Add(1)
				go func() { // the writer
					defer wg.Done()
					if computed.Load() == 1 {
						overlaps.Add(1)
					}
				}()
				return nil
			})
		}
		wg.Wait()
	}
	if n := overlaps.Load(); n < rounds/10 {
		t.Errorf("the first share was sent before the second was computed in %d of %d rounds", n, rounds)
	}
}
