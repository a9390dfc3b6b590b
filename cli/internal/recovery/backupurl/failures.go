package backupurl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

// warningPause is the least time between two warnings of retries.
const warningPause = 5 * time.Second

// WithWarnings returns a context in which a bucket prints to w that it repeats requests, and Locate
// prints which histories it passes over.
func WithWarnings(ctx context.Context, w io.Writer) context.Context {
	if ctx.Value(noticesKey{}) == nil {
		ctx = context.WithValue(ctx, noticesKey{}, &notices{w: w})
	}
	var mu sync.Mutex
	var last time.Time
	return archive.OnRetry(ctx, func(failure error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) >= warningPause {
			last = time.Now()
			progress.Interrupt(w)
			quote.Fprintf(w, "warning: %v; retrying\n", failure)
		}
	})
}

// notices is the value of noticesKey in a context.
type notices struct {
	w       io.Writer
	printed sync.Map // of lines
}

type noticesKey struct{}

// notify prints a line to the writer of WithWarnings, once: a command locates a backup many times.
func notify(ctx context.Context, format string, args ...any) {
	n, ok := ctx.Value(noticesKey{}).(*notices)
	if !ok {
		return
	}
	line := quote.Sprintf(format, args...)
	if _, isPrinted := n.printed.LoadOrStore(line, true); !isPrinted {
		progress.Interrupt(n.w)
		fmt.Fprintln(n.w, line)
	}
}

// StoreFailure returns err if the store cannot be used, and otherwise nil. Whoever passes over a
// damaged file must not pass over that.
func StoreFailure(err error) error {
	if errors.Is(err, archive.ErrNoAnswer) || errors.Is(err, s3.ErrNoCredentials) {
		return err
	}
	return nil
}

// ExitError makes missing credentials an error of usage.
func ExitError(err error) error {
	if errors.Is(err, s3.ErrNoCredentials) {
		return exit.Mark(err, exit.ErrUsage)
	}
	return err
}
