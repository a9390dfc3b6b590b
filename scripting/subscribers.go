package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// announce executes reserved.Announce. Its result depends on the arguments alone.
func (m *Machine) announce(e *core.Entry, a *arguments) core.Result {
	topic := a.text(effects.MaxTopic)
	holder, sequence := a.next(value.Number).Number, a.next(value.Number).Number
	a.openArray()
	var all []watch.Announced
	for a.Left() > 0 && a.IsValid() {
		one := watch.Announced{
			IsPattern: a.next(value.Bool).Bool, Name: a.text(effects.MaxTopic), Count: a.whole(),
		}
		if a.IsValid() && topic != "" && (one.IsPattern || one.Name != topic) {
			a.Reject("a stream of one topic has no other subscribers")
		}
		all = append(all, one)
	}
	if _, ok := value.Integer(holder); !ok && a.IsValid() {
		a.Reject("the holder is not an integer")
	}
	if f := a.end(); f != nil {
		return core.Result{Failure: f}
	}
	m.subscribers.Announce(e, holder, sequence, all)
	return core.Result{Value: m.writer.Nothing}
}

// counting returns the time for a query of subscribers whose arguments have been read, or why it
// fails. Without lua.Rules.Additions, nothing is announced.
func (v *view) counting(a *arguments) (now int64, f *core.Failure) {
	if !lua.RulesOf(v.installed.Language).Additions {
		return 0, script.Failed(UnknownQuery,
			fmt.Sprintf("%s needs version 7 of the language", a.Call().Name)).Failure
	}
	clock := queryClock(&v.last, v.wall, 0)
	return clock.Now(), a.end()
}

// receivers answers reserved.Receivers.
func (v *view) receivers(a *arguments) core.Result {
	topic := a.text(effects.MaxTopic)
	index := core.Index(max(0, min(a.next(value.Number).Number, value.MaxInteger)))
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	if v.hides(topic) {
		return core.Result{Value: value.AppendNumber(nil, 0)}
	}
	n := v.subscribers.Receivers(topic, index, now)
	return core.Result{Value: value.AppendNumber(nil, float64(n))}
}

// countSubscribers answers reserved.Subscribers.
func (v *view) countSubscribers(a *arguments) core.Result {
	var topics []string
	for a.openArray(); a.Left() > 0 && a.IsValid(); {
		topics = append(topics, script.Text(a.next(value.String).Bytes))
	}
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	dst := value.AppendArray(nil, len(topics))
	for _, topic := range topics {
		dst = value.AppendNumber(dst, float64(v.subscribers.Count(topic, now)))
	}
	return core.Result{Value: dst}
}

// subscribed answers reserved.Subscribed.
func (v *view) subscribed(a *arguments) core.Result {
	isPattern, filter := a.next(value.Bool).Bool, a.text(effects.MaxTopic)
	now, f := v.counting(a)
	if f != nil {
		return core.Result{Failure: f}
	}
	found := v.subscribers.Subscribed(isPattern, filter, now)
	dst := value.AppendArray(nil, len(found))
	for _, name := range found {
		dst = value.AppendString(dst, name)
	}
	return core.Result{Value: dst}
}
