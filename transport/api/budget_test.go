package api_test

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

func TestReplyOfACommandIsRefusedLastAndNeverAsBusy(t *testing.T) {
	const limit, large = 1000, core.SmallBytes + 1
	for _, c := range []struct {
		used, size     int
		query, command error
	}{
		{limit, large, nil, nil},
		{limit + 1, large, core.ErrBusy, nil},
		{limit/4*5 + 1, large, core.ErrBusy, api.ErrReplyTooLarge},
		{2 * limit, core.SmallBytes, nil, nil},
	} {
		b, reply := core.NewBudget(limit), core.Reply{Result: core.Result{Value: make([]byte, c.size)}}
		b.Add(c.used)
		query := api.CheckReply(b, core.RequestQuery, reply)
		command := api.CheckReply(b, core.RequestCommand, reply)
		if !errors.Is(query, c.query) || !errors.Is(command, c.command) {
			t.Errorf("%+v: got %v and %v", c, query, command)
		}
	}
}
