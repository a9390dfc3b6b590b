package importer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// batchBytes bounds a batch of several calls, so that other commands do not wait long.
	batchBytes = 512 << 10
	// firstBytes bounds the first batch, which shows how fast the link is.
	firstBytes = 128 << 10
	// leastBytes is the lowest limit of a batch.
	leastBytes = 16 << 10
	// timeShare is the part of --timeout that a batch is to take, as a divisor.
	timeShare = 4
	// keyTime is how long the key of a batch is relied on. It leaves room for clocks that differ.
	keyTime = session.KeyTime * 5 / 6 * time.Nanosecond
	// maxShown bounds the refused rows that are printed when the import stops.
	maxShown = 20
)

// sender sends the calls of a queue.
type sender struct {
	options
	client connect.Client
	queue  *queue
	at     *checkpoint
	size   int // rows of the next batch
	bytes  int // its limit
	index  core.Index
}

// run sends all calls. Afterwards there is a checkpoint only if there is something to resume.
func (s *sender) run(ctx context.Context) (imported, error) {
	s.size, s.bytes = s.batch, firstBytes
	s.meter.Step("importing", s.queue.total, progress.Rows)
	err := s.resolve(ctx)
	for err == nil && s.at.done() < s.queue.total {
		s.meter.Set(s.at.done())
		err = s.next(ctx)
	}
	r := imported{Rows: s.at.done() - s.at.LeftOut, Refused: s.at.LeftOut, Index: s.index}
	if err == nil || s.at.Next == 0 && s.at.Pending == nil {
		return r, errors.Join(err, s.forget())
	}
	r.stopped = fmt.Sprintf("%d of %d rows are imported", r.Rows, s.queue.total)
	if s.at.Pending != nil {
		r.stopped += fmt.Sprintf(", and perhaps the next %d", s.at.Pending.Rows)
	}
	switch saveErr := s.save(s.at); {
	case saveErr != nil:
		r.stopped += "; " + saveErr.Error()
	case s.checkpoint == "":
		r.stopped += "; without --checkpoint, a pipe cannot be resumed"
	case len(s.at.Refused) > 0 && s.at.Pending == nil:
		r.stopped += fmt.Sprintf("; refused: %d. Correct them and add --resume, or leave them out with "+
			"--resume --keep-going", len(s.at.Refused))
	case !errors.Is(err, exit.ErrUsage):
		r.stopped += "; add --resume to continue"
	}
	return r, err
}

// resolve finds the outcome of the batch that an earlier attempt has sent last.
func (s *sender) resolve(ctx context.Context) error {
	p := s.at.Pending
	if p == nil {
		return nil
	}
	calls, err := s.queue.peek(p.Rows, math.MaxInt)
	switch {
	case err != nil:
		return err
	case len(calls) != p.Rows || sumOf(calls) != p.Sum:
		return s.errChanged()
	case time.Since(p.Sent) < keyTime:
		return s.send(ctx, calls, false)
	case s.unknown == "again":
		return s.settle(calls, nil)
	case s.unknown == "skip":
		return s.settle(calls, make([]batch.Outcome, len(calls)))
	}
	why := fmt.Sprintf("more than %v ago, and the cluster forgets outcomes after an hour", keyTime)
	if p.Sent.IsZero() {
		why = "before this user was added or access control was last turned on, so their outcome " +
			"is not known"
	}
	return exit.Usagef("lines %d to %d were sent %s; see whether they are imported, and add "+
		"--unknown again or --unknown skip", calls[0].line, calls[len(calls)-1].line, why)
}

func sumOf(calls []call) (sum uint64) {
	for _, c := range calls {
		sum += c.sum()
	}
	return sum
}

