package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Event is an event that a command emitted: the Index of its entry, its Number within the entry,
// its Topic and its Value. All replicas have the same events in the same order.
type Event = effects.Event

// OnEvents has f called with the events of a batch after it was applied, on the goroutine that
// applies. f must not block, and may keep the events. Timers that a snapshot restores are not
// reported. OnEvents is called before the machine is used.
func (m *Machine) OnEvents(f func([]Event)) { m.state.Effects.OnEvents(f) }

// The limits of the newest changes of keys that a node keeps. They are not replicated.
const (
	MaxRecent     = watch.MaxRecent     // changes
	MaxRecentSize = watch.MaxRecentSize // bytes of their keys and values
)

// Write is the change of one key by a command. Its fields are:
//
//	Collection string
//	Key        any     a string or an int64; "" for a state.value
//	Value      []byte  in the canonical encoding of package value; nil: the key was deleted
//	Owner      any     the key of the row that owns this one, or nil
//
// and, for a row that owns others, if the command replaced the rows that it owned:
//
//	IsCleared  bool    it owns only the rows that the command wrote
//	From       any     the key of the row whose owned rows it took over, or nil
type Write = watch.Write

// Observe has f called for each command that wrote to a collection, with one Write for each key,
// and before the next command is applied. A nil f ends that. It is for tools that follow a log.
func (m *Machine) Observe(f func(e *core.Entry, writes []Write)) { m.observers.Notify(f) }

// announce executes reserved.Announce. Its result depends on the arguments alone.
func (m *Machine) announce(e *core.Entry, a *requests.Arguments) core.Result {
	topic := a.Text(effects.MaxTopic)
	holder, sequence := a.Next(value.Number).Number, a.Next(value.Number).Number
	a.OpenArray()
	var all []watch.Announced
	for a.Left() > 0 && a.IsValid() {
		one := watch.Announced{
			IsPattern: a.Next(value.Bool).Bool, Name: a.Text(effects.MaxTopic), Count: a.Whole(),
		}
		isThisTopic := !one.IsPattern && one.Name == topic
		if topic != "" && !isThisTopic {
			a.Reject("a stream of one topic has no other subscribers")
		}
		all = append(all, one)
	}
	if _, ok := value.Integer(holder); !ok {
		a.Reject("the holder is not an integer")
	}
	if f := a.End(); f != nil {
		return core.Result{Failure: f}
	}
	m.subscribers.Announce(e, holder, sequence, all)
	s := m.state.Writer
	if _, listens := s.Internal[announcedFunction]; listens && s.Rules.Additions13 {
		list := make([]any, 0, 3*len(all))
		for _, one := range all {
			list = append(list, one.IsPattern, one.Name, float64(one.Count))
		}
		expires := float64(e.Time/1e6 + names.AnnounceSeconds*1000)
		call := requests.Reply([]any{announcedFunction, holder, sequence, expires, list}).Value
		_ = m.executeOwn(e, call, 1) // without room, counts are too low until the next announcement
	}
	return core.Result{Value: s.Nothing}
}

// announcedFunction is the internal function by which the machine redis stores the counts of
// subscribers. Its scripts cannot read watch.Subscribers, which no snapshot has.
const announcedFunction = "redis_subscribers_announced"

// Output is a line that a script has printed, or the traceback of an error in it.
type Output = script.Output

// Printer receives the output of a script.
type Printer = script.Printer

// UsePrinter sends the output of the script to p: that of every command that this machine applies,
// in a replay too. It changes no result and no price. UsePrinter is called before the machine is
// used.
func (m *Machine) UsePrinter(p Printer) {
	m.installed.Load().Printer, m.state.Writer.Printer = p, p
}

// LostKeys describes a table that version 6 of the language has encoded without some of its keys.
// It happens to a list with as many holes as other keys. A correction would make replicas differ,
// so only later versions have one.
type LostKeys struct {
	Index core.Index `json:"index,omitempty"` // the command's index; zero: a query
	Place string     `json:"place"`           // "file:line", or the function that returned the table

	// Into is row, result, event, timer, json.encode or msgpack.pack.
	Into       string `json:"into"`
	Collection string `json:"collection,omitempty"` // if Into is row
	Key        string `json:"key,omitempty"`        // if Into is row; as a literal

	// Fields has up to 32 lost keys as key=value. Long strings are cut, and tables are not shown.
	Fields []string `json:"fields"`
}

// OnLostKeys has f called for each table that loses keys in a call that succeeds. Queries call it
// from several goroutines. It changes no result and no price. OnLostKeys is called before the
// machine is used.
func (m *Machine) OnLostKeys(f func(LostKeys)) {
	i := m.installed.Load()
	i.OnLoss = nil
	if f != nil {
		i.OnLoss = func(e *core.Entry, loss script.Loss) { f(lostKeysOf(e, loss)) }
	}
	i.ReportLosses(m.state.Writer)
}

// lostKeysOf describes a loss in an entry or, if e is nil, in a query.
func lostKeysOf(e *core.Entry, loss script.Loss) LostKeys {
	lost := LostKeys{Place: loss.Place, Into: loss.Into, Collection: loss.Collection, Key: loss.Key}
	if e != nil {
		lost.Index = e.Index
	}
	for _, f := range loss.Fields {
		lost.Fields = append(lost.Fields, f.Key+"="+f.Value)
	}
	return lost
}

// OnOwnCall has f called with the name of each command that a timer or an answer calls, on the
// goroutine that applies. f must not keep the name. OnOwnCall must not be called during Apply.
func (m *Machine) OnOwnCall(f func(command string)) { m.onOwnCall = f }

// Executing returns the index of the entry that Apply executes, or zero, and the function that runs
// with its user, who may be empty. The function is a command or query of the script, a reserved
// command, or @expiry while expired rows are deleted. It may be called from any goroutine.
func (m *Machine) Executing() (index core.Index, function, user string) {
	return m.executing.Load()
}
