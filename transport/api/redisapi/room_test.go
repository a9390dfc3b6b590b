package redisapi

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

var diskFull = &core.Failure{Code: core.CodeDiskFull, Message: "no room"}

func TestClientsBlockOnAFullDisk(t *testing.T) {
	withRedis(t, func(n *node) {
		m, c := n.machine.Inner().(*scripting.Machine), n.dial()
		m.SetBound(0, diskFull)
		c.say("set k v", "-OOM no room")
		waiter := n.blocked("blpop l 0")
		waiter.hear(time.Second, "")
		m.SetBound(0, nil)
		c.say("rpush l a", ":1")
		waiter.hear(time.Second, "*2 $1 l $1 a")
	})
}

func TestLogWithoutRoomRefusesNoSubscriptionAndNoRead(t *testing.T) {
	withRedis(t, func(n *node) {
		c := n.dial()
		c.say("set k v", "+OK")
		n.noRoom.Store(true)
		n.dial().say("subscribe a", "*3 …")
		c.say("get k; set l v; get k", "$1 v -OOM no room $1 v")
	})
}
