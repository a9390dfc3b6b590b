package port

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestBurstOfOneUserLeavesRoomForOthersOnItsHost(t *testing.T) {
	const limit = 16
	for _, c := range []struct {
		name                     string
		hasUsers, speaks, claims bool
		want                     bool
	}{
		{"its credentials are read later", true, true, true, true},
		{"it is silent", true, false, false, true},
		{"it is anonymous", true, true, false, false},
		{"there are no users", false, false, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := New(noListener{}, Config{MaxConns: limit})
			defer p.Close()
			served, bob := p.Share(core.Protocol{}), &core.Credentials{Token: "bob"}
			connect := func(n int, speaks bool) {
				ours, theirs := net.Pipe()
				t.Cleanup(func() { _ = ours.Close() })
				p.Route(remote{theirs, fmt.Sprint("10.0.0.1:", 1+n)})
				if speaks {
					_, _ = ours.Write([]byte("TLK"))
				}
				synctest.Wait()
			}
			connect(0, true)
			if first, _ := served.Accept(); c.hasUsers {
				first.(*conn).Claim(bob)
			}
			for n := 1; n < limit; n++ {
				connect(n, c.speaks)
			}
			connect(limit, true)
			for n := 1; n < limit && c.speaks; n++ {
				if link, _ := served.Accept(); c.claims {
					link.(*conn).Claim(bob)
				}
			}
			select {
			case <-served.(*share).conns:
				if open, _ := p.Connections(); !c.want || open != limit {
					t.Errorf("%s: the connection is served, as one of %d", c.name, open)
				}
			case <-time.After(time.Second):
				if c.want {
					t.Errorf("%s: the connection of another user is refused", c.name)
				}
			}
		})
	}
}
