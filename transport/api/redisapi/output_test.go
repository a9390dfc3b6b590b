package redisapi

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowClientIsDroppedOnlyIfTheBudgetIsShort(t *testing.T) {
	withRedis(t, func(n *node) {
		value := strings.Repeat("x", 200_000)
		healthy, slow, budget := n.dial(), n.dial(), n.server.budget
		_, _ = io.WriteString(healthy, array("SET", "big", value))
		healthy.hear(time.Second, "+OK")
		_, _ = io.WriteString(slow, "GET big\r\n")
		<-time.After(10 * slowTime)
		if got := budget.Used(); got < int64(len(value)-idleBytes) {
			t.Errorf("%d bytes are counted, want the reply", got)
		}
		others := int(budget.Limit()) / 10 * 9
		budget.Add(others)
		defer budget.Add(-others)
		<-time.After(2 * slowTime)
		synctest.Wait()
		if got := budget.Used(); got != int64(others) {
			t.Errorf("%d bytes are counted, want %d", got, others)
		}
		slow.hear(time.Second, "EOF")
		healthy.say("GET big", "$200000 x…x")
	})
}

func TestExceededBudgetAllowsOnlySmallReplies(t *testing.T) {
	withRedis(t, func(n *node) {
		p, budget := n.dial(), n.server.budget
		_, _ = io.WriteString(p, array("SET", "big", strings.Repeat("x", 200_000)))
		p.hear(time.Second, "+OK")
		others := int(budget.Limit()) + 1
		budget.Add(others)
		defer budget.Add(-others)
		p.say("STRLEN big", ":200000")
		p.say("GET big", "-TRYAGAIN the command was not carried out: …more than 268435456 bytes")
	})
}
