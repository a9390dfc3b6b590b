package rules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

// OrderSays is the rule of docs/clients/batches.md about ordered sessions.
const OrderSays = "A command of an ordered session is applied once, and only after the one " +
	"before it has a result, whichever nodes get the batches."

// OrderScript is the script for StartOrdered. Its command returns the number of the session's
// command that was applied before it.
const OrderScript = `local newest = state.map("newest")
return { name = "order", version = 1, commands = { follow = function(session, number)
  local before = newest:get(session) or 0
  newest:set(session, number)
  return before
end } }`

const (
	// burstBatches is the number of batches that a session has under way.
	burstBatches = 3
	// burstTime is how long the commands of a burst are repeated. It is less than idle_ms.
	burstTime = 6 * time.Second
	// overtakeTime bounds the delay of each batch, by which later ones overtake it.
	overtakeTime = 20 * time.Millisecond
)

// Ordered is the clients of a machine that send several batches of an ordered session at once.
type Ordered struct {
	*Workload
	judge *Judge
}

// orderedSession is a session, and the answers to its commands.
type orderedSession struct {
	Session string
	Ordered bool

	last    int                 // the number of its newest command
	mu      sync.Mutex          // guards answers while batches are under way
	answers map[int]batchAnswer // of the commands that have ended, by number
}

// StartOrdered starts the clients. The judge gets the rule OrderSays.
func StartOrdered(c Config, t Truth, machine string, j *Judge) Ordered {
	o := Ordered{newWorkload(c, t), j}
	o.setMachine(machine)
	o.startAll(o.keepSending, o.keepSending)
	return o
}

// Finish ends the clients, and checks that a burst succeeds in a cluster without faults.
func (o Ordered) Finish() {
	o.Stop()
	o.judge.Succeeds("last bursts", insist(func() error {
		_, err := o.burst(o.seeds, nil)
		return err
	}))
}

func (o Ordered) keepSending(ctx context.Context, r *rand.Rand) {
	var s *orderedSession
	for pause(ctx, r, callPause) {
		s, _ = o.burst(r, s) // it may fail under faults
	}
}

// burst sends new commands until all have ended. It opens a session if s is nil, and returns the
// session for the next burst, which is nil after an error.
func (o Ordered) burst(r *rand.Rand, s *orderedSession) (*orderedSession, error) {
	if s == nil {
		s = &orderedSession{answers: map[int]batchAnswer{}}
		text, refusal := o.post(o.newCaller(r).anywhere(), "/sessions", `{"ordered":true}`)
		if refusal.Error != "" {
			return nil, errors.New(refusal.text())
		}
		isOrdered := json.Unmarshal(text, s) == nil && s.Ordered
		o.judge.Holds("sessions", isOrdered, "got %s, want an ordered session", text)
	}
	done, size := s.last, 1+r.IntN(3)
	s.last += burstBatches * size
	defer o.check(s, done+1)
	for end := time.Now().Add(burstTime); time.Now().Before(end); time.Sleep(retryPause) {
		var sending sync.WaitGroup
		after := 0
		for numbers := range slices.Chunk(s.pending(done+1), size) {
			at, delay := o.newCaller(r).anywhere(), time.Duration(r.Int64N(int64(overtakeTime)))
			head := fmt.Sprintf(`{"session":%q,"done":%d,"after":%d}`, s.Session, done, after)
			sending.Go(func() { // ends with the timeout of the request
				time.Sleep(delay)
				o.sendBatch(at, s, head, numbers)
			})
			after = numbers[len(numbers)-1]
		}
		sending.Wait()
		if s.pending(done+1) == nil {
			return s, nil
		}
	}
	return nil, fmt.Errorf("the commands %v have not ended", s.pending(done+1))
}

// pending returns the commands from a number on that have not ended.
func (s *orderedSession) pending(first int) (numbers []int) {
	for number := first; number <= s.last; number++ {
		if _, hasEnded := s.answers[number]; !hasEnded {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// sendBatch sends some commands after a first line, and records those that end.
func (o Ordered) sendBatch(at Node, s *orderedSession, body string, numbers []int) {
	for _, n := range numbers {
		body += fmt.Sprintf("\n"+`{"command":"follow","args":[%q,%d],"seq":%[2]d}`, s.Session, n)
	}
	text, _ := o.post(at, "/batch", body) // without an answer, the commands are sent again
	s.mu.Lock()
	defer s.mu.Unlock()
	for line := range strings.Lines(string(text)) {
		var a batchAnswer
		isValid := json.Unmarshal([]byte(line), &a) == nil && a.Call >= 0 && a.Call < len(numbers)
		o.judge.Holds("lines", isValid, "got the line %s for %d commands", line, len(numbers))
		if isValid && (a.Error == "" || a.Outcome == "refused" || a.Outcome == "applied") {
			s.answers[numbers[a.Call]] = a
		}
	}
}

// post sends a request over a connection of its own.
func (o Ordered) post(at Node, path, body string) ([]byte, batchAnswer) {
	l := newBatchLink(o.openHTTP(at.API), 0)
	defer l.close()
	ctx, cancel := context.WithTimeout(context.Background(), callTime+graceTime+o.config.Slack)
	defer cancel()
	return l.post(ctx, Request{Token: o.config.Users.App, machine: o.named()}, path, body)
}

// check judges the results from a number on. A command without an answer may have been refused.
func (o Ordered) check(s *orderedSession, first int) {
	for number := first; number <= s.last; number++ {
		a, hasEnded := s.answers[number]
		if !hasEnded || a.Error != "" {
			continue
		}
		earlier, isKnown := s.answers[number-1]
		mustFollow := isKnown && earlier.Outcome != "refused"
		var before int
		err := json.Unmarshal(a.Value, &before)
		o.judge.Holds("commands", err == nil && (before == number-1 || before < number && !mustFollow),
			"command %d of session %s was applied after %s", number, s.Session, a.Value)
	}
}
