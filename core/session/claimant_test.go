package session

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// newRoomyNode returns a node whose limit is below those of its machines.
func newRoomyNode(t *testing.T, machines int) node {
	n := node{Keeper: NewKeeper(nodeBytes)}
	for range machines {
		n.machines = append(n.machines, newTenants(t, core.LevelShares, 256))
	}
	return n
}

// only returns the node with one of its machines.
func (n node) only(i int) node { return node{n.Keeper, n.machines[i : i+1]} }

// fill adds keys of a user to each machine, until that machine refuses one.
func (n node) fill(user string) {
	const size = 200
	for i, y := range n.machines {
		if f := n.only(i).take(user, nodeBytes/size, size); f == nil || f.Code != CodeKeysFull {
			y.t.Fatalf("%s gets %v with %d bytes, want %s", user, f, n.keyBytes, CodeKeysFull)
		}
	}
}

func TestBusyTenantsLeaveKeysToOtherTenantsOfTheirUser(t *testing.T) {
	for name, use := range map[string]func(n node){
		"one busy tenant": func(n node) { n.only(0).fill("app:backend") },
		"three busy tenants": func(n node) {
			node{n.Keeper, n.machines[:3]}.fill("app:backend")
		},
		"a busy tenant and a busy user": func(n node) {
			n.only(0).fill("app:backend")
			n.only(1).fill("app:bob")
		},
		"a tenant whose keys were on their way": func(n node) {
			n.only(0).overrun("app:backend")
		},
	} {
		n := newRoomyNode(t, 4)
		use(n)
		n.pass(time.Minute)
		if f := n.only(3).take("app:backend", 3, 10); f != nil {
			t.Errorf("%s: a quiet tenant gets %v", name, f)
		}
		if f := n.take("app:backend", 1, 200); f == nil || f.Code != CodeKeysFull {
			t.Errorf("%s: the busy tenant gets %v, want %s", name, f, CodeKeysFull)
		}
	}
}

func TestLoneTenantHasSevenEighthsOfTheKeys(t *testing.T) {
	n := newRoomyNode(t, 4)
	n.only(0).fill("app:backend")
	if got, want := n.keyBytes, nodeBytes/8*7; got < want || got > want+1000 {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}

func TestUserWithManyMachinesLeavesKeysToOtherUsers(t *testing.T) {
	n := newRoomyNode(t, 100)
	n.fill("app:bob")
	if got, want := n.keyBytes, nodeBytes/100*97; got > want+1000 {
		t.Errorf("got %d bytes, want at most %d", got, want)
	}
	if f := n.take("ann", 20, 10); f != nil {
		t.Errorf("another user gets %v", f)
	}
}
