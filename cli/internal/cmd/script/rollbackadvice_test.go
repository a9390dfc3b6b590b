package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestRollbackOfAConversionWarnsUnlessItsFunctionUsesTheMap(t *testing.T) {
	const converts = "convert = { rows = function(n) return n end },"
	for _, c := range []struct{ function, flag, want string }{
		{"", "", "stay in the new form;"},
		{"rollback = function() end,", "", "stay in the new form unless"},
		{"rollback = function() rows:set('a', 5) end,", "", ""},
		{"rollback = function() rows:set('a', 5) end,", "--skip-function", "stays as it was converted"},
	} {
		f := tenants{new(connecttest.Fleet), t}
		f.AddIn(t, "t-1", typedApp(1, "integer", ""), 12)
		f.must(f.calls("t-1", "put", "a", "5"))
		f.must(f.push(t.Context(), typedApp(2, "integer", converts+c.function)))
		got := f.on("t-1", strings.Fields("rollback "+c.flag)...)
		f.must(got)
		if !strings.Contains(got.Err, c.want) || c.want == "" && got.Err != "" {
			t.Errorf("%+v: got %q", c, got.Err)
		}
	}
}

func TestRollbackWhoseFunctionFailsAdvisesNoRepetition(t *testing.T) {
	const endless = "rollback = function() while rows:len() > 0 do end end,"
	f := tenants{new(connecttest.Fleet), t}
	f.AddIn(t, "t-1", typedApp(1, "integer", ""), 12)
	f.AddIn(t, "t-2", typedApp(1, "integer", ""), 12)
	f.must(f.push(t.Context(), typedApp(2, "integer", endless)))
	f.must(f.calls("t-2", "put", "a", "5"))
	for _, target := range []string{"t-2", "t-*"} {
		for _, flags := range []string{"--plan", ""} {
			got := f.on(target, strings.Fields("rollback --to=1 "+flags)...)
			if got.Code == exit.OK {
				t.Fatalf("got %+v", got)
			}
			wantText(t, got.Out+got.Err, "their earlier form, or add --skip-function", 1)
			wantText(t, got.Err, "repeat the command", 0)
		}
	}
	f.must(f.rollback(t.Context(), "--to=1", "--skip-function"))
}

func TestRefusedRollbackNamesOneRowAndDoesNotWarnOfItsEffects(t *testing.T) {
	f := tenants{new(connecttest.Fleet), t}
	f.AddIn(t, "t-1", typedApp(1, "integer", ""), 12)
	f.must(f.push(t.Context(), typedApp(2, "string", "migrate = function() end,")))
	f.must(f.calls("t-1", "put", "a", `"x"`))
	f.must(f.calls("t-1", "put", "b", `"x"`))
	for _, line := range []string{"rollback", "rollback --plan"} {
		got := f.on("t-1", strings.Fields(line)...)
		wantText(t, got.Out, "do not fit their type: 2; the row", 1)
		wantText(t, got.Out, "; the row", 1)
		wantText(t, got.Err, "stays migrated", 0)
	}
	wantText(t, f.on("t-1", "rollback", "--skip-checks").Err, "stays migrated", 1)
}
