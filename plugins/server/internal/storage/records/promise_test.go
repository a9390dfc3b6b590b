package records

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/memory"
)

func TestStartWaitsForALongerPromiseOfThePreviousRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, store := configForTest(fsForTest(t)), memory.New()
		for _, run := range []struct {
			promise, wait time.Duration
			isStopped     bool
		}{
			{promise: 2 * time.Second},
			{promise: 5 * time.Second},
			{promise: time.Second, isStopped: true},
			{promise: time.Second, wait: 4 * time.Second},
			{promise: 0, wait: time.Second},
			{promise: 0},
		} {
			ctx, stop := context.WithCancel(t.Context())
			if run.isStopped {
				stop()
			}
			r, began := must(Open(config)), time.Now()
			err := r.Promise(ctx, run.promise)
			if err == nil {
				err = r.Begin(store, node.NewClock())
			}
			var want error
			if run.isStopped {
				want = ErrInterrupted
			}
			if waited := time.Since(began); waited != run.wait || !errors.Is(err, want) {
				t.Errorf("%+v: waited %v, %v", run, waited, err)
			}
			stop()
		}
	})
}
