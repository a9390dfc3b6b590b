package scripting

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/state"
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

// batchRun has the memory for running batches, which it reuses.
type batchRun struct {
	batch    batch.Batch
	outcomes []byte
	steps    int64 // of the last batch, until they are reported
}

// IsTransaction reports whether the batch that was opened is a transaction.
func (b *batchRun) IsTransaction() bool { return b.batch.IsTransaction }

// TakeSteps returns the steps of the last batch, and then zero until another batch has run.
func (b *batchRun) TakeSteps() int64 {
	steps := b.steps
	b.steps = 0
	return steps
}

// open decodes a batch. Version 5 of the language fails as it did in release 0.1.
func (b *batchRun) open(
	s *script.Script, language uint32, k script.Kind, a *arguments,
) *core.Failure {
	if language == OldestLanguage {
		return s.Answer(k, a.Call(), nil).Failure
	}
	b.batch.Scopes = s.Scopes
	if err := b.batch.Decode(a.Call().R); err != nil {
		return script.Failed(BadArguments, err.Error()).Failure
	}
	return nil
}

// run passes the calls to do, which runs them in s on v, and returns the result of the batch.
func (b *batchRun) run(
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
			o.Result = script.Failed(Limit, fmt.Sprintf("more than %d steps in all", most))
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
		if !b.batch.IsTransaction && (o.Wait != nil || steps <= 0 || len(b.outcomes) >= enoughResults) {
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
func (b *batchRun) addLarge(o batch.Outcome) {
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

func (b *batchRun) release() {
	clear(b.batch.Items)
	if cap(b.outcomes) > script.MaxKeptBuffer {
		b.outcomes = nil
	}
}

// exceeded returns why a transaction fails after the outcome of its call number n, or nil.
func (b *batchRun) exceeded(o batch.Outcome, n int) *core.Failure {
	switch {
	case o.Failure != nil && o.Failure.Code == Limit:
		return script.Failed(Limit, fmt.Sprintf("command %d: %s", n, o.Failure.Message)).Failure
	case o.Failure != nil && o.Failure.Code == core.CodeMemoryFull:
		return o.Failure
	case len(b.outcomes) > maxLargeResults:
		return script.Failed(Limit,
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
func (b *batchRun) add(o batch.Outcome) {
	const short = 64 // bytes of an outcome that is not worth replacing
	from := len(b.outcomes)
	b.outcomes = o.Append(b.outcomes)
	if len(b.outcomes) <= maxResults || len(b.outcomes)-from <= short {
		return
	}
	if f := o.Failure; f != nil {
		o.Result = script.Failed(f.Code, script.Clip(f.Message, short/2))
	} else {
		o.Result = script.Failed(Limit, "carried out, but the results exceed 1.5 MiB")
	}
	b.outcomes = o.Append(b.outcomes[:from])
}

// batch executes the command batch.Name.
func (m *Machine) batch(e *core.Entry, a *arguments) (core.Result, error) {
	s := m.writer
	if f := m.batches.open(s, m.installed.Load().Language, script.Command, a); f != nil {
		return core.Result{Failure: f}, nil
	}
	if !m.batches.IsTransaction() || !s.Rules.LargeValues {
		if m.MustShrink() { // it cannot be undone as a whole
			return core.Result{Failure: m.Refusal()}, nil
		}
		return m.runBatch(e), nil
	}
	owned, room := m.sweeper.ownedRows(), m.room()
	m.beginTransaction()
	result := m.runBatch(e)
	if f := m.judgeTransaction(result, room); f != nil && result.Failure == nil {
		result = core.Result{Failure: f}
	}
	m.EndTransaction()
	if result.Failure != nil {
		if m.listener != nil {
			m.listener.Abort()
		}
		m.space.Rollback(0)
		m.space.KeepMisses(0)
		m.effects.Abort()
	}
	m.commit(e)
	if result.Failure == nil && m.sweeper.isPaced() {
		m.sweeper.freePaced(m.sweeper.ownedRows() - owned)
	}
	return result, nil
}

// runBatch executes the calls of the batch that was opened.
func (m *Machine) runBatch(e *core.Entry) core.Result {
	s, o := m.writer, &m.wrapped
	defer func() { *o = opened{} }()
	return m.batches.run(s, m.live, func(i int, item batch.Item) core.Result {
		c, err := script.OpenCallOf(item.Data, batch.MaxArguments)
		*o = openedBy(s, c, err, item.Data)
		salt := uint64(MaxFired + 1 + i)
		if item.Kind.IsCommand() {
			m.sweeper.freeUnpaced()
			s.Reset()
			return m.execute(e, o, salt)
		}
		return m.executeQuery(e, o, salt)
	})
}

// executeQuery is execute for a query in a batch with commands.
func (m *Machine) executeQuery(e *core.Entry, o *opened, salt uint64) (result core.Result) {
	s := m.writer
	m.executing.set(e.Index, script.Text(o.Name), m.user)
	s.Clock = script.Clock{Time: e.Time, Seed: seedOf(e, salt)}
	if m.listener != nil {
		s.Caller = m.caller()
		tapped := m.beginCall(e, o, stats.LoggedQuery, salt)
		defer func() { m.listener.EndCall(tapped, result) }()
	}
	m.lowerLimits()
	defer m.restoreLimits(0)
	return m.judgeMemory(s.QueryCall(m.live, &o.Call, o.err, m.caller()))
}

// batch answers the query batch.Name.
func (v *view) batch(a *arguments) core.Result {
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	if f := v.batches.open(v.s, v.installed.Language, script.Query, a); f != nil {
		return core.Result{Failure: f}
	}
	v.s.Request = v.request
	var unwatched int64 // steps since the last look at the request; a short call takes none itself
	var isAbandoned bool
	result := v.batches.run(v.s, v.v, func(i int, item batch.Item) (r core.Result) {
		if isAbandoned {
			return r
		}
		r = v.batchedQuery(a, i, item)
		if unwatched += v.s.Used().Steps; unwatched >= lua.WatchSteps {
			isAbandoned, unwatched = v.s.IsAbandoned(), 0
		}
		return r
	})
	if isAbandoned {
		return script.Failed(Limit, "the batch was abandoned")
	}
	return result
}

// batchedQuery runs item i of a batch.
func (v *view) batchedQuery(a *arguments, i int, item batch.Item) core.Result {
	if item.Kind.IsCommand() {
		return script.Failed(BadArguments, "a batch with commands must be a command")
	}
	if f := v.installed.CheckTypes(script.Query, item.Data); f != nil {
		return core.Result{Failure: f}
	}
	var err error
	*a.Call(), err = script.OpenCallOf(item.Data, batch.MaxArguments)
	v.s.Clock = queryClock(&v.last, v.wall, i)
	return v.s.QueryCall(v.v, a.Call(), err, callerOf(v.request))
}
