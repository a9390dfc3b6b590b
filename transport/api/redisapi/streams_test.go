package redisapi

import (
	"testing"
	"time"
)

func TestReadOfAStreamWaitsForWhatFollowsItsFirstCall(t *testing.T) {
	withRedis(t, func(n *node) {
		c, second, third := n.dial(), n.dial(), n.dial()
		c.say("xadd s 1 a old", "$3 1-0")
		third.say("hello 3", "%…")
		second.say("xread block 0 streams other s $ $; ping", "")
		third.say("xread block 0 streams s $", "")
		c.say("multi; xadd s 2 a lost; set s text; exec; del s", "… :1")
		c.say("xadd s 3 a new", "$3 3-0")
		const entries = "$1 s *1 *2 $3 3-0 *2 $1 a $3 new"
		second.hear(time.Second, "*1 *2 "+entries+" +PONG")
		third.hear(time.Second, "%1 "+entries)
		second.say("xread block 1000 streams s $", "")
		second.hear(time.Second, "*-1")
	})
}

func TestEntryGoesToOneWaitingConsumer(t *testing.T) {
	withRedis(t, func(n *node) {
		c, ann, bo := n.dial(), n.dial(), n.dial()
		c.say("xgroup create s g $ mkstream", "+OK")
		ann.say("xreadgroup group g ann block 0 streams s >", "")
		bo.say("xreadgroup group g bo block 0 streams s >", "")
		c.say("xadd s 1 a b", "$3 1-0")
		ann.hear(time.Second, "*1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 b")
		bo.hear(time.Second, "")
		c.say("xpending s g; xgroup destroy s g", "*4 :1 $3 1-0 $3 1-0 *1 *2 $3 ann $1 1 :1")
		bo.hear(time.Second, "-NOGROUP …")
		ann.say("xgroup create s g $; xreadgroup group g ann block 0 streams s >", "+OK")
		c.say("del s", ":1")
		ann.hear(time.Second, "-UNBLOCKED the stream key no longer exists")
	})
}
