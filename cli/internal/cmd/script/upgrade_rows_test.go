package script

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestUpgradeIsRefusedIfRowsLackATypeThatItWouldEnforce(t *testing.T) {
	f := newTenants(t, 0)
	f.AddIn(t, "t-1", "---@type tidelock.Map<string>\n"+app(1, ""), 12)
	f.must(f.calls("t-1", "put", "a"))
	got := f.on("t-1", "upgrade")
	if got.Code != exit.Refused {
		t.Errorf("got %+v", got)
	}
	wantText(t, got.Out+got.Err, "must be string, got 1; push a version that corrects them", 1)
}
