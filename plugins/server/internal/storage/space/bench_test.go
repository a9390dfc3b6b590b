package space

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// luaMachine stands in for a Lua machine of 100 KiB.
type luaMachine struct{ core.StateMachine }

func (luaMachine) Size() (bytes, limit int64)         { return 100 << 10, 0 }
func (luaMachine) EventBytes() int64                  { return 0 }
func (luaMachine) WatchGrowth(bool)                   {}
func (luaMachine) ExpectedGrowth([]byte) int          { return 1 }
func (luaMachine) RoomFor([]byte) (int64, bool, bool) { return 0, true, false }
func (luaMachine) MemoryUse() (_, _, _, _ int64)      { return 100 << 10, 0, 0, 0 }

// leader is a node that leads all its machines.
type leader struct {
	*fakeNode
	uses []engine.DiskUse
}

func (n leader) DiskUses() []engine.DiskUse { return n.uses }

// newLeader returns the Keeper of a leader with 1 GiB of memory, and a disk of unknown size.
func newLeader(b *testing.B, machines core.GroupID) (*Keeper, *session.Contract) {
	n, contract := leader{fakeNode: newFakeNode(b)}, session.ContractOf(luaMachine{})
	members := []core.Member{
		{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter}, {ID: 3, Role: core.Voter},
	}
	for g := range machines {
		n.uses = append(n.uses, engine.DiskUse{
			Group: g + 1, Leader: 1, Members: members, Level: core.ServedLevel,
		})
	}
	c := n.config
	c.Disk.fs = unknownDisk{n.disk}
	c.Machine = func(core.GroupID) *session.Contract { return contract }
	c.Memory.Gauge = FixedGauge(func() (limit, used int64) { return 1 << 30, 50 * mib })
	k := New(c)
	k.Start(n, nil)
	return k, contract
}

type unknownDisk struct{ *fakeDisk }

func (unknownDisk) Space(string) (free, size uint64) { return 0, 0 }

// BenchmarkRoundOf1000Machines also bounds how long a command or a message waits for a round.
func BenchmarkRoundOf1000Machines(b *testing.B) {
	k, _ := newLeader(b, 1000)
	b.ReportAllocs()
	for b.Loop() {
		k.Round()
	}
}

func BenchmarkJudge(b *testing.B) {
	k, contract := newLeader(b, 1)
	c := Command{Group: 1, Machine: contract, Data: make([]byte, 100), Bytes: 100}
	var q engine.Proposal
	b.ReportAllocs()
	for i := 1; b.Loop(); i++ {
		v := k.Judge(c, &q, core.EntryCommand)
		if v.IsBusy || v.Refusal != nil {
			b.Fatalf("got %+v", v)
		}
		if v.Standing != nil {
			q.Standing = v.Standing
		}
		if i%20_000 == 0 {
			k.Round()
		}
	}
}
