package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestNoNodeShowsALockWhoseTimeIsOver queries a lock repeatedly without writing. No query that
// begins after its expiry may return an owner.
func TestNoNodeShowsALockWhoseTimeIsOver(t *testing.T) {
	script, err := filepath.Abs("../../../../examples/lock/lock.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 3, "--script", script, "--heartbeat", "50ms", "--election", "150ms")
	for i := range 6 {
		name := fmt.Sprint("lock", i)
		c.Client(t, "call", "acquire", name, "ann", "300").Want(t, exit.OK, "")
		over := time.Now().Add(300 * time.Millisecond) // the latest time of the expiry
		for {
			late := time.Now().After(over)
			o := c.Client(t, "query", "owner", name)
			if o.Code != exit.OK {
				t.Fatalf("%d: %s", o.Code, o.Err)
			}
			if late {
				o.Want(t, exit.OK, "(nil)")
				break
			}
		}
	}
	c.Settled(t, 3)
}
