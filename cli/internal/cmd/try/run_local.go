package try

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The codes of errors that do not come from the machine.
const (
	badLine         = "bad_line"  // the line is invalid and was not run
	brokenInvariant = "invariant" // the invariant does not hold after the command
)

// local is a machine without a cluster, with its own clock.
type local struct {
	src       scripting.Source
	config    scripting.Config
	machine   *scripting.Machine
	described core.Description // the script's description
	index     core.Index
	now       int64             // milliseconds
	last      int64             // the time of the newest entry
	events    []scripting.Event // events of the current line
	number    int               // the current line number
	broken    bool              // a line was invalid, or an invariant did not hold
}

// use replaces the machine.
func (l *local) use(m *scripting.Machine) {
	l.machine, l.described = m, m.Describe()
	m.OnEvents(func(events []scripting.Event) { l.events = append(l.events, events...) })
}

// outcome is the result of a line in JSON.
type outcome struct {
	Result json.RawMessage `json:"result,omitempty"`
	Error  *problem        `json:"error,omitempty"`
	Events []event         `json:"events,omitempty"`
	Gas    int64           `json:"gas"`
	Bytes  int64           `json:"bytes"`
	Digest string          `json:"digest"`
}

type problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

type event struct {
	Topic string          `json:"topic"`
	Value json.RawMessage `json:"value"`
}

const (
	maxTime  = 1 << 43 // keeps the clock within the nanoseconds of an entry
	maxFires = 10_000  // timers that fire before a line, approximately
)

// do runs one line. After an error the machine cannot continue.
func (l *local) do(line []byte) (out outcome, err error) {
	r, err := calltext.ParseFor(l.described, line)
	if errors.Is(err, calltext.ErrCharacter) {
		err = fmt.Errorf("line %d: %w", l.number, err)
	}
	if err == nil && r.Time != nil && (*r.Time < l.now || *r.Time > maxTime) {
		err = fmt.Errorf("time must be from %d to %d, got %d", l.now, int64(maxTime), *r.Time)
	}
	if err != nil {
		l.broken = true
		return l.failed(badLine, err.Error()), nil
	}
	if r.Time != nil {
		l.now = *r.Time
	}
	l.events = nil
	fired, err := l.fire()
	if err != nil {
		return out, err
	}
	switch {
	case r.Command != nil:
		if f := l.machine.Admit(r.Command); f != nil {
			out = l.failed(f.Code, f.Message)
			break
		}
		var result core.Result
		result, err = l.apply(l.now, r.Command)
		out = l.answered(result)
		l.now++
	case r.Query != nil:
		out = l.answered(l.machine.Query(r.Query))
		l.now++
	default:
		out = outcome{Result: asJSON(nil), Digest: l.digest()}
	}
	if fired || r.Command != nil {
		l.checkInvariant(&out)
	}
	for _, e := range l.events {
		value, _ := scripting.DecodeValue(e.Value) // the machine has encoded it
		out.Events = append(out.Events, event{e.Topic, asJSON(value)})
	}
	return out, err
}

// fire fires the timers that are due, each at its time, as an idle cluster would.
func (l *local) fire() (fired bool, err error) {
	for count := int64(0); count < maxFires; {
		due, ok := l.machine.NextTimer()
		if !ok || due > l.now {
			break
		}
		result, err := l.apply(due, scripting.Fire())
		if err != nil {
			return false, err
		}
		value, _ := scripting.DecodeValue(result.Value)
		some, _ := value.(int64)
		count, fired = count+max(1, some), true
	}
	return fired, nil
}

// apply applies a command at this time, or at that of the previous entry if that is later.
func (l *local) apply(ms int64, data []byte) (core.Result, error) {
	l.index++
	l.last = max(l.last, ms)
	results, err := l.machine.Apply(nil, []core.Entry{{
		Position: core.Position{Term: 1, Index: l.index}, Kind: core.EntryCommand,
		Time: l.last * 1e6, Data: data,
	}})
	if err != nil {
		return core.Result{}, err
	}
	return results[0], nil
}

// checkInvariant replaces the result by an error if the invariant does not hold.
func (l *local) checkInvariant(out *outcome) {
	if failure := l.machine.Invariant(); failure != nil {
		l.broken = true
		out.Result, out.Error = nil, &problem{brokenInvariant, failure.Error()}
	}
}

func (l *local) answered(r core.Result) outcome {
	out := outcome{Digest: l.digest()}
	if r.Failure != nil {
		out = l.failed(r.Failure.Code, r.Failure.Message)
	} else if value, err := scripting.DecodeValue(r.Value); err != nil {
		out = l.failed(scripting.Error, err.Error())
	} else {
		out.Result = asJSON(value)
	}
	out.Gas, out.Bytes = l.machine.Spent()
	return out
}

func (l *local) failed(code, message string) outcome {
	return outcome{Error: &problem{code, message}, Digest: l.digest()}
}

func (l *local) digest() string { return fmt.Sprintf("%016x", l.machine.Digest()) }

// asJSON formats a value as JSON.
func asJSON(value any) json.RawMessage { return json.RawMessage(connect.JSON(value)) }
