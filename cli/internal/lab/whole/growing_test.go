package whole

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// join adds nodes that join node 1.
func (o operator) join(ids ...core.NodeID) {
	for _, id := range ids {
		h := o.Host(id)
		h.Peers, h.Join = []core.NodeID{1}, true
		o.says("1", fmt.Sprint("cluster add ", id, " ", h.PeerAddr()), "--join")
		h.Start()
		o.Pass(5 * time.Second)
	}
}

// awaitReplicas checks the number of replicas that a machine has after a while without commands.
func (o operator) awaitReplicas(name string, want int) *directory.Group {
	o.Pass(20 * time.Second)
	var d directory.Directory
	o.Check(o.Ask(1, directory.Request{Verb: directory.List}, &d))
	g := d.Find(name, directory.Ready)
	if len(g.Replicas) != want || g.IsMoving() {
		o.Check(fmt.Errorf("got %s, want %d replicas", directory.Encode(g), want))
	}
	return g
}

func TestMachinesGrowWithTheCluster(t *testing.T) {
	withHosting(t, Options{Nodes: 1}, func(t *testing.T, h hosting) {
		o := operator(h)
		o.says("1", "machine create shop --script kv", "OK")
		o.says("1", "machine create tenant --like shop", "OK")
		o.says("1", "machine create cache --script kv --replicas 1", "OK")
		o.says("1", "put order tea --on-machine shop", "OK")
		o.join(2)
		o.awaitReplicas("shop", 1)
		o.join(3)
		for name, want := range map[string]int{"shop": 3, "tenant": 3, "cache": 1} {
			o.awaitReplicas(name, want)
		}
		o.Host(1).Stop()
		o.Pass(5 * time.Second)
		o.says("23", "get order --on-machine shop", "tea")
	})
}

func TestMachineRegainsTheReplicasThatARemovalTook(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		o := operator(h)
		o.says("1", "machine create shop --script kv --replicas 5", "OK")
		o.says("1", "cluster remove 4 5", "OK")
		o.Host(4).Stop()
		o.Host(5).Stop()
		o.awaitReplicas("shop", 3)
		o.says("123", "cluster why", "nothing is wrong")
		o.join(6, 7)
		o.awaitReplicas("shop", 5)
	})
}
