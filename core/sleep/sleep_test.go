package sleep_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	for _, c := range []struct {
		name                string
		length, limit, took time.Duration
		want                error
	}{
		{"time", time.Second, time.Minute, time.Second, nil},
		{"context", time.Minute, time.Second, time.Second, context.DeadlineExceeded},
		{"no time", -time.Second, time.Minute, 0, nil},
		{"ended context", 0, 0, 0, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			began := time.Now()
			err := sleep.For(ctx, c.length)
			if took := time.Since(began); took != c.took || !errors.Is(err, c.want) {
				t.Errorf("%s: got %v after %v, want %v after %v", c.name, err, took, c.want, c.took)
			}
		})
	}
}
