package redisapi

import (
	"testing"
	"time"
)

func TestClientMayTurnRepliesOff(t *testing.T) {
	withRedis(t, func(n *node) {
		c, other := n.dial(), n.dial()
		c.say("incr n; client reply skip; incr n; incr n", ":1 :3")
		c.say("incr n; client reply off; incr n; nothing; client reply skip; ping", ":4")
		c.say("multi; incr n; exec; ping", "")
		c.say("incr n; client reply on; get n", "+OK $1 7")
		c.say("client reply maybe; multi; client reply off; exec", "-ERR … +OK -ERR … -EXECABORT …")
		c.say("client reply off; incr n; subscribe a; ping", "*3 $9 subscribe $1 a :1")
		other.say("publish a x", ":1")
		c.hear(time.Second, "*3 $7 message $1 a $1 x")
		c.say("reset; ping", "+RESET +PONG")
	})
}
