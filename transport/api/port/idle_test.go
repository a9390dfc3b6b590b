package port

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// withPhases runs a test with a function that connects from a new host.
func withPhases(t *testing.T, c Config, test func(p *Port, connect func(Phase) *conn)) {
	synctest.Test(t, func(t *testing.T) {
		c.HasPhases = true
		p, n := New(noListener{}, c), 0
		defer p.Close()
		served := p.Share(core.Protocol{Probes: true}).(*share).conns
		test(p, func(phase Phase) *conn {
			ours, theirs := net.Pipe()
			n++
			p.Route(remote{theirs, fmt.Sprint("10.0.0.", n, ":1")})
			_, _ = ours.Write([]byte("GET"))
			link := <-served
			ActivityOf(link).Enter(phase)
			<-time.After(time.Millisecond)
			return link.(*conn)
		})
	})
}

func TestIdleAndThenStalledConnectionsGiveWay(t *testing.T) {
	withPhases(t, Config{MaxConns: 4}, func(p *Port, connect func(Phase) *conn) {
		working, stalled := connect(Working), connect(Waiting)
		<-time.After(stallTime)
		newer, older := connect(Waiting), connect(Idle)
		newer.activity.Enter(Idle)
		for i, victim := range []*conn{older, newer, stalled} {
			if c := connect(Waiting); c.isExcess || victim.isOpen() ||
				victim.activity.Enter(Working) {
				t.Errorf("connection %d has not given way", i)
			}
		}
		if !connect(Waiting).isExcess || !working.isOpen() {
			t.Error("a connection that works, or has just begun, has given way")
		}
		if idle, others := p.Evictions(); idle != 2 || others != 1 {
			t.Errorf("got %d and %d evictions", idle, others)
		}
	})
}

func TestPortLeavesFilesToTheOtherPorts(t *testing.T) {
	c := Config{MaxConns: 100, MaxInProcess: 16, Budget: core.NewBudget(0)}
	withPhases(t, c, func(p *Port, connect func(Phase) *conn) {
		for range 20 {
			connect(Idle)
		}
		for _, step := range [][2]int{{0, 16}, {10, 6}, {10, 16 / keptShare}} {
			c.Budget.AddConnections(step[0])
			p.Trim()
			if open, limit := p.Connections(); open != step[1] || limit != open {
				t.Errorf("got %d connections of %d, want %d", open, limit, step[1])
			}
		}
	})
}
