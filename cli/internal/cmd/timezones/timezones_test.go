package timezones

import (
	"io"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

func TestUpdateWarnsOfAScriptThatKeepsItsRules(t *testing.T) {
	var warnings strings.Builder
	var o connect.Options
	o.Out, o.Err = io.Discard, &warnings
	a := answer{"machine": "old", "changed": []any{"Iceland"}}
	if err := printUpdate(o, a); err != nil || warnings.Len() > 0 {
		t.Errorf("got %q and %v, want no warning", &warnings, err)
	}
	a["frozen"] = "2025c"
	const want = "warning: the script of machine old has the rules of 2025c instead"
	if err := printUpdate(o, a); err != nil || !strings.HasPrefix(warnings.String(), want) {
		t.Errorf("got %q and %v, want %s", &warnings, err, want)
	}
}
