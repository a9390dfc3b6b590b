package requests

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// tally records the tokens of the requests that it gets, and of those that are refused.
type tally struct {
	core.Service
	passed, refused []uint64
}

func (t *tally) Submit(requests []core.Request) {
	for _, r := range requests {
		t.passed = append(t.passed, r.Token)
	}
}

func (t *tally) Replied(token uint64, r core.Reply) {
	if r.Result.Failure != nil {
		t.refused = append(t.refused, token)
	}
}

func TestPurgeIsNotRelayed(t *testing.T) {
	var got tally
	var requests []core.Request
	for i, data := range []string{`{}`, `{"purge":3}`, `{"from":1,"to":1}`} {
		requests = append(requests,
			core.Request{Kind: core.RequestLog, Data: []byte(data), Token: uint64(i), Caller: &got})
	}
	WithoutPurges(&got).Submit(requests)
	if !slices.Equal(got.passed, []uint64{0, 2}) || !slices.Equal(got.refused, []uint64{1}) {
		t.Errorf("got %+v", got)
	}
}
