package space

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestDisksLimitKeys(t *testing.T) {
	for _, c := range []struct {
		name       string
		size, keys int64 // in MiB, as all below
		free       []int64
		want       int64
	}{
		{"empty disks", 0, 0, []int64{60, 60, 60}, 8},
		{"a follower with little room", 20, 0, []int64{44, 44, 36}, 4},
		{"the same with keys that no snapshot has", 20, 3, []int64{44, 44, 36}, 4},
		{"full disks", 20, 0, []int64{27, 27, 27}, 2},
		{"one follower filled from outside", 2, 0, []int64{60, 1, 60}, 8},
	} {
		n := newFakeNode(t)
		for i := range c.free {
			c.free[i] *= mib
		}
		n.bytes = c.size * mib
		n.next(c.free...)
		n.keys, n.log = c.keys*mib, 2
		n.next(c.free...)
		if (n.maxKeys+1)/mib != c.want {
			t.Errorf("%s: the limit is %d bytes, want %d MiB", c.name, n.maxKeys, c.want)
		}
	}
}

func TestKeptResultsNeedRoomInTheSnapshot(t *testing.T) {
	n := newFakeNode(t)
	n.log = 1000
	n.next(12*mib, 12*mib, 12*mib)
	if f := n.admit(1000); f != nil {
		t.Fatalf("without kept results: %v", f)
	}
	n.keys = 6 * mib
	n.next(12*mib, 12*mib, 12*mib)
	if f := n.admit(1000); f == nil || !strings.Contains(f.Message, "sessions take 6.0 MiB") {
		t.Errorf("got %v, want a refusal that names the kept results", f)
	}
	s := core.GroupStatus{Group: 2}
	n.AddStatus(&s)
	if s.KeptBytes != n.keys {
		t.Errorf("the status has %d kept bytes, want %d", s.KeptBytes, n.keys)
	}
}
