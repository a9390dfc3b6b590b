package cli

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// parsed runs a command line with another action for every command, and returns the context that
// the action has got.
func parsed(t *testing.T, root *cli.Command, words ...string) (got *cli.Context) {
	t.Helper()
	for _, c := range program.Walk(root) {
		if c.Action != nil {
			c.Action = func(c *cli.Context) error { got = c; return nil }
		}
	}
	var text strings.Builder
	program.Run(t.Context(), program.Streams{Out: io.Discard, Err: &text}, root, words)
	if got == nil {
		t.Fatalf("%s has run no command: %s", words, &text)
	}
	return got
}

func namesOf(flags []cli.Flag) (names []string) {
	for _, f := range flags {
		names = append(names, f.Names()...)
	}
	return names
}

func TestTidelockHasEveryClientCommand(t *testing.T) {
	own := map[string]*cli.Command{}
	for _, c := range program.Walk(command(program.Streams{})) {
		for _, name := range c.Names() {
			path := strings.Join(append(slices.Clone(c.Path[:len(c.Path)-1]), name), " ")
			if own[path] != nil {
				t.Errorf("two commands are named %s", path)
			}
			own[path] = c.Command
		}
	}
	for _, want := range program.Walk(client.New("raft-client", program.Streams{}))[1:] {
		for _, prefix := range []string{"tidelock ", "tidelock client "} {
			path := prefix + strings.Join(want.Path[1:], " ")
			if got := own[path]; got == nil || got.Usage != want.Usage ||
				!slices.Equal(namesOf(got.Flags), namesOf(want.Flags)) {
				t.Errorf("%s is not %s", path, want.Path)
			}
		}
	}
}

// Commands disagree on whether a flag has a value: see --prefix of get and of bench.
func TestEveryFlagMayPrecedeItsCommand(t *testing.T) {
	root := command(program.Streams{})
	for _, c := range program.Walk(root) {
		for _, f := range c.Flags {
			words := []string{"tidelock", "--" + f.Names()[0]}
			want := words[1]
			if f.(cli.DocGenerationFlag).TakesValue() {
				words, want = append(words, "0"), want+"=0"
			}
			words = append(words, c.Path[1:]...)
			got, _, err := args.Read(root, words, func(string) (string, bool) { return "", false })
			if err != nil || !slices.Equal(got, append(slices.Clone(c.Path), want)) {
				t.Errorf("%s: got %s, %v", words, got, err)
			}
		}
	}
}

// A function of a script may have the name of a command.
func TestHelpAfterTheNameOfAFunctionIsForThatFunction(t *testing.T) {
	for _, line := range []string{
		"tidelock call check", "tidelock client query get", "raft-client query version",
	} {
		words := strings.Fields(line + " --help")
		if got := parsed(t, programNamed(words[0], program.Streams{}), words...); got.NArg() != 1 {
			t.Errorf("%s: got the arguments %s", line, got.Args().Slice())
		}
	}
}

func TestPlanAndDryRunAreOneFlag(t *testing.T) {
	t.Setenv("RAFT_PLAN", "true")
	both := []string{"plan", "dry-run"}
	for _, c := range program.Walk(command(program.Streams{})) {
		at := slices.IndexFunc(c.Flags, func(f cli.Flag) bool {
			return slices.Contains(both, f.Names()[0])
		})
		if at < 0 {
			continue
		}
		name := c.Flags[at].Names()[0] // the command asks for this name
		for flags, want := range map[string]bool{
			"--plan": true, "--dry-run": true, "--dry-run --plan": true,
			"--plan=false": false, "--dry-run=false": false,
			"": true,
		} {
			words := slices.Concat(c.Path, strings.Fields(flags))
			got := parsed(t, command(program.Streams{}), words...)
			if got.Bool(name) != want || program.Said(got, name) != (flags != "") {
				t.Errorf("%s: got %t from %s, want %t", words, got.Bool(name), program.Line(got), want)
			}
		}
	}
}

