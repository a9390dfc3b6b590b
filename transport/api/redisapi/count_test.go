package redisapi

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/access"
)

func TestPublishInAScriptCountsItsReceivers(t *testing.T) {
	withRedis(t, func(n *node) {
		const publish = `eval return(redis.call(ARGV[1],ARGV[2],1)) 0 publish `
		c, first := n.dial(), n.dial()
		c.say(publish+"news", ":0")
		first.say("subscribe news", "*3 …")
		n.dial().say("subscribe news", "*3 …")
		n.dial().say("psubscribe n*", "*3 …")
		n.dial().say("psubscribe *s", "*3 …")
		n.dial().say("psubscribe newsletter*", "*3 …")
		c.say(publish+"none", ":1")
		c.say(publish+"other", ":0")
		first.say("unsubscribe news", "*3 …")
		c.say("pubsub numsub news", "*2 … :1")
		c.say(publish+"news", ":3")
	})
}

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
