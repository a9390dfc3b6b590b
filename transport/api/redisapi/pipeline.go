package redisapi

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxPipelined is the number of calls of a pipeline in one batch.
	maxPipelined = 1024
	// itemBytes is what a call adds to a batch besides its data, at most.
	itemBytes = 6
	// maxJoinedBytes is the size up to which the calls of a pipeline share a batch.
	maxJoinedBytes = 2<<20 - 1<<10 - headerBytes
	// maxRecordedBytes is the largest reply that a session keeps until its next command.
	maxRecordedBytes = 2 << 20
)

// call is a call of the machine.
type call struct {
	*function
	data []byte
	keys []string // keys to track
	db   uint8

	isUpper    bool // the client has written the name in capitals
	isTicketed bool // it may block, and its machine serves blocked clients
}

// item returns the call as an item of a batch. A command gets the given kind.
func (c *call) item(command batch.Kind) batch.Item {
	if c.IsQuery {
		return batch.Item{Kind: batch.Query, Data: c.data, Scope: c.db}
	}
	return batch.Item{Kind: command, Data: c.data, Scope: c.db}
}

// pipeline has the calls that are not answered yet, and memory that is reused.
type pipeline struct {
	calls    []call
	data     []byte // the encoded calls
	items    []batch.Item
	request  []byte
	outcomes []batch.Outcome
}

// add encodes a call and appends it.
func (p *pipeline) add(c call, args [][]byte, maxBytes int) error {
	data, err := c.appendCall(p.data, args, jsonvalue.Limit(maxBytes))
	if err != nil {
		return err
	}
	if c.data = data[len(p.data):]; len(c.data)+itemBytes > maxBytes {
		return errorf("ERR the command has %d bytes, at most %d", len(c.data), maxBytes-itemBytes)
	}
	p.data, p.calls = data, append(p.calls, c)
	return nil
}

// runPipeline answers the joined transactions, and the calls of the pipeline that follow them.
func (c *conn) runPipeline() {
	c.runJoined()
	p, most := &c.pipeline, maxPipelined
	for calls := p.calls; len(calls) > 0 && !c.isDone; {
		held := c.work.Bytes()
		n, err := c.runSome(calls[:min(len(calls), most)])
		clear(p.outcomes)
		c.work.Set(held) // the results are in the replies now
		if n > 1 && mayConcernOne(err) {
			most = 1 // none has run; each gets its own answer
			continue
		}
		for i := 0; err != nil && i < n; i++ {
			c.w.error(errorText(c.recheck(calls[i].function, err)))
		}
		calls = calls[n:]
		if len(c.w.buf) > keptBytes {
			c.flush()
		}
	}
	clear(p.calls)
	clear(p.items)
	p.calls, p.data, p.request = p.calls[:0], reuse(p.data), reuse(p.request)
	if cap(p.calls)*callBytes+cap(p.data) > idleBytes && isHalfFull(c.server.budget) {
		*p = pipeline{}
	}
}

// mayConcernOne reports whether a batch was refused although some of its calls may be valid.
func mayConcernOne(err error) bool {
	code := codeOf(err)
	return code == core.CodeForbidden || code == "bad_arguments" || isUnknownCall(err) ||
		err == errDatabase || reserved.IsNoRoom(code)
}

// runSome answers the first n calls, at least one, or returns their error.
func (c *conn) runSome(calls []call) (n int, err error) {
	if !c.server.machine.Load().hasBatch {
		return 1, c.runPlain(&calls[0])
	}
	if calls[0].isTicketed {
		return 1, c.runBlocking(&calls[0])
	}
	p, size, mayTake := &c.pipeline, 0, false
	most := min(c.server.maxBatchBytes, maxJoinedBytes)
	for p.items = p.items[:0]; n < len(calls); n++ {
		size += itemBytes + len(calls[n].data)
		if n > 0 && (size+serveBytes > most ||
			calls[0].isBlockingPop || calls[n].isBlockingPop || calls[n].isTicketed) {
			break
		}
		mayTake = mayTake || calls[n].mayTake
		c.track(calls[n].keys)
		p.items = append(p.items, calls[n].item(batch.Blocking))
		if c.servesAfter(calls[n:]) && size+serveBytes <= c.server.maxBatchBytes {
			p.items, size = append(p.items, serveItem()), size+serveBytes
		}
	}
	stop := c.watchCalls(calls[0].isBlockingPop, mayTake)
	began := time.Now()
	outcomes, index, err := c.submitServing(batch.Batch{Items: p.items}, n,
		func(i int) bool { return p.items[i].Kind == batch.Command })
	c.logSlowCalls(calls[:min(len(outcomes), n)], began)
	stop()
	if err != nil {
		c.giveUp(&calls[0], err)
		return n, err
	}
	for i, o := range outcomes {
		if o.Wait != nil {
			c.block(&calls[i], o.Wait, index)
			return i + 1, nil
		}
		c.deliver(&calls[i], o.Result)
	}
	return len(outcomes), nil
}

// runPlain answers a call of a machine that has no batches.
func (c *conn) runPlain(one *call) error {
	began := time.Now()
	reply, err := c.send(one.data, !one.IsQuery)
	if err == nil {
		c.logSlowCalls([]call{*one}, began)
		c.lastIndex = reply.Index
		c.answer(one.function, reply.Result)
	}
	return err
}

// errCheckFailed is returned by submit if a watched key has changed.
var errCheckFailed = errors.New("redisapi: a check of the batch has failed")

// submit runs a batch of n calls. The outcomes are valid until the next one.
func (c *conn) submit(b batch.Batch, n int) ([]batch.Outcome, core.Index, error) {
	p := &c.pipeline
	p.request = b.Append(p.request[:0])
	defer func() { p.request = reuse(p.request) }()
	writes := slices.ContainsFunc(b.Items, func(i batch.Item) bool { return i.Kind.IsCommand() })
	clear(p.outcomes) // or each waiting connection would keep its last reply in memory
	c.ranAfter = c.newestSeen()
	reply, err := c.send(p.request, writes)
	if errors.Is(err, api.ErrReplyTooLarge) && !b.IsTransaction { // it may have ended at any call
		err = fmt.Errorf("%w: %w", core.ErrUnknownOutcome, err)
	}
	if err != nil {
		return nil, 0, c.checkDatabases(b, err)
	}
	if !writes {
		c.ranAfter = reply.Index
	}
	c.lastIndex = reply.Index
	if writes && len(reply.Result.Value) > maxRecordedBytes {
		c.session.close() // or all nodes would keep the reply while the client is idle
	}
	var ran bool
	p.outcomes, ran, err = batch.DecodeOutcomes(p.outcomes[:0], reply.Result.Value)
	switch got := len(p.outcomes); {
	case err != nil:
	case !ran:
		err = errCheckFailed
	case got > n || got < n && (got == 0 || b.IsTransaction):
		err = fmt.Errorf("%w: %d outcomes for %d calls", batch.ErrInvalid, got, n)
	}
	return p.outcomes, reply.Index, err
}

// send submits a copy of a command or query.
func (c *conn) send(data []byte, isCommand bool) (core.Reply, error) {
	if isCommand {
		return c.session.command(data)
	}
	c.hangUp.begin()
	defer c.hangUp.end()
	return c.session.query(bytes.Clone(data))
}
