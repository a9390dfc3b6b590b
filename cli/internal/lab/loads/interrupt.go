package loads

import (
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// interruptible runs raft-client. A fault may begin meanwhile, and the operator may interrupt it.
func interruptible(w *whole.World, words ...string) (isDisturbed bool, err error) {
	limit := whole.Pick(w, 4*time.Second, 4*time.Second, w.Between(1, time.Second)>>w.Rand.IntN(6))
	done := make(chan error, 1)
	go func() { // ends after limit
		_, err := w.Operate(limit, words...)
		done <- err
	}()
	if isDisturbed = w.Rand.IntN(4) == 0; isDisturbed {
		w.Pass(w.Between(0, 300*time.Millisecond) >> w.Rand.IntN(6))
		w.Disturb()
	}
	err = <-done
	w.Note("  %v: %.300v", words, err)
	return isDisturbed, err
}
