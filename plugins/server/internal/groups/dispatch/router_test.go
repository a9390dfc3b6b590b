package dispatch

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

type errorsByToken map[uint64]error

func (e errorsByToken) Replied(token uint64, r core.Reply) { e[token] = r.Err }

func TestNoCommandIsRelayedBelowTheServedLevel(t *testing.T) {
	router, got := NewRouter(Config{IsServed: func() bool { return false }}), errorsByToken{}
	kinds := []core.RequestKind{core.RequestCommand, core.RequestSession, core.RequestStamped}
	for _, kind := range kinds {
		router.relay([]core.Request{{Kind: kind, Group: 2, Token: uint64(kind), Caller: got}})
		if err := got[uint64(kind)]; !errors.Is(err, core.ErrNotLeader) {
			t.Errorf("kind %d: got %v, want a refusal", kind, err)
		}
	}
}
