package machinesim

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestCancelledRemovalOfReplicasKeepsThem(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 2, 3, 4)
	s.host(4).stop()
	s.wait(second / 2)
	s.do(directory.Change{
		Op: directory.OpResize, Group: id, Epoch: s.truth.Group(id).Epoch,
		Replicas: []core.NodeID{4}, Leader: 4,
	})
	s.wait(5 * second)
	s.do(directory.Change{Op: directory.OpCancel})
	s.await("end of the move", func() bool { return !s.truth.IsMoving() })
	s.host(4).start()
	s.end()
	s.wantReplicas(id, 2, 3, 4)
}
