package session

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// node is a keeper with its machines.
type node struct {
	*Keeper
	machines []*tenants
}

const nodeBytes = 320 << 10

func newNode(t *testing.T) node {
	n := node{Keeper: NewKeeper(nodeBytes)}
	for range 4 {
		n.machines = append(n.machines, newTenants(t, core.LevelShares, 1024))
	}
	return n
}

func (n node) pass(d time.Duration) {
	for _, y := range n.machines {
		y.now += int64(d)
		y.relieve(n.Keeper)
	}
}

// take adds keys of a user to the machines in turn, and returns the first refusal.
func (n node) take(user string, keys, size int) *core.Failure {
	for i := range keys {
		y := n.machines[i%len(n.machines)]
		if f := y.lead(n.Keeper, user, fmt.Sprint(y.w.index), size); f != nil {
			return f
		}
	}
	return nil
}

// overrun adds keys that were admitted while the node had room, until it is beyond its limit.
func (n node) overrun(user string) {
	for i := 0; n.keyBytes <= nodeBytes; i++ {
		y := n.machines[i%len(n.machines)]
		y.key(user, fmt.Sprint(y.w.index), 4000)
		n.Note(y.Machine)
	}
}

func TestKeysThatWereOnTheirWayLeaveTheReserveToOthers(t *testing.T) {
	for _, earlier := range []int{0, 30} { // other users with a key each
		n := newNode(t)
		for i := range earlier {
			n.machines[i%4].lead(n.Keeper, fmt.Sprint("app:early", i), "k", 5000)
		}
		n.pass(time.Minute)
		n.overrun("app:bob")
		n.pass(time.Minute)
		if f := n.take("ann", 20, 10); f != nil {
			t.Errorf("after %d users: another gets %v", earlier, f)
		}
		refusal := n.take("app:bob", 1, 10)
		if refusal == nil {
			t.Fatalf("after %d users: bob is not refused", earlier)
		}
		n.pass(core.RetryAfter(refusal))
		if n.take("app:bob", 1, 10) != nil {
			t.Errorf("after %d users: bob is refused again after %v", earlier, refusal)
		}
	}
}

func TestKeysWithinTheirShareCountAgainstTheLimitOfANode(t *testing.T) {
	const size = 1000
	n := newNode(t)
	n.take("app:bob", 1000, size)
	for i := range 1000 {
		n.pass(time.Second)
		n.machines[i%4].lead(n.Keeper, fmt.Sprint("app:late", i), "k", size)
	}
	if keys, _ := n.Bytes(); keys < nodeBytes || keys > nodeBytes+3*size {
		t.Errorf("got %d bytes, want the limit of %d", keys, nodeBytes)
	}
}

func TestDisksLimitNewKeys(t *testing.T) {
	n := newNode(t)
	n.LimitToDisks(nodeBytes/8, nodeBytes)
	f := n.take("app:bob", 100, 1000)
	if f == nil || f.Code != CodeKeysFull || n.keyBytes > nodeBytes/8 {
		t.Fatalf("got %v with %d bytes of keys, want at most %d", f, n.keyBytes, nodeBytes/8)
	}
	n.LimitToDisks(1<<40, 1<<40)
	if f := n.take("app:bob", 10, 1000); f != nil || n.maxBytes != nodeBytes {
		t.Errorf("with large disks: got %v and a limit of %d, want %d", f, n.maxBytes, nodeBytes)
	}
}
