package wire_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

func TestEveryKindOfClientsHasAnOp(t *testing.T) {
	for i := range 256 {
		k := core.RequestKind(i)
		switch op, isOfClients := wire.OpOf(k), k.Valid() && k != core.RequestStamped; {
		case isOfClients && (op == 0 || op.Kind() != k):
			t.Errorf("kind %d has no operation", k)
		case !isOfClients && op != 0:
			t.Errorf("kind %d, which clients cannot send, has operation %d", k, op)
		}
	}
}
