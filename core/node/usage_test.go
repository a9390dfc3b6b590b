package node

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/memory"
)

// slowJournal is a journal whose commands take 10 ms each.
type slowJournal struct {
	*journal
	applied *atomic.Int64
}

func (j slowJournal) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	<-time.After(time.Duration(len(entries)) * 10 * time.Millisecond)
	j.applied.Add(int64(len(entries)))
	return j.journal.Apply(dst, entries)
}

// TestLongReplayTakesSnapshotsOnItsWay starts a node on a log with a minute of work, as an earlier
// version or a leader may leave it.
func TestLongReplayTakesSnapshotsOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 6000
		store, voters := memory.New(), []core.Member{{ID: 1, Role: core.Voter, Addr: "a"}}
		log := core.Update{
			Group: 1, Install: &core.SnapshotMeta{Membership: core.Membership{Members: voters}},
			Hard: core.HardState{Term: 1, Commit: commands},
		}
		for i := range core.Index(commands) {
			at := core.Position{Term: 1, Index: i + 1}
			log.Entries = append(log.Entries,
				core.Entry{Position: at, Kind: core.EntryCommand, Data: []byte("x")})
		}
		if err := store.Write([]core.Update{log}); err != nil {
			t.Fatal(err)
		}
		var applied atomic.Int64
		n, err := New(Config{
			Engine: engine.Config{Node: 1}, Store: store,
			Machine: func(core.GroupID) (core.StateMachine, error) {
				return slowJournal{newJournal(), &applied}, nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		n.Start(noTransport{})
		for range 70 {
			<-time.After(time.Second)
			s, _ := n.GroupStatus(1)
			if replay := applied.Load() - int64(s.SnapshotIndex); replay > 1000 {
				t.Fatalf("a start would replay %d of %d commands", replay, applied.Load())
			}
		}
		if got := applied.Load(); got != commands {
			t.Errorf("got %d commands, want %d", got, commands)
		}
	})
}
