package node

import (
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// A refusal would tell the client that its command was not executed.
func TestFullDiskDoesNotRefuseARepetition(t *testing.T) {
	var isFull atomic.Bool
	n := startNodes(t, 1, func(c *Config) {
		c.Engine.Disk = 1
		c.Engine.Judge = func(engine.Proposal) engine.Verdict {
			if isFull.Load() {
				return engine.Verdict{Refusal: &core.Failure{Code: core.CodeDiskFull}}
			}
			return engine.Verdict{}
		}
	})[0]
	send := func(key string) core.Result {
		data, err := core.CommandKey{Key: key}.AppendBinary(nil)
		r := insist(t, n, core.Request{Kind: core.RequestKeyed, Data: append(data, 'x')})
		if err != nil || r.Err != nil {
			t.Fatal(err, r.Err)
		}
		return r.Result
	}
	first := send("a")
	isFull.Store(true)
	if again := send("a"); again.Failure != nil || string(again.Value) != string(first.Value) {
		t.Errorf("got %q, %v, want %q, %v", again.Value, again.Failure, first.Value, first.Failure)
	}
	if f := send("b").Failure; f == nil || f.Code != core.CodeDiskFull {
		t.Errorf("got %v for a new key, want a refusal", f)
	}
}
