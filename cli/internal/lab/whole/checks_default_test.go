package whole_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestFilesAreCheckedAfterAStartAndOnRequest(t *testing.T) {
	byDefault := whole.Part{Name: "default-period", Prepare: func(w *whole.World) {
		w.Options = whole.Options{Nodes: 3, Seed: 1, Adjust: func(c *server.Config) { c.CheckFiles = 0 }}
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
	})
	broken, _ := violations(plan, result)
	for _, v := range broken {
		t.Errorf("rule %s: %v\n%s", v.Rule, v.Err(), result.Story)
	}
}
