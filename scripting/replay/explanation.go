package replay

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
)

// Kind says why a part of an entry has run.
type Kind string

// The kinds of calls, and of writes outside calls.
const (
	Command    Kind = "command"
	Query      Kind = "query" // in a batch with commands
	Timer      Kind = "timer"
	Answer     Kind = "answer" // of a service
	Route      Kind = "route"
	Restore    Kind = "undo"
	Expiry     Kind = "expiry"
	Conversion Kind = "conversion"
	Migration  Kind = "migration" // the rows that a push or a rollback writes
)

func kindOf(call *tap.Call) Kind {
	switch {
	case call.Undo != nil:
		return Restore
	case call.Route.RouteSpec != nil:
		return Route
	}
	return map[stats.Kind]Kind{
		stats.Command: Command, stats.LoggedQuery: Query, stats.Timer: Timer, stats.Callback: Answer,
	}[call.Kind]
}

// Explanation is what an entry has done. Its texts may have any characters.
type Explanation struct {
	Script       string `json:"script"` // that has run the calls
	Calls        []Call `json:"calls"`
	OmittedCalls int    `json:"omitted_calls,omitempty"`
	Differ       int    `json:"differ"` // with another script: calls, omitted ones too
}

// Call is one part of an entry.
type Call struct {
	Kind      Kind   `json:"kind"`
	Function  string `json:"function,omitempty"`
	Arguments []any  `json:"arguments,omitempty"`
	User      string `json:"user,omitempty"`
	Title     string `json:"title"` // all that in words

	Lines        []Line `json:"lines"`
	OmittedLines int    `json:"omitted_lines,omitempty"`

	Ending    string   `json:"ending,omitempty"` // the result or the failure in words
	Result    any      `json:"result,omitempty"`
	Error     string   `json:"error,omitempty"` // the code of a failure
	Message   string   `json:"message,omitempty"`
	Traceback []string `json:"traceback,omitempty"`
	IsUndone  bool     `json:"undone,omitempty"` // by its failure, or that of its transaction

	HasReturned bool `json:"-"` // it has neither failed nor begun to wait

	Rows        []Row `json:"rows"` // what it has left changed
	OmittedRows int   `json:"omitted_rows,omitempty"`

	Steps   int64  `json:"steps,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"`
	Hottest []Cost `json:"hottest,omitempty"` // for a call of many steps

	Differences        []Difference `json:"differences,omitempty"` // from the real call
	OmittedDifferences int          `json:"omitted_differences,omitempty"`
}

// Line is a read, a write or another effect.
type Line struct {
	Place    string `json:"place,omitempty"` // file:line
	Verb     string `json:"verb"`
	Text     string `json:"text"`
	IsUndone bool   `json:"undone,omitempty"`

	isWrite bool
	mark    int // script.Script.Mark before it
}

// Cost is the steps that a line of the script has taken.
type Cost struct {
	Place string `json:"place"`
	Runs  int64  `json:"runs"`
	Steps int64  `json:"steps"`
}

// Row is the change of a row. Before or After is nil if there is no such row.
type Row struct {
	Collection string `json:"collection"`
	Owner      any    `json:"owner,omitempty"`
	Key        any    `json:"key"`
	Before     any    `json:"before"`
	After      any    `json:"after"`
	Expires    int64  `json:"expires,omitempty"`
}

func rowOf(c journal.Change) Row {
	r := Row{
		Collection: c.Collection, Key: jsonOf(script.ItemKey(c.Key)), Expires: c.After.Expires,
		Before: jsonOf(decode(c.Before.Value)), After: jsonOf(decode(c.After.Value)),
	}
	if c.Owner != "" {
		r.Owner = jsonOf(script.ItemKey(c.Owner))
	}
	return r
}

func (c *Call) end(o *outcome) {
	c.Ending = o.ending()
	if c.IsUndone = o.Failure != nil; !c.IsUndone {
		c.HasReturned, c.Result = true, jsonOf(decode(o.Value))
		if c.Kind == Route {
			c.Ending = showResponse(o.Value)
		}
	} else if o.wait == nil {
		c.Error, c.Message = o.Failure.Code, o.Failure.Message
	} else {
		c.Traceback = nil
	}
}

// undo marks the writes from a result of script.Script.Mark on as undone, and returns their number.
func (c *Call) undo(mark int) (n int) {
	for i := range c.Lines {
		if l := &c.Lines[i]; l.isWrite && !l.IsUndone && l.mark >= mark {
			l.IsUndone = true
			n++
		}
	}
	return n
}
