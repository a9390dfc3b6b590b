package main

// undos breaks raft-client log undo.
var undos = []Mutant{
	{
		Name: "undo: the guard ignores writes",
		File: "scripting/tap.go", Parts: "whole-undo", Rule: "undos",
		Old: "m.journal.Touches(m.state.Space, 0, 0, m.state.Writer.Owners, m.guard.Touch)",
		New: "_ = m.guard.Touch",
	}, {
		Name: "undo: the deletion of a missing row is not noted",
		File: "scripting/internal/journal/journal.go", Parts: "whole-undo", Rule: "undos",
		Old: "range space.Misses()[misses:]",
		New: "range space.Misses()[:0]",
	}, {
		Name: "undo: the client does not read the log up to its guard",
		File: "cli/internal/cmd/log/undo_steps.go", Parts: "whole-undo", Rule: "undos",
		Old: "err = u.catchUp(ctx, core.Index(index))",
		New: "u.undo.Next(&core.Entry{Position: core.Position{Index: core.Index(index)}})",
	}, {
		Name: "undo: a step that is refused counts as the end",
		File: "cli/internal/cmd/log/undo_steps.go", Parts: "whole-undo", Rule: "undos",
		Old: "if rerun.IsRepeatable(err) {\n\t\treturn false, nil",
		New: "if rerun.IsRepeatable(err) {\n\t\treturn true, nil",
	},
}
