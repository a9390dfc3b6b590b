package script

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestRollbackReportsRowsThatWereWrittenAfterItsCheck(t *testing.T) {
	const (
		old, added = "{ n?: integer }", "{ n?: integer, at?: integer }"
		mends      = "rollback = function() for k in rows:pairs() do rows:set(k, { n = 1 }) end end,"
		misfit     = "after the rollback, rows of 'rows' that do not fit their type: "
	)
	for name, c := range map[string]struct {
		language uint32
		types    []string // of the later versions
		fields   string
		row      any
		want     int // warnings
	}{
		"other type":        {12, []string{"string"}, "", "x", 1},
		"two steps":         {12, []string{old, "string"}, "", "x", 1},
		"renamed field":     {12, []string{"{ m?: integer }"}, "", map[string]any{"m": 1}, 1},
		"added field in 11": {11, []string{added}, "", map[string]any{"at": 1}, 1},
		"added field":       {12, []string{added}, "", map[string]any{"at": 1}, 0},
		"mended":            {12, []string{"string"}, mends, "x", 0},
	} {
		for _, way := range []string{"t-1", "t-1 --output=json", "t-*", "t-* lost"} {
			t.Run(name+" on "+way, func(t *testing.T) {
				f := tenants{new(connecttest.Fleet), t}
				f.AddIn(t, "t-1", typedApp(1, old, ""), c.language)
				for i, row := range c.types {
					f.must(f.push(t.Context(), typedApp(i+2, row, c.fields)))
				}
				steps := 0
				f.Around = func(machine, call string, do func() error) error {
					if call != "@rollback" {
						return do()
					}
					for i := 0; steps == 0 && i < 2; i++ {
						if err := f.Call(machine, "put", fmt.Sprint(i), c.row); err != nil {
							t.Error(err)
						}
					}
					err := do()
					if steps++; steps == len(c.types) && strings.HasSuffix(way, "lost") {
						return &client.UnknownOutcome{Err: core.ErrClosed}
					}
					return err
				}
				words := strings.Fields(strings.TrimSuffix(way, "lost"))
				got := f.on(words[0], append([]string{"rollback", "--to=1"}, words[1:]...)...)
				wantText(t, f.must(got)+got.Err, misfit, c.want)
				wantText(t, got.Out+got.Err, misfit+"2; ", c.want)
				wantText(t, got.Out+got.Err, "not checked", 0)
			})
		}
	}
}

func TestRollbackSaysIfItCannotCheckTheRowsAgain(t *testing.T) {
	f := tenants{new(connecttest.Fleet), t}
	f.AddIn(t, "t-1", typedApp(1, "integer", ""), 12)
	f.must(f.push(t.Context(), typedApp(2, "string", "")))
	isBack := false
	f.Around = func(_, call string, do func() error) error {
		if isBack = isBack || call == "@rollback"; isBack && call == "@trial" {
			return client.ErrUnavailable
		}
		return do()
	}
	got := f.on("t-1", "rollback")
	wantText(t, f.must(got), "version=1", 1)
	wantText(t, got.Err, "were not checked", 1)
}

func TestMachineTellsAnUpgradeFromAPush(t *testing.T) {
	f := tenants{new(connecttest.Fleet), t}
	f.AddIn(t, "t-1", app(1, ""), 11)
	want := func(version int, language uint32) {
		t.Helper()
		if v, l := f.Machine("t-1").Previous(); v != version || l != language {
			t.Errorf("got version %d and language %d, want %d and %d", v, l, version, language)
		}
	}
	want(0, 0)
	f.must(f.on("t-1", "upgrade"))
	want(1, 11)
	f.must(f.on("t-1", "rollback"))
	f.must(f.push(t.Context(), app(2, "")))
	want(1, 0)
}
