package session

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// The busy user holds more sessions and more bytes than any visitor, so the rules of a full table
// would choose its sessions first.
func TestClientsThatVanishHarmNobody(t *testing.T) {
	const keptBytes = 64 << 20 // of a node with 512 MiB
	for name, c := range map[string]struct {
		users, size, perSecond int
	}{
		"page loads":      {100_000, 2000, 10_000},
		"small results":   {100_000, 10, 10_000},
		"cloud functions": {1, 2000, 5000},
	} {
		y, k := newTenants(t, core.LevelShares, 1), NewKeeper(keptBytes)
		var busy [8]uint64
		for i := range busy {
			busy[i] = y.abandon("ann", 2000)
		}
		most, mostBytes := 0, 0
		for i := range 100_000 {
			y.now, y.log = y.now+int64(time.Second)/int64(c.perSecond), nil
			if id := y.abandon(fmt.Sprint("app:", i%c.users), c.size); y.table.byID[id] == nil {
				t.Fatalf("%s: client %d has no session", name, i)
			}
			if n := uint64(i / 500); i%500 == 0 {
				for _, id := range busy {
					if f := y.do(as("ann", 3, "", y.w.call(id, n+2, n, "2000"))).Failure; f != nil {
						t.Fatalf("%s: after %d clients the busy one got %v", name, i, f)
					}
				}
			}
			y.relieve(k)
			most, mostBytes = max(most, y.Len()), max(mostBytes, y.table.bytes)
		}
		if most >= MaxSessions || mostBytes > keptBytes+keptBytes/16 {
			t.Errorf("%s: got up to %d sessions with %d bytes", name, most, mostBytes)
		}
		for range 2 { // one limit at a time
			y.now += int64(time.Minute)
			y.relieve(k)
		}
		if y.Len() > MaxSessions/4 || y.table.bytes > keptBytes/4 {
			t.Errorf("%s: %d sessions with %d bytes are left", name, y.Len(), y.table.bytes)
		}
	}
}

func TestIdleSessionsOfOneUserCostOthersNone(t *testing.T) {
	y, k := newTenants(t, core.LevelShares, 16), NewKeeper(1<<30)
	own := y.abandon("ann", 100)
	for range 2000 {
		y.abandon("app:bob", 100)
	}
	y.relieve(k)
	if y.Len() != 2001 {
		t.Errorf("got %d sessions, but none is idle yet", y.Len())
	}
	y.now += int64(time.Minute)
	y.relieve(k)
	if y.Len() != MaxSessions/16/4 || y.table.byID[own] == nil {
		t.Errorf("got %d sessions, and that of ann is %v", y.Len(), y.table.byID[own])
	}
}

func TestKeysStatusNamesWhatIsNearlyUsedUp(t *testing.T) {
	for _, c := range []struct {
		size, nodeBytes int
		want            string
	}{
		{0, 1 << 30, "1000 0 0"}, {10_000, 1 << 30, "0 268435 0"}, {1000, 100_000, "0 0 100000"},
	} {
		y, k := newTenants(t, core.LevelShares, 1000), NewKeeper(c.nodeBytes)
		var s *core.KeysStatus
		for i := 0; s == nil; i++ {
			if f := y.key("ann", fmt.Sprint(i), c.size); f != nil {
				t.Fatalf("%+v: got %v before any status", c, f)
			}
			k.Note(y.Machine)
			s = k.KeysStatus(y.Machine, y.now)
		}
		if got := fmt.Sprint(s.MaxCount, s.MaxBytes, s.MaxNodeBytes); got != c.want ||
			s.Count != y.Keys() || s.NodeBytes > c.nodeBytes/8*7 {
			t.Errorf("%+v: got %+v", c, s)
		}
		if s := k.KeysStatus(y.Machine, y.now+KeyTime+2e9); s != nil {
			t.Errorf("%+v: got %+v after all keys have expired", c, s)
		}
	}
}
