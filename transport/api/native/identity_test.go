package native

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

func TestEveryOperationHasARule(t *testing.T) {
	n := 0
	for route := range api.Rules {
		if strings.HasPrefix(route, "native ") {
			n++
		}
	}
	want := 1 // wire.OpStatus
	for op := range wire.Op(255) {
		if kind := op.Kind(); kind != 0 && wire.OpOf(kind) == op {
			want++
		}
	}
	if n != want {
		t.Errorf("api.Rules has %d operations, want %d", n, want)
	}
}
