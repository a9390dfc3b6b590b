package scripting

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
)

// Statistics has the calls of a machine in the whole cluster. Its JSON form is stable.
type Statistics = stats.Report

// FunctionStatistics counts the calls of one kind to a function.
type FunctionStatistics = stats.Function

// Lines has the newest errors and printed lines of a machine in the whole cluster. Its JSON form is
// stable.
type Lines = stats.Log

// Recorder holds what the functions of one replica have done. It is not part of the state. Its
// methods may be called from any goroutine, except for Replay.
type Recorder struct{ r *stats.Recorder }

// Replay says that the entries up to an index are replayed, and must not be counted. It is called
// before the machine is used.
func (r Recorder) Replay(last core.Index) { r.r.Replay(last) }

// Tick sets the time of the queries that follow. It is called several times a second.
func (r Recorder) Tick(now time.Time) { r.r.Tick(now) }

// ScriptAge returns how long the machine has run its script in this process, or zero.
func (r Recorder) ScriptAge() time.Duration { return r.r.ScriptAge() }

// Functions returns the counts of this replica, by name and kind.
func (r Recorder) Functions() []FunctionStatistics { return r.r.Functions() }

// Crashing returns the functions that keep crashing, those with the most crashes first.
func (r Recorder) Crashing() []core.CrashingFunction { return r.r.Crashing() }

// Calls returns the calls of the running script and of the one before, for the 32 functions with
// the most crashes and calls.
func (r Recorder) Calls() *core.ScriptCalls { return r.r.Calls() }

// Part returns what this replica, on a node and in a history, adds to the answer to the query
// @stats or @logs; and the last entry that it covers. Errors: a *core.Failure for a wrong argument.
func (r Recorder) Part(
	node core.NodeID, history core.HistoryID, query, argument string,
) ([]byte, core.Index, error) {
	return r.r.Part(node, history, query, argument)
}

// Combine returns the answer to that query in JSON, from the Part of this replica and then those of
// others. missing says why further replicas have not answered.
func (r Recorder) Combine(
	history core.HistoryID, query, argument string, parts [][]byte, missing map[core.NodeID]string,
) ([]byte, error) {
	return stats.CombineParts(history, query, argument, parts, missing)
}

// Recorder makes the machine record what each function does, for a node. That changes no result and
// no price. Printed lines are recorded if the Printer accepts them. The first call precedes any use
// of the machine; later ones return the same value, and may come from any goroutine.
func (m *Machine) Recorder() Recorder {
	i := m.installed.Load()
	if i.Recorder == nil {
		i.Record(m.state.Writer)
	}
	return Recorder{i.Recorder}
}

// kindOfCall returns how the command that is about to run was called.
func (m *Machine) kindOfCall() stats.Kind {
	switch {
	case !m.state.Writer.IsTimer:
		return stats.Command
	case m.state.Writer.IsCallback:
		return stats.Callback
	}
	return stats.Timer
}
