package server

import (
	"context"
	"testing"
	"time"
)

func TestRestartWithoutLeasesWaitsForTheEarlierPromise(t *testing.T) {
	c := aloneWith(t.TempDir(), "")
	run := func() time.Duration {
		began := time.Now()
		n, err := Start(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		return took
	}
	const promise = 700 * time.Millisecond
	c.ClockDrift, c.Election = 1000, promise
	run()
	c.ClockDrift, c.Election = 0, 0
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if err := Run(stopped, c); err != nil {
		t.Errorf("a stop during the wait: %v", err)
	}
	if took := run(); took < promise {
		t.Errorf("the start took %v, want at least %v", took, promise)
	}
}
