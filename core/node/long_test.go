package node

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// foreseeing is sluggish, and declares its slow query as long.
type foreseeing struct{ sluggish }

func (foreseeing) IsLongQuery(query []byte) bool { return string(query) == "slow" }

func TestLongQueriesDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := foreseeing{sluggish{newJournal(), new(atomic.Int64)}}
		n := startNodes(t, 1, func(c *Config) {
			c.Machine = func(core.GroupID) (core.StateMachine, error) { return m, nil }
			c.QueryWorkers = 1
		})[0]
		insist(t, n, core.Request{Kind: core.RequestCommand, Data: []byte("first")})
		long, began := make(caller, 2*longWorkers), time.Now()
		for range cap(long) {
			n.Submit([]core.Request{{Group: core.DefaultGroup, Kind: core.RequestQuery,
				Level: core.Linearizable, Data: []byte("slow"), Caller: long}})
		}
		r := ask(n, core.Request{Kind: core.RequestQuery, Level: core.Linearizable})
		if took := time.Since(began); r.Err != nil || took > 0 {
			t.Errorf("another query: %v after %v", r.Err, took)
		}
		for range cap(long) {
			if r := <-long; string(r.Result.Value) != "slow" {
				t.Fatalf("a long query: %+v", r)
			}
		}
		synctest.Wait()
		if took := time.Since(began); took != 200*time.Millisecond || m.open.Load() != 0 {
			t.Errorf("two rounds of long queries took %v, and %d views are open", took, m.open.Load())
		}
	})
}

func TestFewLongQueriesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := foreseeing{sluggish{newJournal(), new(atomic.Int64)}}
		n := startNodes(t, 1, func(c *Config) {
			c.Machine = func(core.GroupID) (core.StateMachine, error) { return m, nil }
		})[0]
		insist(t, n, core.Request{Kind: core.RequestCommand, Data: []byte("first")})
		long, refused := make(caller, longWorkers*maxLongJobs+3), 0
		for range cap(long) {
			n.Submit([]core.Request{{Group: core.DefaultGroup, Kind: core.RequestQuery,
				Level: core.Linearizable, Data: []byte("slow"), Caller: long}})
		}
		for range cap(long) {
			if r := <-long; r.Result.Failure != nil {
				refused++
			}
		}
		synctest.Wait()
		if refused != 3 || m.open.Load() != 0 {
			t.Errorf("%d queries were refused, want 3; %d views are open", refused, m.open.Load())
		}
	})
}
