package script

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

func TestPlanNamesWhatItHasNotRun(t *testing.T) {
	var o connect.Options
	var stderr strings.Builder
	o.Err = &stderr
	report := answer{"before": map[string]any{"full": 3, "empty": 0}}
	addNotRun(o, report, []string{
		"commands.put", "convert.full", "convert.empty", "convert.new", "migrate", "rollback",
	})
	if got := fmt.Sprint(report["not_run"]); got != "[convert.empty convert.new rollback]" ||
		!strings.Contains(stderr.String(), "never ran convert.empty, convert.new, rollback;") {
		t.Errorf("got %s and %q", got, &stderr)
	}
}
