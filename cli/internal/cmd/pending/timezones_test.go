package pending

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

func TestUpdateWarnsOfAScriptThatKeepsItsRules(t *testing.T) {
	var warnings strings.Builder
	var o connect.Options
	o.Out, o.Err = io.Discard, &warnings
	a := answer{Machine: "old", Changed: []string{"Iceland"}}
	if err := printUpdate(o, a); err != nil || warnings.Len() > 0 {
		t.Errorf("got %q and %v, want no warning", &warnings, err)
	}
	a.Frozen = "2025c"
	const want = "warning: the script of machine old has the rules of 2025c instead"
	if err := printUpdate(o, a); err != nil || !strings.HasPrefix(warnings.String(), want) {
		t.Errorf("got %q and %v, want %s", &warnings, err, want)
	}
}

func TestJSONHasTheFieldsOfTheAnswer(t *testing.T) {
	for _, fields := range []map[string]any{
		{"release": "2027a", "index": 0, "zones": 600},
		{"release": "2027a", "index": 7, "previous": "2026b", "changed": []any{"UTC"}, "kept": []any{},
			"frozen": "2025c"},
	} {
		fields["machine"] = "m"
		encoded, _ := govalue.Append(nil, fields)
		a, err := govalue.Decode[answer](encoded)
		got, _ := json.Marshal(a)
		if want, _ := json.Marshal(fields); err != nil || string(got) != string(want) {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}
