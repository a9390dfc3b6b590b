package client

import (
	"bytes"
	"context"
	"sync"
	"time"
)

const (
	// evaluation begins the query @eval, which may run for half a minute. It is not sent to the next
	// node merely because it takes long.
	evaluation = "\x92\xa5@eval"
	// These begin the query @invariant for a push and for a rollback. It counts as an evaluation.
	pushCheck, rollbackCheck = "\x94\xaa@invariant", "\x95\xaa@invariant"
	// evaluationTime bounds a forwarded evaluation whose client has named no deadline.
	evaluationTime = time.Minute
	// leavePause is the time between two checks that the client of a forwarded evaluation still waits.
	leavePause = 100 * time.Millisecond
)

func isEvaluation(query []byte) bool {
	return bytes.HasPrefix(query, []byte(evaluation)) || bytes.HasPrefix(query, []byte(pushCheck)) ||
		bytes.HasPrefix(query, []byte(rollbackCheck))
}

// watch returns a context that is cancelled soon after the client of d has left, and the function
// that replaces done. Other requests notice that between their attempts.
func (d due) watch(done func(Reply, error)) (context.Context, func(Reply, error)) {
	if d.at.IsZero() {
		d.at = time.Now().Add(evaluationTime)
	}
	ctx, cancel := context.WithDeadline(context.Background(), d.at)
	var mu sync.Mutex // a Leaver must not be asked after the reply
	go func() {       // ends with ctx
		for wait(ctx, leavePause, nil) == errExpired {
			mu.Lock()
			if ctx.Err() == nil && d.Err() != nil {
				cancel()
			}
			mu.Unlock()
		}
	}()
	return ctx, func(reply Reply, err error) {
		mu.Lock()
		cancel()
		mu.Unlock()
		done(reply, err)
	}
}
