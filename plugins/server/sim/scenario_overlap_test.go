package sim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// readInLoops lets callers read at a host, with pauses of up to four latencies. It returns the mean
// trips of a read, and the messages per read.
func (s *stage) readInLoops(
	id core.NodeID, callers int, latency core.Instant,
) (trips, sent float64) {
	s.Helper()
	s.w.Net.Delay = func() core.Instant { return latency }
	var reads, took core.Instant
	var read func()
	isOver := false
	read = func() {
		op := &Operation{Host: id, Name: "get", Args: []any{fmt.Sprint(reads)}, Query: true}
		s.w.Ask(op, func() {
			s.equal("fate of the query", op.Fate, Acked)
			reads, took = reads+1, took+op.Return-op.Call
			if !isOver {
				s.w.After(core.Instant(s.w.network.Int64N(int64(4*latency))), read)
			}
		})
	}
	for range callers {
		read()
	}
	s.run(200 * latency) // to warm up
	reads, took = 0, 0
	before := s.w.Report.Messages
	s.run(200 * latency)
	isOver = true
	messages := s.w.Report.Messages - before
	return float64(took) / float64(reads*latency), float64(messages) / float64(reads)
}

// TestReadsOverlapOnlyIfTheNetworkIsTheLimit reads at the leader and at a follower. A read takes
// two trips, and about one more if it waits for the read before.
func TestReadsOverlapOnlyIfTheNetworkIsTheLimit(t *testing.T) {
	for _, c := range []struct {
		callers  int
		latency  core.Instant
		overlaps bool
	}{{4, trip / 2, true}, {4, trip / 10, false}, {16, trip / 2, false}, {16, trip / 10, false}} {
		for _, id := range ids(1, 2) {
			staged(t, Options{Votes: VotesOfDisks}, 1, func(s *stage) {
				s.settle()
				trips, sent := s.readInLoops(id, c.callers, c.latency)
				s.Logf("host %d, %+v: %.2f trips and %.2f messages per read", id, c, trips, sent)
				s.equal("reads wait for no other", trips < 2.1, c.overlaps)
				s.equal("reads wait for the one before", trips > 2.7, !c.overlaps)
			})
		}
	}
}
