package script

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

// deployCase is a command on the machine t-1, which runs app(1, "") and has no rows.
type deployCase struct {
	name    string
	prepare func(f tenants) // may be nil
	command string          // after "script"; FILE stands for source
	source  string
	want    effect
	pattern *effect // if it differs from want; the comment of rollout lists such differences
}

// effect is what a deployCase leads to.
type effect struct {
	code    exit.Code
	version int    // that t-1 runs afterwards
	says    string // a part of the output
}

// The preparations of several cases.
func withRow(f tenants)    { f.check(f.Call("t-1", "put", "a")) }
func asTemplate(f tenants) { f.Add(f.t, "copy", "t-1", app(1, ""), directory.Ready) }
func pushed(f tenants)     { f.want(f.push(f.t.Context(), app(2, "")), exit.OK, "changed:2") }

// denying denies a kind of request.
func denying(machine, call string) func(tenants) {
	return func(f tenants) {
		f.at(machine, call, func(func() error) error { return &core.Failure{Code: core.CodeForbidden} })
	}
}

func (f tenants) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func deployCases() []deployCase {
	other := strings.Replace(app(2, ""), `"app"`, `"other"`, 1)
	doubted := app(2, `invariant = function() return false end`)
	typed := "---@class Row\n---@field n integer\n\n---@type tidelock.Map<Row>\n" +
		strings.Replace(app(2, ""), `"rows"`, `"rows", { checked = true }`, 1)
	const push = "push FILE"
	return []deployCase{
		{name: "good", command: push, source: app(2, ""), want: effect{exit.OK, 2, "version=2"}},
		{name: "plan", command: "push FILE --plan", source: app(2, ""),
			want: effect{exit.OK, 1, "from=1 version=2"}},
		{name: "check", command: "check FILE", source: app(2, ""),
			want: effect{exit.OK, 1, "from=1 version=2"}},
		{name: "syntax", command: push, source: "return {", want: effect{exit.Refused, 1, "syntax"}},
		{name: "same version", command: push, source: app(1, "x = nil"),
			want: effect{exit.Refused, 1, "version"}},
		{name: "repeated", prepare: pushed, command: push, source: app(2, ""),
			want: effect{exit.Refused, 2, "version"}, pattern: &effect{exit.OK, 2, "unchanged"}},

		{name: "other name", command: push, source: other,
			want: effect{exit.OK, 2, ""}, pattern: &effect{exit.Refused, 1, "--force"}},
		{name: "other name with rows", prepare: withRow, command: "push FILE --force", source: other,
			want: effect{exit.Refused, 1, "machine create"}},
		{name: "template", prepare: asTemplate, command: push, source: app(2, ""),
			want: effect{exit.OK, 2, ""}},
		{name: "other name on a template", prepare: asTemplate, command: push, source: other,
			want: effect{exit.Refused, 1, "runs app, not other; as it has stored no row, --force"}},
		{name: "plan of that", prepare: asTemplate, command: "push FILE --plan", source: other,
			want: effect{exit.Refused, 1, "--force"}},
		{name: "earlier version on a template", command: push, source: app(1, ""),
			prepare: func(f tenants) { pushed(f); asTemplate(f) },
			want:    effect{exit.Refused, 2, "runs version 2, which is newer than 1"}},
		{name: "forced on a template", prepare: asTemplate, command: "push FILE --force", source: other,
			want: effect{exit.OK, 2, ""}},

		{name: "invariant fails already", command: push, source: doubted,
			want:    effect{exit.OK, 2, "warning: the invariant fails"},
			pattern: &effect{exit.Refused, 1, "--skip-checks"}},
		{name: "skip checks", command: "push FILE --skip-checks", source: doubted,
			want: effect{exit.OK, 2, "warning: the invariant fails"}},
		{name: "misfit rows", prepare: withRow, command: push, source: typed,
			want: effect{exit.Refused, 1, "do not fit their type: 1"}},
		{name: "crashing version", command: push, source: shop(2, alwaysCrashes),
			prepare: func(f tenants) {
				f.at("t-1", "@push", func(do func() error) error {
					defer func() { _ = f.Call("t-1", "put", "a") }() // it crashes
					return do()
				})
			},
			want: effect{exit.OK, 2, ""}, pattern: &effect{exit.Unhealthy, 2, "put keeps failing"}},

		{name: "may not read the script", prepare: denying("t-1", "@script"), command: push,
			source: app(2, ""), want: effect{exit.OK, 2, ""}, pattern: &effect{exit.Failed, 1, "forbidden"}},
		{name: "may not list", prepare: denying("", "directory"), command: push, source: app(2, ""),
			want: effect{exit.OK, 2, ""}, pattern: &effect{exit.Failed, 1, "forbidden"}},
		{name: "may not list, other name", prepare: denying("", "directory"), command: push,
			source: other, want: effect{exit.OK, 2, "cannot tell"},
			pattern: &effect{exit.Failed, 1, "forbidden"}},

		{name: "rollback", prepare: pushed, command: "rollback --to 1", want: effect{exit.OK, 1, ""}},
		{name: "needless rollback", command: "rollback --to 1", want: effect{exit.OK, 1, "version=1"}},
		{name: "upgrade", prepare: func(f tenants) { f.AddIn(f.t, "t-1", app(1, ""), 9) },
			command: "upgrade", want: effect{exit.OK, 1, "version=1"}},
		{name: "needless upgrade", command: "upgrade", want: effect{exit.OK, 1, "version=1"}},
	}
}

