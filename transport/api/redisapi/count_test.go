package redisapi

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/access"
)

// A user may lose a right between a command and the query for its count.
func TestRefusedCountIsNotReplacedByThatOfOneServer(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		n.dial().say("subscribe a", "*3 …")
		n.refusal.Store(access.Forbidden("ann", access.Operation("status")))
		for _, command := range []string{"numsub a", "channels", "numpat"} {
			c.say("pubsub "+command, "-NOPERM user ann may not read the status")
		}
		n.refusal.Store(access.Forbidden("ann", access.Operation(access.Describe)))
		c.say("publish a x", "-ERR the command was carried out, but its receivers are not known: …")
	})
}
