package guard

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

func TestWaitingCommandsCountInTheQuotaOfBytes(t *testing.T) {
	inWorld(t, func(w *world) {
		ann, bob := w.addUser("ann", access.Read), w.addUser("bob", access.Read)
		w.change(access.Change{Op: access.SetQuota, User: "ann", Quota: access.Quota{Bytes: 1000}})
		w.enable()
		wait := func(who *core.Credentials, bytes int, fits bool) (end func()) {
			w.t.Helper()
			end, err := w.guard.CountWaiting(core.WithCredentials(w.t.Context(), who), bytes)
			if (err == nil) != fits || err != nil && !errors.Is(err, access.ErrQuota) {
				w.t.Fatalf("%d bytes: got %v, want room: %t", bytes, err, fits)
			}
			return end
		}
		wait(ann, 5000, true)() // a single one always fits
		end := wait(ann, 600, true)
		wait(ann, 400, true)
		wait(ann, 1, false)
		wait(bob, 5000, true)
		w.want(ann, read, "ok")
		end()
		wait(ann, 600, true)
	})
}
