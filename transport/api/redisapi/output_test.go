package redisapi

import (
	"io"
	"net"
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

// narrowLink has room for three bytes in each WriteAtOnce.
type narrowLink struct {
	net.Conn
	hasty, written strings.Builder
}

func (l *narrowLink) WriteAtOnce(p []byte) int {
	l.hasty.Write(p[:min(len(p), 3)])
	n, _ := l.Write(p[:min(len(p), 3)])
	return n
}

func (l *narrowLink) Write(p []byte) (int, error) { return l.written.Write(p) }

func TestRepliesThatAreWrittenAtOnceOvertakeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end, _ := net.Pipe()
		link := &narrowLink{Conn: end}
		o := &newConn(New(Config{}, Node{}), link, 1).out
		o.send([]byte("a"))
		o.hold()
		o.push([]byte("g"))
		o.send([]byte("bcdef"))
		o.send([]byte("h"))
		go o.run() // ends with close
		synctest.Wait()
		o.send([]byte("i"))
		o.close(time.Second)
		o.send([]byte("j"))
		synctest.Wait()
		if all, hasty := link.written.String(), link.hasty.String(); all != "abcdefghi" ||
			hasty != "abcdi" || o.budget.Used() != 0 {
			t.Errorf("got %q, %q of it at once; %d bytes are counted", all, hasty, o.budget.Used())
		}
	})
}