func migrationCases() []deployCase {
	const push = "push FILE"
	return []deployCase{
		{name: "migrate fails", command: push, source: app(2, failing),
			want: effect{exit.Refused, 1, "no"}},
		{name: "migrate breaks the invariant", prepare: withRow, command: push,
			source: app(2, adds+`invariant = function() return rows:len() < 2 end`),
			want:   effect{exit.Failed, 1, "the invariant fails after"}},
		{name: "migration loses a row", prepare: withRow, command: "push FILE --skip-checks",
			source: app(2, oneWay(`migrate = function() rows:delete("a") end`)),
			want:   effect{exit.Failed, 1, "discards"}},
		{name: "old fields", command: push, source: app(5, "migrate = function() end"),
			want: effect{exit.Failed, 1, "Version 1 runs. Delete the work"}},
		{name: "strict", command: "push FILE --strict", source: app(2, misspelled),
			want: effect{exit.Refused, 1, "--strict refuses a script with a warning: next.lua"}},
		{name: "strict without a warning", prepare: withRow, command: "push FILE --strict",
			source: app(2, adds), want: effect{exit.OK, 2, "migrations to apply: m"}},
	}
}

func TestDeployByNameAndByPattern(t *testing.T) {
	for _, c := range append(deployCases(), migrationCases()...) {
		for target, want := range map[string]*effect{"t-1": &c.want, "t-*": cmp.Or(c.pattern, &c.want)} {
			t.Run(c.name+"/"+target, func(t *testing.T) { c.run(t, target, *want) })
		}
	}
}

func (c deployCase) run(t *testing.T, target string, want effect) {
	f := newTenants(t, 1)
	if c.prepare != nil {
		c.prepare(f)
	}
	words := strings.Fields("script " + c.command + " --on-machine " + target)
	if at := slices.Index(words, "FILE"); at >= 0 {
		words[at] = script(t, c.source)
	}
	if target == "t-*" && (words[1] == "push" || words[1] == "upgrade") {
		words = append(words, "--observe=0s")
	}
	got := f.Run(t.Context(), New, words...)
	f.Around = nil
	shown := f.Run(t.Context(), New, "script", "show", "--on-machine=t-1", "--output=json").Out
	if got.Code != want.code || !strings.Contains(got.Out+got.Err, want.says) ||
		!strings.HasPrefix(shown, fmt.Sprintf(`{"version":%d,`, want.version)) {
		t.Errorf("got %+v and then %s, want %+v", got, shown, want)
	}
}

func TestPushByNamePlansOnce(t *testing.T) {
	f := newTenants(t, 1)
	asTemplate(f)
	file := script(t, app(2, adds))
	got := f.Run(t.Context(), New, "script", "push", file, "--on-machine=t-1")
	calls := f.Calls("t-1")
	if got.Code != exit.OK || calls != "@script @trial @push(plan) @losses @push" {
		t.Errorf("got %+v by %s", got, calls)
	}
}

func TestExportedPushTakesAPattern(t *testing.T) {
	f := newTenants(t, 1)
	src := scripting.Source{Name: "app.lua", Text: []byte(app(2, ""))}
	got := f.Run(t.Context(), func(env connect.Env) *cli.Command {
		return &cli.Command{Name: "push", Flags: connect.MachineFlags(),
			Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
				o.Pattern = "t-*"
				return Push(c.Context, PushOptions{Options: o}, src)
			})}
	}, "push", "--output=json")
	f.want(got, exit.OK, "changed:2")
}
