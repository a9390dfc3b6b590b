package redisapi

import (
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// watchQuery is the query of the machine whose result changes with the given keys.
const watchQuery = "watch"

// codeLimit is the code of a transaction that has exceeded a limit, and was undone.
const codeLimit = "limit"

// transaction is the state of WATCH and MULTI.
type transaction struct {
	isOpen    bool
	hasFailed bool // a command could not be queued, or a key watched
	checks    []batch.Item
	steps     []step
	db        uint8 // the database of the next step
	bytes     int   // total size of checks and steps
}

// step is a queued command: a call of the machine, or else run.
type step struct {
	call
	run     func()
	isBrief bool // see briefWrites
}

// endTransaction forgets the transaction and the watched keys.
func (c *conn) endTransaction() {
	c.tx = transaction{}
	c.queued.release()
}

// reserve counts items of size bytes that need so much memory, unless they do not fit into the
// batch or the budget.
func (c *conn) reserve(items, size, memory int) error {
	t, most := &c.tx, c.server.maxBatchBytes
	size += t.bytes + items*itemBytes
	if size > most || len(t.checks)+len(t.steps)+items > batch.MaxItems {
		return errorf("ERR a transaction has at most %d commands and %d bytes", batch.MaxItems, most)
	}
	if err := c.queued.take(memory + items*callBytes); err != nil {
		return err
	}
	t.bytes = size
	return nil
}

func (c *conn) enqueue(s step, size, memory int) error {
	if c.tx.hasFailed { // EXEC will run nothing, so nothing needs to be kept
		c.tx.checks, c.tx.steps = nil, nil
		c.queued.release()
	} else if err := c.reserve(1, size, memory); err != nil {
		return err
	} else {
		c.tx.steps = append(c.tx.steps, s)
	}
	c.w.begin(true)
	c.w.status("QUEUED")
	return nil
}

// multi cannot fail for another reason: the commands that follow would run one by one.
func (c *conn) multi([]string) error {
	if c.tx.isOpen {
		return errorf("ERR MULTI calls can not be nested")
	}
	c.tx.isOpen, c.tx.db = true, c.selected()
	return c.ok()
}

func (c *conn) discard([]string) error {
	if !c.tx.isOpen {
		return errorf("ERR DISCARD without MULTI")
	}
	return c.unwatch(nil)
}

func (c *conn) unwatch([]string) error {
	c.endTransaction()
	return c.ok()
}

func (c *conn) watch(keys []string) error {
	if c.tx.isOpen {
		return errorf("ERR WATCH inside MULTI is not allowed")
	}
	err := c.addCheck(keys)
	c.tx.hasFailed = c.tx.hasFailed || err != nil // EXEC may be on its way already
	return err
}

func (c *conn) addCheck(keys []string) error {
	size := len(keys) * itemBytes
	for _, key := range keys {
		size += len(key)
	}
	if err := c.work.Take(callCopies*size, size); err != nil {
		return err
	}
	item := batch.Item{Kind: batch.Query, Data: watchCall(keys, 0), Scope: c.selected()}
	outcomes, index, err := c.submit(batch.Batch{Items: []batch.Item{item}}, 1)
	if err != nil {
		return err
	}
	o := outcomes[0]
	if o.Failure != nil {
		return o.Failure
	}
	want := o.Value
	m, err := c.machineThat(func(m *machine) bool { return m.hasDatabases() || !hasAbsentKey(want) })
	if err != nil {
		return err
	}
	item.Kind = batch.Check
	if m.hasDatabases() {
		item.Data = watchCall(keys, index)
	}
	if err := c.reserve(2, len(item.Data)+len(want), cap(item.Data)+len(want)); err != nil {
		return err
	}
	c.tx.checks = append(c.tx.checks, item, batch.Item{Kind: batch.Want, Data: want})
	return c.ok()
}

// watchCall encodes a call of watchQuery. With an index, the result also changes if a key has been
// deleted after it.
func watchCall(keys []string, since core.Index) []byte {
	n := 1 + len(keys)
	if since != 0 {
		n++
	}
	data := value.AppendString(value.AppendArray(nil, n), watchQuery)
	for _, key := range keys {
		data = value.AppendString(data, key)
	}
	if since != 0 {
		data = value.AppendNumber(value.AppendArray(data, 1), float64(since))
	}
	return data
}

// hasAbsentKey reports whether a result of watchQuery is a list with false in it.
func hasAbsentKey(result []byte) bool {
	r := value.NewReader(result)
	n, _ := r.Next()
	for range n.Len {
		if t, _ := r.Next(); t.Kind == value.Bool {
			return true
		}
	}
	return false
}

func (c *conn) exec([]string) error {
	t := c.tx
	if !t.isOpen {
		return errorf("ERR EXEC without MULTI")
	}
	c.tx = transaction{}
	defer c.queued.release()
	if t.hasFailed {
		return errorf("EXECABORT Transaction discarded because of previous errors.")
	}
	return c.runTransaction(&t)
}

// runTransaction submits a transaction, and writes its reply unless it returns an error.
func (c *conn) runTransaction(t *transaction) error {
	if err := c.work.Take((callCopies-1)*t.bytes, t.bytes); err != nil {
		return err
	}
	m, err := c.machineThat(func(m *machine) bool { return m.hasBatch })
	if err != nil {
		return err
	}
	if !m.hasBatch {
		return errorf("EXECABORT transactions need version 6 of the language: " +
			"run tidelock script upgrade")
	}
	outcomes, err := c.submitTransactions([]transaction{*t})
	first := slices.IndexFunc(t.steps, func(s step) bool { return s.run == nil })
	switch f, isFailure := errors.AsType[*core.Failure](err); {
	case err == nil:
		c.replyToTransaction(t, outcomes)
	case errors.Is(err, errCheckFailed):
		c.w.nullArray()
	case isFailure && f.Code == codeLimit:
		return errorf("EXECABORT Transaction discarded because of: ERR %s", f.Message)
	case first >= 0:
		return c.recheck(t.steps[first].function, err) // the first call has the oldest description
	default:
		return err
	}
	return nil
}

// replyToTransaction writes the reply to EXEC, and returns the outcomes that are left.
func (c *conn) replyToTransaction(t *transaction, outcomes []batch.Outcome) []batch.Outcome {
	c.w.begin(true)
	c.w.array(len(t.steps))
	for _, s := range t.steps {
		if len(c.w.buf) > maxOutputBytes {
			break // the next flush ends the connection
		}
		if s.run != nil {
			s.run()
			continue
		}
		c.reply(s.function, outcomes[0].Result)
		outcomes = outcomes[1:]
	}
	return outcomes
}

// submitTransactions runs transactions as one, and returns the outcomes of their calls of the
// machine. Only the first may have checks.
func (c *conn) submitTransactions(all []transaction) ([]batch.Outcome, error) {
	b := batch.Batch{IsTransaction: true, Items: all[0].checks}
	var serves []int // the places of the calls of serveCommand
	wakes := func(s step) bool { return s.run == nil && c.servesAfter([]call{s.call}) }
	for i, t := range all {
		for _, s := range t.steps {
			if s.run == nil {
				c.track(s.keys)
				b.Items = append(b.Items, s.item(batch.Command))
			}
		}
		// The next transaction could hide that this one has replaced a stream.
		isDue := slices.ContainsFunc(t.steps, wakes) ||
			i+1 < len(all) && slices.ContainsFunc(all[i+1].steps, wakes)
		if isDue && len(b.Items) < batch.MaxItems && t.bytes+serveBytes <= c.server.maxBatchBytes {
			b.Items, serves = append(b.Items, serveItem()), append(serves, len(b.Items))
		}
	}
	writes := slices.ContainsFunc(b.Items, func(i batch.Item) bool { return i.Kind.IsCommand() })
	defer c.watchCalls(false, writes)() // it may read, and then delete
	outcomes, _, err := c.submitServing(b, len(b.Items)-len(all[0].checks)-len(serves),
		func(i int) bool { return slices.Contains(serves, i) })
	return outcomes, err
}
