package connect

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSearchForATargetWaitsOnceForAHangingNode(t *testing.T) {
	members := []core.MemberStatus{{ID: 1, Addr: "a:9001"}, {ID: 2, Addr: "b:9002", API: "b:2"}}
	h := hosts{statuses: map[string]core.NodeStatus{
		"a:1": {Node: 1, Groups: []core.GroupStatus{{Group: core.DefaultGroup, Members: members}}},
	}}
	for line, want := range map[string]string{
		"--target 1 --endpoints a:1,b:1":                  "a:1",
		"--target 2 --endpoints a:1,2=b:1 --timeout 1s":   "b:1",
		"--target 2 --endpoints a:1,b:1,c:1 --timeout 1s": "b:2",
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			runWith(t, h.env(), line, func(o Options) {
				if took := time.Since(began); o.Target != want || took > time.Second {
					t.Errorf("%s: got %s after %v, want %s after 1s", line, o.Target, took, want)
				}
			})
		})
	}
}
