package access

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// additions returns the changes that turn access control on and add n users with a token each.
func additions(n int) [][]byte {
	changes := [][]byte{
		Encode(Change{Op: AddUser, User: "root", Grants: []Grant{{Role: Admin}}}),
		Encode(Change{Op: Enable}),
	}
	for i := range n - 1 {
		name := fmt.Sprint("user", i)
		_, token := NewToken(name, 0)
		changes = append(changes, Encode(Change{Op: AddUser, User: name}),
			Encode(Change{Op: CreateToken, User: name, Token: &token}))
	}
	return changes
}

func replay(t testing.TB, changes [][]byte) *Policy {
	p, f := new(Policy), (*core.Failure)(nil)
	for i, c := range changes {
		if p, f = p.Apply(c, &core.Entry{Position: core.Position{Index: core.Index(i + 1)}}); f != nil {
			t.Fatalf("%s: %v", c, f)
		}
	}
	return p
}

func TestCostOfAChangeDoesNotGrowWithTheUsers(t *testing.T) {
	allocatedByUser := func(n int) uint64 {
		var before, after runtime.MemStats
		changes := additions(n)
		runtime.ReadMemStats(&before)
		replay(t, changes)
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
	}
	if few, many := allocatedByUser(MaxUsers/10), allocatedByUser(MaxUsers); many > few*3/2 {
		t.Errorf("got %d bytes for each of %d users, and %d for each of a tenth", many, MaxUsers, few)
	}
}

func BenchmarkUsersWithTokens(b *testing.B) {
	for _, n := range []int{MaxUsers / 10, MaxUsers} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			changes := additions(n)
			b.ReportAllocs()
			for b.Loop() {
				replay(b, changes)
			}
		})
	}
}
