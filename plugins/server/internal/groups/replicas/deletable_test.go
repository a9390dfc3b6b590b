package replicas

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// answering is a service that answers each request with an error.
type answering struct {
	core.Service
	err error
}

func (a answering) Submit(requests []core.Request) { answer.All(requests, a.err) }

func TestRequestsToADeletedReplicaCanBeRepeated(t *testing.T) {
	for _, c := range []struct {
		isOpen    bool
		err, want error
	}{
		{false, core.ErrClosed, core.ErrNotLeader}, {false, core.ErrNoGroup, core.ErrNotLeader},
		{false, core.ErrUnknownOutcome, core.ErrUnknownOutcome}, {true, core.ErrClosed, core.ErrClosed},
	} {
		r, got := new(Replica), heard{}
		r.isOpen.Store(c.isOpen)
		deletable{answering{err: c.err}, r, new(pools)}.Submit([]core.Request{{Token: 3, Caller: got}})
		if !errors.Is(got[3].Err, c.want) {
			t.Errorf("%+v: got %v", c, got[3].Err)
		}
	}
}
