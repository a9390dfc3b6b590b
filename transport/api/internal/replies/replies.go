// Package replies decides whether an API may allocate the buffer of a reply. It adds the memory
// limit of the process to the budget of api.TakeReply.
package replies

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/transport/api"
)

var errNoMemory = fmt.Errorf("%w: this node has no memory for the reply now", core.ErrBusy)

// Allocate is api.TakeReply for a new buffer of bufferBytes. Near the memory limit it first waits
// for a garbage collection, so core.Caller.Replied must not call it.
func Allocate(h *core.Hold, kind core.RequestKind, n, size, bufferBytes int) error {
	if !garbage.Prepare(bufferBytes) && kind.IsHarmless() {
		return errNoMemory
	}
	return api.TakeReply(h, kind, n, size)
}
