package language

import (
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// maxAwaited is the maximum number of topics of a wait.
const maxAwaited = 1024

// wait is the global function: wait(topics, ms, arguments). If the caller can wait, it ends the
// command by an error, which undoes it. Otherwise the time is up, and it returns.
func (s *interpreter) wait(f *lua.Frame, args []lua.Value) []lua.Value {
	s.notInConvert(f, "wait")
	if !s.Poll.IsOn {
		s.outside(f, "wait")
	}
	topics, limit := f.TableArg(args, 0), lua.Arg(args, 1)
	if topics.Len() == 0 || topics.Len() > maxAwaited {
		f.Raisef("wait: got %d topics, want 1 to %d", topics.Len(), maxAwaited)
	}
	w := new(batch.Wait)
	if !limit.IsNil() {
		var whole bool
		if w.MS, whole = value.Integer(limit.Float()); !limit.IsNumber() || !whole || w.MS < 0 {
			f.Raisef("wait: the time must be nil or milliseconds from 0 on, not %s", shownValue(limit))
		}
	}
	for i := range topics.Len() {
		topic := topics.Index(i + 1)
		if !topic.IsString() || topic.Text() == "" || len(topic.Text()) > effects.MaxTopic {
			f.Raisef("wait: a topic must be a string of 1 to %d bytes", effects.MaxTopic)
		}
		f.Charge(20, 16+len(topic.Text()))
		w.Topics = append(w.Topics, strings.Clone(topic.Text()))
	}
	if s.Rules.Additions && !lua.Arg(args, 2).IsNil() {
		w.Call = s.nextCall(f, f.TableArg(args, 2))
	}
	s.Poll.HasWaited = true
	if s.MayWait && !f.IsProtected() && (limit.IsNil() || w.MS > 0) {
		s.Wait = w
		f.Raisef("the command waits")
	}
	return nil
}

// nextCall encodes a call of the running command with other arguments.
func (s *interpreter) nextCall(f *lua.Frame, arguments *lua.Table) (call []byte) {
	n := arguments.Len()
	f.Charge(20+n, 128)
	call = value.AppendString(value.AppendArray(nil, 1+n), s.function)
	for i := range n {
		longer, err := s.encodeAt(f, call, arguments.Index(i+1), 1)
		if err != nil {
			s.raise(f, "wait: the arguments: ", err)
		}
		call = longer
	}
	f.Charge(len(call)/16, 2*len(call))
	return call
}
