package whole_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestFilesAreCheckedAfterAStartAndOnRequest(t *testing.T) {
	byDefault := whole.Part{Name: "default-period", Prepare: func(w *whole.World) {
		w.Options = whole.Options{
			Nodes: 3, Seed: 1, Adjust: func(c *server.Config) { c.CheckFiles = 0 },
			Script: `local rows = state.map("rows")
				return { name = "rows", version = 1, commands = {
				  keep = function(key, value) rows:set(key, value) end } }`,
		}
	}}
	plan := whole.Plan{Seed: 1, Parts: []whole.Part{byDefault}}
	result := whole.RunScenario(t, plan, nil, func(w *whole.World) {
		wantChecks := func(want uint64) {
			t.Helper()
			for _, h := range []*whole.Host{w.Host(1), w.Host(2), w.Host(3)} {
				if s := h.Status().Files; s.Checks != want || s.PeriodMS != 86_400_000 {
					t.Errorf("node %d: got %+v, want %d checks", h.ID, s, want)
				}
			}
		}
		w.Pass(time.Minute)
		wantChecks(1)
		out, err := w.Operate(whole.Patience, "cluster", "why", "--check-files")
		if err != nil || strings.Contains(out, "not checked") {
			t.Errorf("got %s, %v", out, err)
		}
		wantChecks(2)

		for i := range 64 { // files that take longer to read than a node waits with its answer
			_, err := w.CallOn(1, core.DefaultMachine, "keep", i, strings.Repeat("x", 1e6))
			w.Check(err)
		}
		w.Pass(5 * time.Second)
		out, err = w.Operate(time.Minute, "cluster", "why", "--check-files")
		if err != nil || strings.Contains(out, "not checked") {
			t.Errorf("large files: got %s, %v", out, err)
		}
		wantChecks(3)
		if took := w.Host(1).Status().Files.TookMS; took <= 5000 {
			t.Errorf("the check took %d ms, want more than 5000", took)
		}
	})
	for _, v := range brokenRules(result) {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}
