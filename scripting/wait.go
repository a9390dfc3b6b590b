package scripting

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The calls of clients that wait. Package reserved describes their arguments and answers.
const (
	waitCommand = names.Wait
	pollQuery   = names.Poll
)

// maxMarks is the number of topics beyond which any event ends a wait. It keeps the message of the
// failure short.
const maxMarks = 64

// wait executes waitCommand.
func (m *Machine) wait(e *core.Entry, a *arguments) (core.Result, error) {
	s, call := m.writer, a.next(value.String).Bytes
	f := a.end()
	if f == nil {
		call, f = m.installed.Load().Bind(s, script.Command, call)
	}
	if f != nil {
		return core.Result{Failure: f}, nil
	}
	s.MayWait = true
	result := m.execute(e, open(s, call), 0)
	if s.Wait != nil && s.Wait.Call != nil { // a key belongs to one call
		result = script.Failed("no_wait", "only Redis clients can wait with other arguments")
	} else if s.Wait != nil {
		result.Failure = &core.Failure{Code: waitCommand, Message: conditionOf(s.Wait)}
	}
	s.Wait, s.MayWait = nil, false
	return result, m.reloadBroken(e.Index)
}

// conditionOf formats a wait as its milliseconds, a blank, and the marks of its topics.
func conditionOf(w *batch.Wait) string {
	var marks []string
	if len(w.Topics) <= maxMarks {
		for _, topic := range w.Topics {
			marks = append(marks, markOf(topic))
		}
	}
	return fmt.Sprint(w.MS, " ", strings.Join(marks, ","))
}

// markOf returns the checksum of a topic. A collision costs one more call of the command.
func markOf(topic string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(script.Raw(topic)))
}

// poll answers pollQuery.
func (v *view) poll(a *arguments) core.Result {
	call, mayWait := a.next(value.String).Bytes, a.next(value.Bool).Bool
	since, marks := a.next(value.Number).Number, a.text(maxMarks*len("01234567,"))
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	if !v.s.Rules.Additions {
		return v.run(v.v, value.AppendString(value.AppendArray(nil, 1), pollQuery)) // unknown
	}
	seen := core.Index(min(max(since, 0), 1<<53))
	if seen > 0 && v.installed.Index <= seen && !v.mayHaveEmitted(seen, marks) {
		return core.Result{Value: v.s.Nothing}
	}
	needsEntry := core.Result{Value: value.AppendBool(nil, true)}
	call, f := v.installed.Bind(v.s, script.Command, call)
	if f != nil || v.installed.CheckTypes(script.Command, call) != nil {
		return needsEntry // the leader refuses it
	}
	v.s.Clock, v.s.Request = queryClock(&v.last, v.wall, 0), v.request
	result, wait, ok := v.s.RunPoll(v.v, call, callerOf(v.request), mayWait)
	switch v.steps = v.s.Used().Steps; {
	case !ok || wait != nil && wait.Call != nil:
		return needsEntry
	case wait != nil:
		return core.Result{Value: value.AppendString(nil, conditionOf(wait))}
	case result.Failure == nil:
		result.Value = append(value.AppendArray(nil, 1), result.Value...)
	}
	return result
}

// mayHaveEmitted reports whether an entry after an index has emitted an event with one of the
// marks, or with any if there are none, or whether events of such an entry were dropped.
func (v *view) mayHaveEmitted(since core.Index, marks string) bool {
	if effects.First(v.effects) > since+1 {
		return true
	}
	all := strings.Split(marks, ",")
	for event := range v.events(since+1, 0) {
		if marks == "" || slices.Contains(all, markOf(event.Topic)) {
			return true
		}
	}
	return false
}
