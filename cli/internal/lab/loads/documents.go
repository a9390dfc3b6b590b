package loads

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// documents is JSON documents with nulls, in a map whose rows are checked.
func documents() []whole.Part {
	var m *whole.Machine
	return []whole.Part{{
		Name: "documents", Kind: whole.Work, Odds: 20, Entrances: rules.APIs(),
		OnlyBecause: "a route hides why a write fails, and a timer or an answer that fails is held",
		Needs:       []whole.Trait{whole.Kept},
		Causes:      []string{"function_crashes"}, // a row that does not fit is a mistake of the script
		Prepare:     func(w *whole.World) { m = w.Place("documents", rules.DocumentsScript) },
		Start: func(w *whole.World) whole.Load {
			clients := rules.StartDocuments(w.Create(m), w.Truth, m.Name,
				w.Judge("checked rows", rules.CheckedRowsSays), w.Judge("kept nulls", rules.KeptNullsSays))
			w.Cleanup(clients.Stop)
			return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
				clients.Finish()
				return nil
			}}
		},
	}}
}
