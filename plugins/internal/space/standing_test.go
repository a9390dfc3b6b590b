package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

func TestStandingBoundIsReplacedOnlyIfTheRoomHasChanged(t *testing.T) {
	const size = 10_000
	with := func(growth, peak int64, code string) *session.Bound {
		return &session.Bound{
			Bytes: size + growth, Refusal: core.Failure{Code: code},
			Memory: session.MemoryBound{Exempt: 2 * size, Peak: size + peak, Results: 500},
		}
	}
	held := renew(nil, with(1600, 3200, "full"), size, false)
	if held.Bytes != size+1500 || held.Memory.Peak != size+3000 {
		t.Errorf("got %+v, want a sixteenth less room", held)
	}
	for name, c := range map[string]struct {
		want           *session.Bound
		isExact, stays bool
	}{
		"the same room":        {with(1600, 3200, "full"), false, true},
		"a little less":        {with(1500, 3000, "full"), false, true},
		"a little more":        {with(1700, 3400, "full"), false, true},
		"less than is held":    {with(1499, 3200, "full"), false, false},
		"much more":            {with(1800, 3200, "full"), false, false},
		"less for calls":       {with(1600, 2999, "full"), false, false},
		"much more for calls":  {with(1600, 3600, "full"), false, false},
		"another cause":        {with(1600, 3200, "other"), false, false},
		"a command needs it":   {with(1600, 3200, "full"), true, false},
		"no room":              {with(-1, 3200, "full"), false, false},
		"all nodes have a lot": {nil, false, false},
	} {
		got := renew(held, c.want, size, c.isExact)
		if (got == held) != c.stays || (got == nil) != (c.want == nil) || c.isExact && *got != *c.want {
			t.Errorf("%s: got %+v", name, got)
		}
		if got != nil && renew(got, new(*c.want), size, c.isExact) != got {
			t.Errorf("%s: the next command replaces the bound again", name)
		}
	}
}
