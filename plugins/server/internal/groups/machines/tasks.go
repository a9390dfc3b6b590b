package machines

import (
	"context"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

const (
	// maxTasks is the maximum number of requests about machines or members that a node works on.
	maxTasks = 256
	// taskTime bounds such a request if it has no deadline.
	taskTime = time.Minute
)

// tasks runs the requests that take several steps, each on its own goroutine.
type tasks struct {
	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	count int
}

func newTasks() *tasks {
	ctx, cancel := context.WithCancel(context.Background())
	return &tasks{ctx: ctx, cancel: cancel}
}

// run answers a request with f by its deadline, or refuses the request.
func (t *tasks) run(r core.Request, f func(context.Context)) {
	if err := t.begin(); err != nil {
		answer.With(&r, nil, err)
		return
	}
	end := time.Now().Add(taskTime)
	if r.Deadline != 0 {
		end = time.Unix(0, r.Deadline)
	}
	go func() { // ended by the deadline, or by Close
		defer t.end()
		ctx, cancel := context.WithDeadline(t.ctx, end)
		defer cancel()
		f(ctx)
	}()
}

func (t *tasks) begin() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ctx.Err() != nil:
		return core.ErrClosed
	case t.count == maxTasks:
		return core.ErrBusy
	}
	t.count++
	t.running.Add(1)
	return nil
}

func (t *tasks) end() {
	t.mu.Lock()
	t.count--
	t.mu.Unlock()
	t.running.Done()
}

// Close ends the requests, and waits until they are answered.
func (t *tasks) Close() error {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.running.Wait()
	return nil
}
