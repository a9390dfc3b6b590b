package records

import (
	"context"
	"fmt"
	"time"
)

// Promise sets how long the next incarnation refuses votes after its start, and after a message
// from a leader. If the previous incarnation has promised more, a leader may still rely on that, so
// Promise waits for the difference. It must be called before Begin, which records the promise.
func (r *Records) Promise(ctx context.Context, length time.Duration) error {
	if rest := r.runs.Promise - length; rest > 0 {
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return fmt.Errorf("wait for the end of an earlier lease: %w", context.Cause(ctx))
		}
	}
	r.runs.Promise = length
	return nil
}