// next sends a new batch. Rows that were refused before share none with later ones.
func (s *sender) next(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	n := s.size
	if len(s.at.Refused) > 0 {
		n = min(n, len(s.at.Refused))
	}
	calls, err := s.queue.peek(n, s.bytes)
	if err != nil {
		return err
	}
	s.at.Pending = &pending{Rows: len(calls), Sum: sumOf(calls), Sent: time.Now().Round(0)}
	if err := s.save(s.at); err != nil {
		s.at.Pending = nil
		return err
	}
	return s.send(ctx, calls, true)
}

// send sends the pending batch, for the first time or again.
func (s *sender) send(ctx context.Context, calls []call, isFirst bool) error {
	b := batch.Batch{Items: make([]batch.Item, len(calls))}
	for i, c := range calls {
		b.Items[i] = batch.Item{Kind: batch.Command, Data: c.data}
	}
	key := core.CommandKey{Key: fmt.Sprintf("import/%s/%d", s.at.ID, s.at.Batch)}
	data, err := key.AppendBinary(nil)
	if err != nil {
		return err
	}
	// However long --timeout is, the client must not repeat the batch once its key may be forgotten.
	if left := keyTime - time.Since(s.at.Pending.Sent); left < s.Timeout {
		limited, cancel := context.WithTimeout(ctx, left)
		defer cancel()
		ctx = limited
	}
	data, began := b.Append(data), time.Now()
	reply, err := s.client.Do(ctx, client.Request{
		Kind: core.RequestKeyed, Data: data, Target: s.Target, Local: s.Target != "",
	})
	if err != nil {
		if isFirst && !errors.Is(err, core.ErrUnknownOutcome) { // it was not carried out
			s.at.Pending, s.at.Batch = nil, s.at.Batch+1
		}
		if errors.Is(err, core.ErrTooLarge) { // a large call is a batch of its own
			return fmt.Errorf("line %d: %w", calls[0].line, err)
		}
		return explain(err)
	}
	outcomes, _, err := batch.DecodeOutcomes(nil, reply.Value)
	if err != nil || len(outcomes) == 0 || len(outcomes) > len(calls) {
		return fmt.Errorf("%s has answered %d calls with %d outcomes: %w", reply.Endpoint, len(calls),
			len(outcomes), errors.Join(batch.ErrInvalid, err))
	}
	// The machine ends a batch early that takes too many steps. The rest need not be sent again and
	// again.
	s.index, s.size = reply.Index, min(s.size+s.size/4+1, s.batch)
	if len(outcomes) < len(calls) {
		s.size = len(outcomes)
	}
	s.bytes = nextBytes(s.bytes, len(data), time.Since(began), s.Timeout/timeShare)
	return s.settle(calls, outcomes)
}

// nextBytes returns the limit of the next batch, after sent bytes have taken some time. A batch
// that was late halves it, since the time may be that of a slow link, and any other doubles it.
func nextBytes(limit, sent int, took, allowed time.Duration) int {
	if took > allowed {
		return max(min(limit, sent)/2, leastBytes)
	}
	return min(2*limit, batchBytes)
}

// explain adds the remedy to the error of a machine that has no batches.
func explain(err error) error {
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == scripting.UnknownCommand {
		return &core.Failure{Code: f.Code, Message: "import needs a script in version 6 of the " +
			"language or later; see tidelock script upgrade: " + f.Message}
	}
	return err
}

// settle records the outcomes of the first calls of the pending batch, and prints refusals. It
// returns the first one, unless the import keeps going.
func (s *sender) settle(calls []call, outcomes []batch.Outcome) (first error) {
	shown := 0
	for i, o := range outcomes {
		s.at.record(calls[i], o.Failure == nil || s.keepGoing)
		switch {
		case o.Failure == nil:
			continue
		case s.keepGoing:
			s.at.LeftOut++
		case shown == maxShown:
			continue
		}
		s.meter.Clear()
		shown++
		if err := s.Report(o.Failure, calls[i].line); first == nil && !s.keepGoing {
			first = err
		}
	}
	s.at.Pending, s.at.Batch = nil, s.at.Batch+1
	s.queue.drop(len(outcomes))
	return first
}
