// Package sleep (not meant for users) waits, but no longer than a context lasts.
package sleep

import (
	"context"
	"time"
)

// For waits for d and returns nil. If ctx ends first, or has ended, it returns the error of ctx.
func For(ctx context.Context, d time.Duration) error {
	if err := ctx.Err(); err != nil || d <= 0 {
		return err
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
