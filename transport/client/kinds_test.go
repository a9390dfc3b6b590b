package client

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

func TestOperationsThatAreSentOnce(t *testing.T) {
	once := []wire.Op{wire.OpCommand, wire.OpChange, wire.OpTransfer}
	ofCluster := []wire.Op{wire.OpAccess, wire.OpDirectory}
	for i := range 256 {
		x := &task{op: wire.Op(i)}
		if got := x.once(); got != slices.Contains(once, x.op) {
			t.Errorf("operation %d: is sent once: got %t", i, got)
		}
		if got := x.isAboutCluster(); got != slices.Contains(ofCluster, x.op) {
			t.Errorf("operation %d: is about the cluster: got %t", i, got)
		}
		x.isChange = true
		if x.isAboutCluster() && !x.once() {
			t.Errorf("operation %d: a change is sent again", i)
		}
	}
}
