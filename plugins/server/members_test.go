package server

import (
	"errors"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
)

// TestFlagsAreComparedUntilMembersChange refuses flags that contradict the beginning of a cluster,
// lets an old start command work after a change, be it in the log or before a snapshot, and asks
// nothing of a node that joins.
func TestFlagsAreComparedUntilMembersChange(t *testing.T) {
	begun, err := Config{ID: 1, Peers: []Peer{{ID: 2}}}.complete()
	if err != nil {
		t.Fatal(err)
	}
	store := memory.New()
	c := begun
	check := func(what string, want error) {
		t.Helper()
		if got := checkMembers(c, store, false); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	write := func(u core.Update) {
		t.Helper()
		u.Group = core.DefaultGroup
		if err := store.Write([]core.Update{u}); err != nil {
			t.Fatal(err)
		}
	}
	entry := func(i core.Index, kind core.EntryKind, m core.Membership) core.Entry {
		e := core.Entry{Position: core.Position{Term: 1, Index: i}, Kind: kind}
		if kind == core.EntryMembership {
			e.Data, _ = m.AppendBinary(nil)
		}
		return e
	}
	check("no data", nil)
	write(core.Update{Install: &core.SnapshotMeta{Membership: begun.Members()}})
	check("the same", nil)
	if c, err = (Config{ID: 1, Peers: []Peer{{ID: 3}}}).complete(); err != nil {
		t.Fatal(err)
	}
	check("others", ErrConfig)
	c.Join = true
	check("to join", nil)
	c.Join = false
	write(core.Update{Hard: core.HardState{Term: 1},
		Entries: []core.Entry{entry(1, core.EntryNoop, core.Membership{})}})
	check("others, and no change", ErrConfig)
	write(core.Update{Entries: []core.Entry{
		entry(2, core.EntryCommand, core.Membership{}),
		entry(3, core.EntryMembership, begun.Members().Place(func(m core.Member) core.DiskID {
			return core.DiskID(m.ID)
		})),
	}})
	check("others, and places are given", ErrConfig)
	changed := begun.Members()
	changed.Members = changed.Members[:1]
	write(core.Update{Entries: []core.Entry{entry(4, core.EntryMembership, changed)}})
	check("after a change", nil)
	write(core.Update{Snapshot: &core.SnapshotMeta{
		Position: core.Position{Term: 1, Index: 4}, Membership: begun.Members(),
	}, Compact: 4})
	check("after a snapshot", nil)
}

// TestJoiningNodeHasNoVote begins as a learner among the members that it is told of.
func TestJoiningNodeHasNoVote(t *testing.T) {
	c, err := Config{ID: 4, Join: true, Peers: []Peer{{ID: 1}, {ID: 2}}}.complete()
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Members().String(); got != "voters=1,2 learners=4" {
		t.Errorf("got %s", got)
	}
	if _, err := (Config{ID: 4, Join: true}).complete(); !errors.Is(err, ErrConfig) {
		t.Errorf("join nobody: got %v", err)
	}
}

// TestNodeDoesNotJoinWithTheDataOfAnotherCluster, and rejoins its own.
func TestNodeDoesNotJoinWithTheDataOfAnotherCluster(t *testing.T) {
	c := Config{ID: 2, Dir: t.TempDir()}
	n := runForTest(t, c)
	n.do(t, core.RequestCommand, "put", "x", "1")
	n.close(t)
	c.Join, c.Peers = true, []Peer{{ID: 1, Addr: "127.0.0.1:1"}}
	c.Listen, c.APIListen = "127.0.0.1:0", "127.0.0.1:0"
	began := time.Now()
	if err := Run(t.Context(), c); !errors.Is(err, ErrConfig) || time.Since(began) > patience {
		t.Errorf("got %v", err)
	}
}

func TestPeerThatDoesNotFitNamesTheField(t *testing.T) {
	err := asConfigError(&peers.JoinError{Field: "Machine", Text: "100% another"})
	if e, ok := errors.AsType[*ConfigError](err); !ok || e.Field != "Machine" ||
		err.Error() != "server: Config.Machine: 100% another" {
		t.Errorf("got %v", err)
	}
}

func TestMovedNodeStartsButACopyOfTheClusterDoesNot(t *testing.T) {
	members := func(own, two, three string) Config {
		c, err := Config{ID: 1, Listen: own, Peers: []Peer{{ID: 2, Addr: two}, {ID: 3, Addr: three}}}.
			complete()
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	store, begun := memory.New(), members("a:1", "b:1", "c:1").Members()
	err := store.Write([]core.Update{
		{Group: core.DefaultGroup, Install: &core.SnapshotMeta{Membership: begun}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for addresses, want := range map[[3]string]error{
		{"x:1", "b:1", "c:1"}:             nil,
		{"a:1", "y:1", "z:1"}:             nil,
		{"x:1", "tcp://b:1", "tcp://c:1"}: nil,
		{"x:1", "y:1", "z:1"}:             ErrConfig,
	} {
		c := members(addresses[0], addresses[1], addresses[2])
		if got := checkMembers(c, store, true); !errors.Is(got, want) {
			t.Errorf("%v: got %v, want %v", addresses, got, want)
		}
	}
}
