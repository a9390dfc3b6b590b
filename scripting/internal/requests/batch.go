package requests

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// A batch ends early when its calls have taken as many steps as one may, or when their results have
// enoughResults bytes. A transaction cannot end early.
//
// With lua.Rules.LargeValues, a transaction fails as a whole if a call exceeds a limit, or if the
// results exceed maxLargeResults bytes: a client must not lose what it has read and then deleted.
// Otherwise its remaining calls fail for lack of steps, and results beyond maxResults bytes are
// replaced by failures.
const (
	enoughResults   = 512 << 10
	maxResults      = enoughResults + value.MaxSize + 8 // with the head of a string
	maxLargeResults = enoughResults + value.MaxResultSize + 8
)

// BatchRun has the memory for running batches, which it reuses.
type BatchRun struct {
	batch    batch.Batch
	outcomes []byte
	steps    int64 // of the last batch, until they are reported
}

// IsTransaction reports whether the batch that was opened is a transaction.
func (b *BatchRun) IsTransaction() bool { return b.batch.IsTransaction }

// TakeSteps returns the steps of the last batch, and then zero until another batch has run.
func (b *BatchRun) TakeSteps() int64 {
	steps := b.steps
	b.steps = 0
	return steps
}

// Open decodes a batch. Version 5 of the language fails as it did in release 0.1.
func (b *BatchRun) Open(
	s *script.Script, language uint32, k script.Kind, a *Arguments,
) *core.Failure {
	if language == installed.OldestLanguage {
		return s.Answer(k, a.Call(), nil).Failure
	}
	b.batch.Scopes = s.Scopes
	if err := b.batch.Decode(a.Call().R); err != nil {
		return script.Failed(script.BadArguments, err.Error()).Failure
	}
	return nil
}

// Run passes the calls to do, which runs them in s on v, and returns the result of the batch.
func (b *BatchRun) Run(
	s *script.Script, v *state.View, do func(i int, item batch.Item) core.Result,
) core.Result {
	defer b.release()
	s.ShareChunks(true)
	defer s.ShareChunks(false)
	b.outcomes = b.outcomes[:0]
	most := s.Limits().Steps
	n, steps := 0, most
	for i, item := range b.batch.Items {
		if i%state.MaxWarm == 0 {
			prefetch(s, v, b.batch.Items[i:min(i+state.MaxWarm, len(b.batch.Items))])
		}
		var o batch.Outcome
		switch {
		case item.Kind == batch.Want:
			continue
		case steps <= 0:
			o.Result = script.Failed(script.Limit, fmt.Sprintf("more than %d steps in all", most))
		default:
			s.MayWait, s.Scope = item.Kind == batch.Blocking, item.Scope
			o.Result = do(i, item)
			o.Wait, s.Wait, s.MayWait, s.Scope = s.Wait, nil, false, 0
			steps -= s.Used().Steps
			b.steps = most - steps
		}
		if item.Kind == batch.Check {
			if o.Failure != nil || !bytes.Equal(o.Value, b.batch.Items[i+1].Data) {
				return core.Result{Value: s.Nothing}
			}
			continue
		}
		if !s.Rules.LargeValues {
			b.add(o)
		} else {
			b.addLarge(o)
			if b.batch.IsTransaction {
				if f := b.exceeded(o, n+1); f != nil {
					return core.Result{Failure: f}
				}
			}
		}
		n++
		mayEndEarly := o.Wait != nil || steps <= 0 || len(b.outcomes) >= enoughResults
		if mayEndEarly && !b.batch.IsTransaction {
			break
		}
	}
	head := value.AppendArray(s.Buf[:0], n)
	if len(b.outcomes) > script.MaxKeptBuffer { // release gives the buffer up
		return s.Result(slices.Insert(b.outcomes, 0, head...))
	}
	return s.Result(append(head, b.outcomes...))
}

// addLarge appends an outcome of any length. A value beyond script.MaxKeptBuffer has a buffer of
// its own, which becomes that of the outcomes if it has room for them.
func (b *BatchRun) addLarge(o batch.Outcome) {
	const heads = 16 // of the value, and of the array of outcomes
	size := len(b.outcomes) + len(o.Value) + heads
	switch {
	case size <= max(cap(b.outcomes), script.MaxKeptBuffer), o.Wait != nil, o.Failure != nil:
	case len(o.Value) > script.MaxKeptBuffer && size <= cap(o.Value):
		b.outcomes = slices.Insert(o.Value, 0, msgpack.AppendStringHead(b.outcomes, len(o.Value))...)
		return
	default:
		size = max(size, min(2*len(b.outcomes), maxLargeResults))
		b.outcomes = garbage.Grow(b.outcomes, size, false)
	}
	b.outcomes = o.Append(b.outcomes)
}

func (b *BatchRun) release() {
	clear(b.batch.Items)
	if cap(b.outcomes) > script.MaxKeptBuffer {
		b.outcomes = nil
	}
}

// exceeded returns why a transaction fails after the outcome of its call number n, or nil.
func (b *BatchRun) exceeded(o batch.Outcome, n int) *core.Failure {
	switch {
	case o.Failure != nil && o.Failure.Code == script.Limit:
		return script.Failed(script.Limit, fmt.Sprintf("command %d: %s", n, o.Failure.Message)).Failure
	case o.Failure != nil && o.Failure.Code == core.CodeMemoryFull:
		return o.Failure
	case len(b.outcomes) > maxLargeResults:
		return script.Failed(script.Limit,
			fmt.Sprintf("the results have more than %d bytes", maxLargeResults)).Failure
	}
	return nil
}

func prefetch(s *script.Script, v *state.View, items []batch.Item) {
	for _, item := range items {
		if c, err := script.OpenCall(item.Data); err == nil {
			s.Prefetch(v, &c)
		}
	}
	s.EndPrefetch(v)
}

// add appends an outcome, or a shorter one if there is no room for it.
func (b *BatchRun) add(o batch.Outcome) {
	const short = 64 // bytes of an outcome that is not worth replacing
	from := len(b.outcomes)
	b.outcomes = o.Append(b.outcomes)
	if len(b.outcomes) <= maxResults || len(b.outcomes)-from <= short {
		return
	}
	if f := o.Failure; f != nil {
		o.Result = script.Failed(f.Code, script.Clip(f.Message, short/2))
	} else {
		o.Result = script.Failed(script.Limit, "carried out, but the results exceed 1.5 MiB")
	}
	b.outcomes = o.Append(b.outcomes[:from])
}
