package load

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/compare/system"
)

// Steadied is the result of writes at a fixed rate.
type Steadied struct {
	Longest time.Duration // from the due time to the acknowledgement
	P99     time.Duration
	Count   int
	Errors  int
	Cause   error // of the first
}

// Steady writes at a fixed rate, independent of acknowledgements, until done is closed. It waits
// for all writes.
func Steady(t system.Target, s Setting, rate int, done <-chan struct{}) Steadied {
	type due struct {
		future system.Future
		at     time.Time
	}
	const room = 1 << 16 // more than the concurrent writes
	open := make(chan due, room)
	var times []time.Duration
	var r Steadied
	var settling sync.WaitGroup
	settling.Go(func() { // ends when open is closed
		for d := range open {
			err := d.future.Wait()
			times = append(times, time.Since(d.at))
			if err != nil {
				r.Errors++
				r.Cause = cmp.Or(r.Cause, err)
			}
		}
	})
	value, begin := payload(s), time.Now()
	for n := 0; ; n++ {
		at := begin.Add(time.Duration(n) * time.Second / time.Duration(rate))
		timer := time.NewTimer(time.Until(at))
		select {
		case <-done:
			timer.Stop()
			close(open)
			settling.Wait()
			return r.sum(times)
		case <-timer.C:
		}
		// The step is coprime to the number of keys, so that all keys are written.
		open <- due{started(t.Put(key(n*7919%s.Keys), value)), at}
	}
}

func (r Steadied) sum(times []time.Duration) Steadied {
	if r.Count = len(times); r.Count > 0 {
		slices.Sort(times)
		r.P99, r.Longest = times[len(times)*99/100], times[len(times)-1]
	}
	return r
}
