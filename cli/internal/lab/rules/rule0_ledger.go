package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// ledgerRule is what the core promises, as the clients of every API see it. The other rules rely on
// its writes.
func ledgerRule() rule {
	return rule{
		name: "writes",
		says: "An acknowledged write is carried out once and is read by all later reads, a refused one " +
			"is not carried out, and a healed cluster works.",
		clients: []client{(*Workload).keepWriting, (*Workload).keepWriting, (*Workload).keepWriting},
		check:   checkLedger,
	}
}

// Writer is a workload that holds one machine with Script(1) to the rule writes.
type Writer struct{ *Workload }

// StartWriter starts the clients of a machine.
func StartWriter(c Config, t Truth, machine string) Writer {
	w := newWorkload(c, t)
	w.setMachine(machine)
	for _, run := range ledgerRule().clients {
		w.start(&w.clients, run)
	}
	return Writer{w}
}

// End ends the clients, and returns the verdict on their writes. If the machine works, the verdict
// also covers its ledger.
func (w Writer) End(works bool) Verdict {
	w.clients.stop()
	if works {
		err := w.writeLast()
		if err == nil {
			err = w.readLedger()
		}
		w.recordError(err)
	}
	r := ledgerRule()
	says := "Machine " + cmp.Or(w.machine, core.DefaultMachine) + ": " + r.says
	return w.history.verdict(r.name, says, func(v *Verdict) { r.check(&w.history, v) })
}

const (
	// callPause is the mean time between two calls of a client.
	callPause = 800 * time.Millisecond
	// maxAttempts bounds the attempts of a write with a key.
	maxAttempts = 3
	// pageRecords is the number of records in a page of the ledger.
	pageRecords = 2000
)

// keepWriting writes and reads by any protocol at any node. It repeats writes that have a key.
func (w *Workload) keepWriting(ctx context.Context, r *rand.Rand) {
	c := w.newCaller(r)
	defer c.close()
	for pause(ctx, r, callPause) {
		via, request := pick(r, w.entrances()), w.write("0")
		switch {
		case r.IntN(4) == 0:
			c.call(via, c.anywhere(), read())
		case (via == HTTP || via == Batch || via == GRPC) && r.IntN(2) == 0:
			request.Key = request.ID
			for range 1 + r.IntN(maxAttempts) {
				c.call(pick(r, []Entrance{HTTP, Batch, GRPC}), c.anywhere(), request)
			}
		default:
			c.call(via, c.anywhere(), request)
		}
	}
}

// insist makes calls by HTTP until one is done.
func (c *caller) insist(at Node, next func() Request) (call Call, err error) {
	return call, insist(func() error {
		if call = c.call(HTTP, at, next()); call.Outcome != Done {
			return errors.New(call.String())
		}
		return nil
	})
}

// writeLast makes the write that all streams have to reach.
func (w *Workload) writeLast() error {
	c := w.newCaller(nil)
	defer c.close()
	last, err := c.insist(w.period().Nodes[0], func() Request { return w.write("0") })
	if err != nil {
		return fmt.Errorf("write after all was healed: %w", err)
	}
	w.note(func(h *History) { h.Last = last })
	return nil
}

// readLedger reads all records.
func (w *Workload) readLedger() error {
	c := w.newCaller(nil)
	defer c.close()
	for records := []Record(nil); ; {
		page, err := c.insist(w.period().Nodes[0], func() Request {
			args := []string{fmt.Sprint(len(records) + 1), fmt.Sprint(pageRecords)}
			return Request{Function: "page", IsQuery: true, Args: args}
		})
		if err != nil {
			return fmt.Errorf("read the ledger: %w", err)
		}
		if page.Text == "" {
			w.note(func(h *History) { h.Ledger = records })
			return nil
		}
		for line := range strings.SplitSeq(page.Text, "\n") {
			records = append(records, parseRecord(line))
		}
	}
}

func checkLedger(h *History, v *Verdict) {
	for _, m := range h.Errors {
		v.fail(m.At, "%v", m.Err)
	}
	acks := h.acks()
	possible := map[string]bool{} // the writes that may have been carried out
	for _, c := range h.Calls {
		possible[c.ID] = possible[c.ID] || c.Outcome == Done || c.Outcome == Unknown
		n, ok := h.epoch(c.Span)
		if !ok || c.Outcome != Done || c.Record.Number == 0 && c.Function != "head" {
			continue
		}
		if before := acks[n].before(c.Begin); c.Key == "" && !c.IsStale {
			v.judge("replies in order", c.Record.Number >= before.Number, c.End,
				"%v, although %v was acknowledged before", c, before)
		}
		if number := c.Record.Number; h.Ledger != nil && number != 0 && h.survives(n, c.Record) {
			v.judge("records in the ledger", number > 0 && number <= len(h.Ledger) &&
				h.Ledger[number-1] == c.Record && (c.ID == "" || c.ID == c.Record.ID), c.End,
				"%v, but the ledger of %d writes does not contain it", c, len(h.Ledger))
		}
	}
	first := map[string]Record{}
	for _, r := range h.Ledger {
		if earlier, ok := first[r.ID]; ok {
			v.fail(h.Last.End, "%v repeats %v, %v later", r, earlier, r.stamp().Sub(earlier.stamp()))
		}
		v.judge("writes carried out once", possible[r.ID], h.Last.End, "%v was refused", r)
		first[r.ID] = r
	}
}

// survives reports whether a write of an epoch is in the backups of all later restores.
func (h *History) survives(epoch int, r Record) bool {
	for _, restore := range h.Restores[epoch:] {
		if r.Number > restore.Head.Number {
			return false
		}
	}
	return true
}
