package transporttest_test

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/tcp"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// This runs the first check on the transport tcp. A test calls suite.Run(t).
func ExampleSuite_Verify() {
	open := func(n transporttest.Node, inbox core.Inbox) (core.Transport, core.Addr, error) {
		t, err := tcp.Open(tcp.Config{
			Node: n.ID, Cluster: n.Cluster, Listen: cmp.Or(string(n.Addr), "127.0.0.1:0"),
		}, inbox)
		if err != nil {
			return nil, "", err
		}
		return t, t.Addr(), nil
	}
	suite := transporttest.Suite{Open: open}
	check := transporttest.Checks()[0]
	fmt.Println(check.Name, suite.Verify(check))
	// Output: Order <nil>
}
