package fleet_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// get is a command that runs the query get on a pattern.
func get(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "get", Flags: connect.QueryFlags(),
		Action: connect.Action(env.TakingPatterns(), 0, 0, func(c *cli.Context, o connect.Options) error {
			return fleet.Read(c.Context, o, 2, func(o connect.Options) error {
				return o.Run(c.Context, connect.Query("get"))
			})
		}),
	}
}

func newFleet(t *testing.T) *connecttest.Fleet {
	f := new(connecttest.Fleet)
	for name, body := range map[string]string{
		"t-10": `return "a\nb"`, "t-2": `fail("no", "not here")`, "t-1": "", "other": "return 1",
	} {
		f.Add(t, name, "", `return { name = "app", version = 1, commands = { c = function() end },
			queries = { get = function() `+body+` end } }`, directory.Ready)
	}
	return f
}

func TestReadGoesOnAfterAFailure(t *testing.T) {
	f := newFleet(t)
	for output, want := range map[string]string{
		"table": "t-1   (nil)\nt-2   failed     no: not here\nt-10  a\nt-10  b\n",
		"json": `{"machine":"t-1","state":"ok","result":null}` + "\n" +
			`{"machine":"t-2","state":"failed","error":"no","message":"not here"}` + "\n" +
			`{"machine":"t-10","state":"ok","result":"a\nb"}` + "\n",
	} {
		got := f.Run(t.Context(), get, "get", "--on-machine=t-*", "--output", output)
		if got.Code != exit.Failed || got.Out != want || got.Err != "3 machines: 2 ok, 1 failed\n" {
			t.Errorf("%s: got %+v", output, got)
		}
	}
	calls := []string{f.Calls(""), f.Calls("t-1"), f.Calls("other")}
	if !slices.Equal(calls, []string{"directory", "get", ""}) {
		t.Errorf("got the requests %q", calls)
	}
}

func TestPatternErrors(t *testing.T) {
	f := newFleet(t)
	for words, want := range map[string]string{
		"--on-machine=x*":               `"no_machine"`,
		"--on-machine=def*":             `"no_machine"`,
		"--on-machine=*-1":              "must be the beginning of a machine's name",
		"--on-machine=t** ":             "must be the beginning of a machine's name",
		"--on-machine=t* --target=1":    "--target is for one machine",
		"--on-machine=t* --at-least=12": "--at-least is for one machine",
	} {
		got := f.Run(t.Context(), get, append([]string{"get"}, strings.Fields(words)...)...)
		if got.Code == exit.OK || !strings.Contains(got.Out+got.Err, want) {
			t.Errorf("%s: got %+v, want %s", words, got, want)
		}
	}
	f.Around = func(string, string, func() error) error {
		return &core.Failure{Code: core.CodeForbidden}
	}
	got := f.Run(t.Context(), get, "get", "--on-machine=*")
	if !strings.Contains(got.Out, "needs cluster:status on machine default") {
		t.Errorf("without the right to list: got %+v", got)
	}
	t.Setenv("RAFT_ON_MACHINE", "t-*")
	if got := f.Run(t.Context(), get, "get"); got.Code != exit.Usage {
		t.Errorf("with a pattern in the environment: got %+v", got)
	}
}

func TestSummaryNamesTheCommonError(t *testing.T) {
	f := newFleet(t)
	for want, messageOf := range map[string]func(machine string) string{
		"3 machines: 3 failed; 2 with typo: why\n": func(string) string { return "why" },
		"3 machines: 3 failed; 2 with typo\n":      func(machine string) string { return machine },
	} {
		f.Around = func(machine, _ string, do func() error) error {
			if machine == "" || machine == "t-2" {
				return do()
			}
			return &core.Failure{Code: "typo", Message: messageOf(machine)}
		}
		if got := f.Run(t.Context(), get, "get", "--on-machine=t-*"); got.Err != want {
			t.Errorf("got %q, want %q", got.Err, want)
		}
	}
}

func TestPatternThatTheShellHasExpandedGetsAHint(t *testing.T) {
	f := newFleet(t)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("t-1.snap", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for words, want := range map[string]bool{
		"t-1.snap": true, "t-1.snap t-2.snap": true, "t-3.snap": false,
	} {
		got := f.Run(t.Context(), get, strings.Fields("get --on-machine "+words)...)
		if got.Code != exit.Usage || strings.Contains(got.Err, "put it in quotes") != want {
			t.Errorf("%s: got %+v", words, got)
		}
	}
}
