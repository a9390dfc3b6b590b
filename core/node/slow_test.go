package node

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// sluggish is a machine whose query "slow" takes 100 ms. It counts its open views.
type sluggish struct {
	core.StateMachine
	open *atomic.Int64
}

func (s sluggish) View() (core.View, error) { s.open.Add(1); return s, nil }
func (s sluggish) Release()                 { s.open.Add(-1) }

func (sluggish) Query(request []byte) core.Result {
	if string(request) == "slow" {
		<-time.After(100 * time.Millisecond)
	}
	return core.Result{Value: request}
}

func TestSlowQueriesDelayOnlyTheirUser(t *testing.T) {
	const backlog = 100
	synctest.Test(t, func(t *testing.T) {
		m := sluggish{newJournal(), new(atomic.Int64)}
		n := startNodes(t, 1, func(c *Config) {
			c.Machine = func(core.GroupID) (core.StateMachine, error) { return m, nil }
			c.QueryWorkers = 2
		})[0]
		insist(t, n, core.Request{Kind: core.RequestCommand, Data: []byte("first")})
		slow := make(caller, 2*backlog)
		for _, most := range []time.Duration{150 * time.Millisecond, 0} { // at first, nobody knows bob
			var queries []core.Request
			for range backlog {
				queries = append(queries, core.Request{Group: core.DefaultGroup, Kind: core.RequestQuery,
					Level: core.Linearizable, Data: []byte("slow"), User: "bob", Caller: slow})
			}
			n.Submit(queries)
			began := time.Now()
			for range 4 {
				r := ask(n, core.Request{Kind: core.RequestQuery, Level: core.Linearizable, User: "ann"})
				if took := time.Since(began); r.Err != nil || took > most {
					t.Errorf("ann: %v after %v, want at most %v", r.Err, took, most)
				}
			}
		}
		for range cap(slow) {
			if r := <-slow; string(r.Result.Value) != "slow" {
				t.Fatalf("bob: %+v", r)
			}
		}
		synctest.Wait()
		if m.open.Load() != 0 {
			t.Errorf("%d views are open", m.open.Load())
		}
	})
}

func TestUserWhoIsFastAgainLeavesTheSlot(t *testing.T) {
	var s slowUsers
	s.account("ann", 1, 11*slowQuery)
	s.account("ann", 9, 0)
	if !s.has("ann") {
		t.Error("ann has left with a debt")
	}
	s.account("ann", 1, 0)
	if s.has("ann") || s.names.Load() != nil {
		t.Error("ann has stayed without a debt")
	}
}

func TestSlotWithJobsIsNotGivenAway(t *testing.T) {
	var s slowUsers
	for _, user := range [slowSlots]string{"a", "b", "c"} {
		s.account(user, 1, 2*slowQuery)
	}
	s.begin("a", 2)
	s.begin("b", 2)
	_, end := s.begin("c", 2)
	s.account("ann", 1, maxDebt)
	if s.has("ann") {
		t.Error("ann waits behind the jobs of another user")
	}
	end()
	s.account("ann", 1, maxDebt)
	if !s.has("ann") || s.has("c") {
		t.Errorf("got the users %q", *s.names.Load())
	}
}
