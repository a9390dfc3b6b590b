package rules

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// Counter is the script for WriteSteadily.
const Counter = `local count = state.value("count", 0)
return { name = "counter", version = 1,
  commands = { add = function() count:set(count:get() + 1) return count:get() end } }`

// steadyPause is the mean time between two writes of WriteSteadily.
const steadyPause = 100 * time.Millisecond

// WriteSteadily writes to a machine with the script Counter until stop is called, by a Go client
// with the default timeout that is given all nodes. It tells the judge of each write that fails, or
// is not carried out exactly once. Nobody else may write to the machine.
func WriteSteadily(c Config, t Truth, machine string, j *Judge) (stop func()) {
	w := newWorkload(c, t)
	w.startAll(func(ctx context.Context, r *rand.Rand) {
		client := w.adminClient(machine, t.Nodes...)
		defer client.Close()
		var last int64 // zero: unknown
		for pause(ctx, r, steadyPause) {
			count, err := addOne(client)
			if err == nil && last != 0 && count != last+1 {
				err = fmt.Errorf("got the count %d, want %d", count, last+1)
			}
			j.Succeeds("writes", err)
			last = count
		}
	})
	return w.Stop
}

// addOne returns the count after a write to a Counter.
func addOne(c *native.Client) (count int64, err error) {
	data, err := scripting.EncodeCall("add")
	if err != nil {
		return 0, err
	}
	reply, err := c.Do(context.Background(), native.Request{Data: data})
	if err != nil {
		return 0, err
	}
	result, err := scripting.DecodeValue(reply.Value)
	if err == nil {
		_, err = fmt.Sscan(textOf(result), &count)
	}
	return count, err
}
