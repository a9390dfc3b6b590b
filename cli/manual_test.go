package cli

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

//go:generate go test . -run TestListOfCommandsIsCurrent -rewrite

var rewrite = flag.Bool("rewrite", false, "write "+commandList)

// commandList has a line for each command, for tests of other packages that must cover them all.
const commandList = "testdata/commands.txt"

func TestListOfCommandsIsCurrent(t *testing.T) {
	var want string
	for _, c := range program.Walk(command(program.Streams{}).Subcommands...) {
		// A group with the command list does the same as that command.
		if !c.IsHidden && c.Action != nil && c.Command.Command("list") == nil {
			want += strings.Join(c.Path, " ") + "\n"
		}
	}
	if *rewrite {
		if err := os.WriteFile(commandList, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(commandList); err != nil || string(got) != want {
		t.Errorf("%s is out of date (error %v); run go generate ./cli", commandList, err)
	}
}

// The manual lists no commands and flags, and leaves them to --help-all.
func TestHelpDescribesEveryCommandAndFlag(t *testing.T) {
	for _, c := range program.Walk(command(program.Streams{})) {
		text := help(t, c.Path...)
		if c.Usage == "" || !strings.Contains(text, c.Usage) {
			t.Errorf("the help of %s lacks its purpose", c.Path)
		}
		for _, f := range c.VisibleFlags() {
			listed := regexp.MustCompile(`(?m)^ +--` + regexp.QuoteMeta(f.Names()[0]) + `[ ,]`)
			if f.(cli.DocGenerationFlag).GetUsage() == "" || !listed.MatchString(text) {
				t.Errorf("the help of %s does not describe --%s", c.Path, f.Names()[0])
			}
		}
	}
}

func TestOnlyHelpForUpgradingNamesLevelsAndLanguages(t *testing.T) {
	forUpgrading := []string{"cluster upgrade", "script upgrade", "script suspects"}
	older := regexp.MustCompile(`(?i).*(feature\s+level|-language|(older|the)\s+language|` +
		`language\s+version\s+\d).*`)
	for _, c := range program.Walk(command(program.Streams{})) {
		if c.IsHidden || slices.Contains(forUpgrading, strings.Join(c.Path[1:], " ")) {
			continue
		}
		if line := older.FindString(help(t, c.Path...)); line != "" {
			t.Errorf("%s: %s", c.Path, line)
		}
	}
}
