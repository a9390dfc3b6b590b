package views

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// counting returns the time for a query of subscribers whose arguments have been read, or why it
// fails. Without lua.Rules.Additions, nothing is announced.
func (v *View) counting(a *requests.Arguments) (now int64, f *core.Failure) {
	if !lua.RulesOf(v.installed.Language).Additions {
		return 0, script.Failed(script.UnknownQuery,
			fmt.Sprintf("%s needs version 7 of the language", a.Call().Name)).Failure
	}
	clock := QueryClock(&v.last, v.wall, 0)
	return clock.Now(), a.End()
}

// Receivers answers @receivers.
func (v *View) Receivers(a *requests.Arguments) core.Result {
	topic := a.Text(effects.MaxTopic)
	index := core.Index(max(0, min(a.Next(value.Number).Number, value.MaxInteger)))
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

// Subscribers answers @subscribers.
func (v *View) Subscribers(a *requests.Arguments) core.Result {
	var topics []string
	for a.OpenArray(); a.Left() > 0 && a.IsValid(); {
		topics = append(topics, script.Text(a.Next(value.String).Bytes))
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

// Subscribed answers @subscribed.
func (v *View) Subscribed(a *requests.Arguments) core.Result {
	isPattern, filter := a.Next(value.Bool).Bool, a.Text(effects.MaxTopic)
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
