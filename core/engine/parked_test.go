package engine

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestOneUserLeavesRoomToWaitForAnIndex(t *testing.T) {
	d := newDesk(t, Config{Node: 1, ForwardTicks: 1e6}, 1)
	d.until("leader", d.leads)
	n := notes{}
	ask := func(user string, token uint64) {
		d.ask(n, core.Request{
			Kind: core.RequestQuery, Level: core.Stale, AtLeast: 1e6, User: user, Token: token,
		})
	}
	for token := range uint64(maxParked) {
		ask("bob", token)
	}
	ask("ann", maxParked)
	d.step()
	if r, ok := n[maxParked]; ok {
		t.Errorf("ann: %v", r.Err)
	}
	if len(n) != maxParked/4 || !errors.Is(n[maxParked-1].Err, errParked) {
		t.Errorf("%d of %d were refused, the last with %v", len(n), maxParked, n[maxParked-1].Err)
	}
}

func TestOneUserLeavesRoomForLargeForwards(t *testing.T) {
	f := newForwards(100)
	of := func(user string) *core.Request {
		return &core.Request{User: user, Data: make([]byte, 3<<20)}
	}
	token := uint64(0)
	for ; !f.full(of("bob")); token++ {
		f.add(token, 0, 2, of("bob"))
	}
	if token != 6 || f.full(of("ann")) {
		t.Errorf("bob has %d requests; ann is refused: %v", token, f.full(of("ann")))
	}
	for i := range token {
		f.take(i, 0)
	}
	if len(f.users) > 0 || f.shared != 0 {
		t.Errorf("left: %v of %d bytes", f.users, f.shared)
	}
}
