package redisapi

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/internal/hosttest"
)

func TestNamedMachineIsServedWhileItExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosttest.New(t)
		n := &node{t: t, server: New(Config{Machine: "cache"}, Node{}), links: make(chan net.Conn)}
		served := make(chan error)
		go func() { served <- n.server.Serve(n, h) }()

		early := n.dial()
		early.say("select 1; set k 0", "-LOADING …does not exist… -LOADING … create")
		h.Create("cache", scripting.NewestRedis())
		first, subscriber, blocked := n.dial(), n.dial(), n.dial()
		early.hear(time.Second, "EOF")
		subscriber.say("subscribe news", "*3 … :1")
		blocked.say("blpop jobs 0", "")
		first.say("set k 1; rpush jobs a; publish news b", "+OK :1 :1")
		first.say("info server", "… machine:cache")
		subscriber.hear(time.Second, "*3 $7 message $4 news $1 b")
		blocked.hear(time.Second, "*2 $4 jobs $1 a")
		blocked.say("blpop jobs 0", "")

		h.Create("cache", scripting.NewestRedis())
		for _, p := range []peer{first, subscriber, blocked} {
			p.hear(2*droppedGrace, "EOF")
		}
		second := n.dial()
		second.say("get k", "$-1")
		h.Drop("cache")
		second.hear(2*droppedGrace, "EOF")
		h.Doubt(errors.New("not caught up"))
		n.dial().say("ping", "-LOADING … not available yet")

		if err := errors.Join(n.server.Drain(t.Context()), <-served); err != nil {
			t.Error(err)
		}
		if left := n.server.budget.Used(); left != 0 {
			t.Errorf("%d bytes are left", left)
		}
	})
}

func TestNameOfTheMachineIsChecked(t *testing.T) {
	for name, isValid := range map[string]bool{"": true, "default": true, "a-1": true, "A": false} {
		if err := (Config{Machine: name}).Validate(); (err == nil) != isValid {
			t.Errorf("%q: got %v", name, err)
		}
	}
}
