package node

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
)

// rot makes the entries or the snapshots of a group unreadable on one node.
type rot struct {
	node              atomic.Uint64
	group             core.GroupID
	entries, snapshot bool
	reported          atomic.Int64
}

func (r *rot) has(node core.NodeID, g core.GroupID) bool {
	return g == r.group && uint64(node) == r.node.Load()
}

func (r *rot) adjust(c *Config) {
	c.Store = rottenLog{c.Store, r, c.Engine.Node}
	c.Snapshots = rottenFiles{c.Snapshots, r, c.Engine.Node}
	c.Engine.Raft.CacheBytes = 1
	c.OnDamage = func(core.GroupID, error) { r.reported.Add(1) }
}

type rottenLog struct {
	core.Store
	rot  *rot
	node core.NodeID
}

func (l rottenLog) Entries(
	dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	if l.rot.entries && l.rot.has(l.node, g) {
		return dst, core.ErrCorrupt
	}
	return l.Store.Entries(dst, g, lo, hi, maxBytes)
}

type rottenFiles struct {
	core.Snapshots
	rot  *rot
	node core.NodeID
}

func (f rottenFiles) Open(g core.GroupID, at core.Position) (core.SnapshotReader, error) {
	if f.rot.snapshot && f.rot.has(f.node, g) {
		return nil, core.ErrNoSnapshot
	}
	return f.Snapshots.Open(g, at)
}

// TestDamageWhileRunningClosesOnlyItsGroup gives a group a new replica. The leader cannot read the
// entries for it, or the replica the snapshot that it has received.
func TestDamageWhileRunningClosesOnlyItsGroup(t *testing.T) {
	for _, r := range []*rot{{group: 2, entries: true}, {group: 2, snapshot: true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t, r.adjust)
			f.create(2, f.nodes...)
			f.create(3, f.nodes...)
			leader, follower := f.roles(2)
			victim, commands := leader, 20
			if r.snapshot {
				victim, commands = follower, 200
			}
			f.write(leader, 2, commands)
			if err := follower.Delete(2); err != nil {
				t.Fatal(err)
			}
			r.node.Store(uint64(victim.config.Engine.Node))
			f.create(2, follower)
			f.until("damage", func() bool { return r.reported.Load() > 0 })
			if reply := <-submit(victim, 2, core.RequestQuery); !errors.Is(reply.Err, core.ErrNoGroup) {
				t.Errorf("the damaged group answers %v", reply.Err)
			}
			// A new replica may find the damage before it has recorded the snapshot.
			st, err := victim.config.Store.State(2)
			if err != nil || st.Hard.Term == 0 || st.Last.Index == 0 && !r.snapshot {
				t.Errorf("its log is %+v, %v, want it kept", st, err)
			}
			f.roles(3)
			f.write(victim, 3, 100)
			if err := victim.Delete(3); err != nil {
				t.Fatal(err)
			}
			f.remove(victim, 2)
			f.checkClosed()
			if r.reported.Load() != 1 {
				t.Errorf("got %d reports, want 1", r.reported.Load())
			}
		})
	}
}
