package records

import (
	"context"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

// ErrInterrupted is the error of a start whose context has ended. Nothing has changed then.
var ErrInterrupted = fmt.Errorf("the node was stopped while it was starting: %w", context.Canceled)

// Promise sets how long the next incarnation refuses votes after its start, and after a message
// from a leader. If the previous incarnation has promised more, a leader may still rely on that, so
// Promise waits for the difference. It must be called before Begin, which records the promise.
func (r *Records) Promise(ctx context.Context, length time.Duration) error {
	if rest := r.runs.Promise - length; rest > 0 && sleep.For(ctx, rest) != nil {
		return ErrInterrupted
	}
	r.runs.Promise = length
	return nil
}
