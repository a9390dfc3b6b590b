package session

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// The limits of sessions and keys are checked once every evictEvery entries, which is too rare for
// large results. These limits hold at each entry. All replicas must use the same values.
const (
	largeValueBytes = 4 << 20   // a result is large if it has more
	maxLargeBytes   = 512 << 20 // of the large results of all sessions, and of those of all keys
)

// largeResults counts the large results of a table. Results arrive only at the end of a batch, when
// later entries have changed the table. So it notes for each staged command what the table would
// hold if the entries were applied one by one.
type largeResults struct {
	bytes  int
	staged []stagedResult
}

type stagedResult struct {
	before int // largeResults.bytes when its command was staged
	until  int // number of staged commands when its record was deleted; zero: it was not
	bytes  int // bytes that it added
}

// count adds a recorded result if sign is 1, and subtracts it if sign is -1.
func (l *largeResults) count(r *core.Result, sign int) {
	if len(r.Value) > largeValueBytes {
		l.bytes += sign * len(r.Value)
	}
}

// stage notes a command, and returns its position in staged.
func (l *largeResults) stage() int32 {
	l.staged = append(l.staged, stagedResult{before: l.bytes})
	return int32(len(l.staged) - 1)
}

// reset is called when all staged commands have their results.
func (l *largeResults) reset() { l.staged = l.staged[:0] }

// drop notes that the record of a staged command was deleted.
func (l *largeResults) drop(at int32) { l.staged[at].until = len(l.staged) }

// admit returns what is recorded for the result of a staged command. It is called in their order.
func (l *largeResults) admit(at int32, r core.Result) core.Result {
	if len(r.Value) <= largeValueBytes {
		return r
	}
	held := l.staged[at].before
	for _, earlier := range l.staged[:at] {
		if earlier.until == 0 || earlier.until > int(at) {
			held += earlier.bytes
		}
	}
	if held+len(r.Value) > maxLargeBytes {
		return failure(CodeReply, fmt.Sprintf(replyTooLarge+"%d bytes and was not kept: large "+
			"replies have at most %d bytes together", len(r.Value), maxLargeBytes))
	}
	l.staged[at].bytes = len(r.Value)
	return r
}
