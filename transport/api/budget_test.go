package api_test

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

func TestReplyOfACommandIsRefusedLastAndNeverAsBusy(t *testing.T) {
	const limit, large = 1 << 20, core.SmallBytes + 1
	for _, c := range []struct {
		used, size     int
		query, command error
	}{
		{limit - large, large, nil, nil},
		{limit, large, core.ErrBusy, nil},
		{limit/4*5 + 1, large, core.ErrBusy, api.ErrReplyTooLarge},
		{limit + 1, core.SmallBytes, nil, nil},
	} {
		take := func(kind core.RequestKind) error {
			h := core.Hold{Budget: core.NewBudget(limit)}
			h.Budget.Add(c.used)
			return api.TakeReply(&h, kind, c.size, c.size)
		}
		query, command := take(core.RequestQuery), take(core.RequestCommand)
		if !errors.Is(query, c.query) || !errors.Is(command, c.command) {
			t.Errorf("%+v: got %v and %v", c, query, command)
		}
	}
}
