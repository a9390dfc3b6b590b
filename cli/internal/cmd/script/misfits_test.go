package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestPushJudgesTheMisfitsOfAllPages(t *testing.T) {
	const found = "rows of 'orders' that do not fit their type: 12; a; b; c"
	for name, c := range map[string]struct {
		isChecked, migrates bool
		mended              string // the maps that a plan finds to fit
		calls, message      string
		code                exit.Code
	}{
		"declared":  {false, false, "", " @push", "warning: " + found + "\n", exit.OK},
		"migrated":  {false, true, "", " @push(plan) @push", "migrations, " + found, exit.OK},
		"checked":   {true, false, "", "", found + "; correct them with the", exit.Refused},
		"mended":    {true, true, "stock orders", " @push(plan) @push", "", exit.OK},
		"too large": {true, true, "stock", " @push(plan)", "migrations, " + found, exit.Refused},
	} {
		page := func(count int, first ...any) map[string]any {
			found := map[string]any{
				"collection": "orders", "checked": c.isChecked, "count": count, "first": first,
			}
			return map[string]any{"replaces": hash1, "migrates": c.migrates, "misfits": []any{found}}
		}
		pages := []map[string]any{page(2, "a", "b"), page(10, "c", "d", "e")}
		pages[0]["next"] = "orders:00"
		cluster := cluster(nil)
		others := cluster.Answer
		cluster.Answer = func(call string) (any, error) {
			switch nameOf(call) {
			case "@trial":
				defer func() { pages = pages[1:] }()
				return pages[0], nil
			case "@push(plan)":
				return map[string]any{"hash": hash1, "checked": c.mended}, nil
			}
			return others(call)
		}
		got := cluster.Run(t, New, "", "script", "push", script(t, plainKV))
		if got.Code != c.code || names(cluster) != "@script @trial @trial"+c.calls ||
			!strings.Contains(got.Err+got.Out, c.message) || c.message == "" && got.Err != "" {
			t.Errorf("%s: got %+v by %s", name, got, names(cluster))
		}
	}
}
