package script

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// addNotRun adds to the report of a plan the functions for changes of version that it has not run:
// those of convert whose map has no rows, and rollback. It also prints them, unless o asks for
// JSON. functions is the result of scripting.Machine.Functions.
func addNotRun(o connect.Options, report answer, functions []string) {
	before := answer(report.counts("before"))
	names := slices.DeleteFunc(functions, func(path string) bool {
		name, converts := strings.CutPrefix(path, "convert.")
		return path != "rollback" && (!converts || before.number(name) > 0)
	})
	if len(names) == 0 {
		return
	}
	report["not_run"] = names
	if !o.JSON {
		quote.Fprintf(o.Err, "note: the plan never ran %s; test that with tidelock test --random 1000 "+
			"--from FILE\n", strings.Join(names, ", "))
	}
}
