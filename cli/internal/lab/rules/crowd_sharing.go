package rules

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// greedyRequests is how many requests the greedy user sends by a route for batches, each with
	// greedyCalls calls of ballastBytes. That is twice LittleMemory.
	greedyRequests, greedyCalls, ballastBytes = 50, 4, 20_000
	// otherBatchBytes bounds the memory for a small batch of a modest user or with a wrong token,
	// which remains until its request ends.
	otherBatchBytes = 2 << 10
	// declineTime is the time within which a call that does not fit is refused.
	declineTime = 5 * time.Second
)

// taken is what the greedy user holds by one route.
type taken struct{ calls, bytes int64 }

// mixedBatch is a batch of a request of the greedy user.
type mixedBatch struct {
	token string
	calls []string
}

// takingByBatches lets calls wait, first by /v1/batch and then by /v1/batches, where they are
// between the batches of a modest user and of wrong tokens. The second route must give no more.
// format makes the line of such a call from its argument.
func takingByBatches(format string) func(*Crowd) {
	waiting := fmt.Sprintf(format, strings.Repeat("x", ballastBytes))
	return func(c *Crowd) { c.compareRoutes(waiting) }
}

func (c *Crowd) compareRoutes(waiting string) {
	small := []string{`{"query":"counted","args":["x"]}`}
	alone := c.takeBy("/batch", func(int) []mixedBatch {
		return []mixedBatch{{c.Greedy, slices.Repeat([]string{waiting}, greedyCalls)}}
	})
	c.takers.stop()
	time.Sleep(time.Minute + declineTime) // the nodes keep the calls for their time
	shared := c.takeBy("/batches", func(n int) []mixedBatch {
		all := append(slices.Repeat([]mixedBatch{{c.Greedy, []string{waiting}}}, greedyCalls),
			mixedBatch{fmt.Sprint("tl.greedy.wrong", n), small}, mixedBatch{c.Modest[0], small})
		first := n % len(all)
		return slices.Concat(all[first:], all[:first])
	})
	// A batch is refused as a whole, so the smaller ones may fill the room that a larger one leaves.
	mostCalls := alone.calls + greedyCalls - 1
	mostBytes := alone.bytes + greedyCalls*4*ballastBytes + greedyRequests*2*otherBatchBytes
	if c.way.QuotaBytes != 0 { // it refuses each call by itself
		mostCalls = alone.calls
	}
	hasTaken := alone.calls > 0 && shared.calls > 0
	holds := hasTaken && shared.calls <= mostCalls && shared.bytes <= mostBytes
	c.observe(c.memory, "mixed batches", holds,
		"%v: %d calls hold %d bytes in mixed batches, and %d calls hold %d bytes alone", c.greedy,
		shared.calls, shared.bytes, alone.calls, alone.bytes)
}

// takeBy sends requests to a route, and returns what the greedy user holds after the refusals.
func (c *Crowd) takeBy(route string, batchesOf func(n int) []mixedBatch) taken {
	var waiting atomic.Int64
	before := c.usedBytes()
	for n := range greedyRequests {
		waiting.Add(greedyCalls)
		c.takers.start(func(ctx context.Context) { c.sendBatches(ctx, route, batchesOf(n), &waiting) })
		time.Sleep(50 * time.Millisecond)
	}
	time.Sleep(declineTime)
	return taken{waiting.Load(), c.usedBytes() - before}
}

// usedBytes returns the memory for clients that is in use in the process that uses most.
func (c *Crowd) usedBytes() (most int64) {
	for _, b := range c.Budgets() {
		most = max(most, b.Used())
	}
	return most
}

// sendBatches sends one request, and subtracts each call of the greedy user that ends from waiting.
func (c *Crowd) sendBatches(
	ctx context.Context, route string, batches []mixedBatch, waiting *atomic.Int64,
) {
	var lines, tokens []string // the second by call
	headers := map[string]string{"raft-timeout": "1m"}
	for _, b := range batches {
		if route == "/batch" {
			headers["authorization"] = bearer(b.token)
		} else {
			lines = append(lines, fmt.Sprintf(`{"token":%q}`, b.token))
		}
		lines = append(lines, b.calls...)
		tokens = append(tokens, slices.Repeat([]string{b.token}, len(b.calls))...)
	}
	left := int64(greedyCalls)
	defer func() { waiting.Add(-left) }()
	l := c.openHTTP(c.greedy.at.API)
	defer l.close()
	response, err := l.send(ctx, http.MethodPost, rootOf(c.greedy.machine)+route,
		strings.Join(lines, "\n"), headers)
	if err != nil {
		return
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		c.observe(c.service, "shared requests", route == "/batch", "a shared request %v gets %s",
			c.greedy, response.Status)
		return
	}
	for answers := bufio.NewScanner(response.Body); answers.Scan(); {
		var a batchAnswer
		if json.Unmarshal(answers.Bytes(), &a) != nil {
			return
		}
		switch tokens[a.Call] {
		case c.Greedy:
			left--
			waiting.Add(-1)
		case c.Modest[0]:
			c.observe(c.service, "shared calls", a.Error == "",
				"beside the batches of a greedy user %v, a modest one gets %s", c.greedy, a.text())
		default:
			c.observe(c.service, "wrong tokens", a.Status == http.StatusUnauthorized,
				"a batch with a wrong token %v gets %s", c.greedy, a.text())
		}
	}
}
