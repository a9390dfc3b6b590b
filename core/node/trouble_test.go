package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// troubled is a transport with one trouble.
type troubled struct {
	core.Transport
	trouble core.Trouble
}

func (t troubled) Troubles() []core.Trouble { return []core.Trouble{t.trouble} }

func TestStatusHasTheCauseOfATrouble(t *testing.T) {
	most := strings.Repeat("a", core.MaxTroubleBytes)
	h := &Handler{transport: troubled{trouble: core.Trouble{
		Node: 2, Error: "no name", Cause: "unresolved_name", Unresolved: most + "b",
	}}}
	want := []core.PeerStatus{
		{Node: 2, HeardMS: -1, Error: "no name", Cause: "unresolved_name", Unresolved: most},
	}
	if got := h.peers(nil, 0); !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
