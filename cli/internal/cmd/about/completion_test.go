package about

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func script(shell string) (string, error) {
	var out strings.Builder
	err := runCompletion(CompletionOptions{program.Streams{Out: &out}, shell, []*cli.Command{{
		Name: "p", Subcommands: []*cli.Command{{
			Name: "old", Hidden: true, Subcommands: []*cli.Command{{Name: "get"}},
		}, {
			Name: "node", Usage: "a node's `ID`", Subcommands: []*cli.Command{{Name: "config"}},
			Flags: []cli.Flag{&cli.StringFlag{Name: "data"}, &cli.BoolFlag{Name: "dry"}},
		}},
	}}})
	return out.String(), err
}

func TestBashCompletesCommandsAndFlags(t *testing.T) {
	text, err := script("bash")
	if err != nil {
		t.Fatal(err)
	}
	text += `COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
		_tidelock "$1" "${!#}" "${!COMP_CWORD}"; printf %s "${COMPREPLY[*]}"`
	for line, want := range map[string]string{
		"p ": "node", "./p node --d": "--data --dry", "p node --dry ": "config", "p node --data ": "",
		"p node --data x config -": "--help", "p old ": "get",
	} {
		words := append([]string{"-c", text, "bash"}, strings.Split(line, " ")...)
		if got, err := exec.Command("bash", words...).Output(); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v, want %q", line, got, err, want)
		}
	}
}

func TestDescriptionsAreQuoted(t *testing.T) {
	for _, shell := range []string{"zsh", "fish"} {
		if text, err := script(shell); err != nil || !strings.Contains(text, `a node'\''s ID'`) {
			t.Errorf("%s: %v\n%s", shell, err, text)
		}
	}
}

func TestUnknownShellIsRefused(t *testing.T) {
	if _, err := script("csh"); !errors.Is(err, exit.ErrUsage) {
		t.Errorf("got %v", err)
	}
}