func TestNearMissGetsASuggestion(t *testing.T) {
	const backup = " cluster snapshot save --all FILE"
	for line, want := range map[string]string{
		"tidelock stauts":                    "tidelock status",
		"tidelock client stauts":             "tidelock client status",
		"tidelock cluster stauts":            "tidelock cluster status",
		"tidelock up stauts":                 "tidelock up status",
		"tidelock plugins lsit":              "tidelock plugins list",
		"tidelock Status":                    "tidelock status",
		"tidelock push a.lua":                "tidelock script push",
		"raft-client why":                    "raft-client cluster why",
		"raft-client cluster snapshot svae":  "raft-client cluster snapshot save",
		"raft-node confg check":              "raft-node config",
		"raft-node version":                  "raft-node --version",
		"tidelock migrate-store":             "tidelock node --store NAME",
		"tidelock backup":                    "tidelock" + backup,
		"tidelock help backups":              "tidelock" + backup,
		"raft-client backup monday.tar":      "raft-client" + backup,
		"raft-client cluster backup":         "raft-client" + backup,
		"raft-client get x --endpoint a:1":   "--endpoints",
		"raft-client --endpoint a:1 get x":   "--endpoints",
		"tidelock --endpoint a:1 call hit":   "--endpoints",
		"tidelock gateway --endpoints a:1":   "--nodes",
		"raft-node --store.wal.segmnt 1MiB":  "--store.wal.segment",
		"tidelock status --tls-ca ca.pem":    "--tls.ca",
		"tidelock cluster remove 1 --dryrun": "--dry-run",
		"tidelock get --hlep":                "--help",
	} {
		got := output(t, exit.Usage, strings.Fields(line)...)
		if !strings.Contains(got, "; did you mean "+want+"?\n") {
			t.Errorf("%s: got %q, want the suggestion %q", line, got, want)
		}
	}
}

func TestUsageErrorNamesTheHelpOfItsCommand(t *testing.T) {
	for line, want := range map[string]string{
		"tidelock colour":                      "tidelock",
		"tidelock cluster colour":              "tidelock cluster",
		"tidelock --timeout 1s cluster add":    "tidelock cluster add",
		"tidelock client get x --timeout":      "tidelock client get",
		"raft-client script push --colour":     "raft-client script push",
		"raft-node config check --tick soon x": "raft-node config check",
	} {
		got := output(t, exit.Usage, strings.Fields(line)...)
		if !strings.HasSuffix(got, "\nTry: "+want+" --help\n") {
			t.Errorf("%s: got %q, want Try: %s --help", line, got, want)
		}
	}
}

func TestTwoFormsOfACommandPrintTheSame(t *testing.T) {
	printed := func(line string) string { return output(t, exit.OK, strings.Fields(line)...) }
	for line, other := range map[string]string{
		"raft-client version":                 "tidelock version",
		"tidelock plugins list":               "tidelock plugins",
		"tidelock plugins list --output json": "tidelock plugins --output json",
	} {
		if got, want := printed(line), printed(other); got != want || got == "" {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestCommandsThatWriteToAStoreHaveItsFlags(t *testing.T) {
	for _, name := range []string{"rejoin", "recover", "restore"} {
		flags := namesOf(command(program.Streams{}).Command(name).Flags)
		if !slices.Contains(flags, "config") || !slices.Contains(flags, "store.wal.segment") {
			t.Errorf("%s has only the flags %v", name, flags)
		}
	}
}

func TestClientCommandBuildsOnlyWhatItNeeds(t *testing.T) {
	hasNode := func(word string) bool {
		root := commandFor(program.Streams{}, []string{"tidelock", word})
		if root.Command(word) == nil {
			t.Errorf("the command %s is missing", word)
		}
		return root.Command("node") != nil
	}
	if hasNode("put") || !hasNode("dev") {
		t.Error("want the other commands for dev, and not for put")
	}
}
