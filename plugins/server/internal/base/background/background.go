// Package background runs the goroutines that a node starts and stops with itself.
package background

import (
	"context"
	"sync"
)

// Go calls run in a goroutine. stop cancels its context and waits for it.
func Go(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
