package luatest

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxRecent is the number of results of each command or query that a workload gets.
const maxRecent = 20

// results has the recent results by command, the oldest first. A Workload points to it, and so
// stays comparable.
type results map[string][]lua.Value

// Recorder returns a function that records the result of the call that Next has returned last, if
// that call succeeds. The workload gets it in its third argument. The function may be called after
// further calls of Next, but not concurrently with them.
func (w *Workload) Recorder() func(result []byte) {
	if n, variadic := lua.Parameters(w.suite.workload); n < 3 && !variadic {
		return func([]byte) {}
	}
	call, user := w.last, w.user
	return func(result []byte) {
		given := call.Args
		if r := call.request(); r != nil {
			given = append([]any{r.line}, r.options...)
			result = responseOf(core.Result{Value: result})
		}
		args, _ := value.FromAny(nil, append([]any{}, given...)) // Next has encoded them
		fields := map[string]lua.Value{}
		w.suite.vm.Reset()
		for name, canonical := range map[string][]byte{
			"result": slices.Clone(result), "args": args, "claims": []byte(user.canonical),
		} {
			if len(canonical) > 0 { // within the limits of a machine, so within those of a test
				fields[name], _ = w.suite.values.Decode(canonical)
			}
		}
		if user.name != "" {
			fields["user"] = lua.String(user.name)
		}
		list := append((*w.recent)[call.Command], w.suite.record(fields))
		(*w.recent)[call.Command] = list[max(0, len(list)-maxRecent):]
	}
}

// recentResults returns the third argument of the workload.
func (w *Workload) recentResults() lua.Value {
	recent := *w.recent
	t := lua.Map(len(recent))
	for _, name := range slices.Sorted(maps.Keys(recent)) {
		w.suite.vm.Fill(t, lua.String(name), lua.FromTable(lua.List(slices.Clone(recent[name]))))
	}
	return lua.FromTable(t)
}
