package about

import (
	"embed"
	"strings"
	"text/template"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

//go:embed *.tmpl
var templates embed.FS

// CompletionOptions are the options of the command.
type CompletionOptions struct {
	program.Streams
	Shell    string
	Programs []*cli.Command
}

// NewCompletion returns the command that prints a shell script that completes commands and flags.
// The script contains all of them, so pressing Tab runs no program. The command calls programs when
// it runs, because it is part of one.
func NewCompletion(s program.Streams, programs func() []*cli.Command) *cli.Command {
	return &cli.Command{
		Name: "completion", ArgsUsage: "SHELL", Usage: "print a completion script for bash, zsh or " +
			"fish",
		Description: "Prints a script that completes the commands and flags of tidelock\n" +
			"and its links.\n\n" +
			"  source <(tidelock completion bash)\n" +
			"  source <(tidelock completion zsh)\n" +
			"  tidelock completion fish | source",
		Action: func(c *cli.Context) error {
			return runCompletion(CompletionOptions{s, strings.Join(c.Args().Slice(), " "), programs()})
		},
	}
}

// command is a command as the templates see it.
type command struct {
	Path            string
	Commands, Flags []word
}

// word is a completion.
type word struct {
	Name, Usage string
	TakesValue  bool
}

// quotable makes a text safe between single quotes in all shells.
var quotable = strings.NewReplacer("`", "", "'", `'\''`, `\`, `'\\'`, "\n", " ")

func runCompletion(o CompletionOptions) error {
	text, err := templates.ReadFile(o.Shell + ".tmpl")
	if err != nil {
		return exit.Usagef("completion: the shell must be bash, zsh or fish, got %q", o.Shell)
	}
	script, err := template.New(o.Shell).Parse(string(text))
	if err != nil {
		return err
	}
	var commands []command
	for _, c := range program.Walk(o.Programs...) {
		commands = append(commands, describe(c))
	}
	return script.Execute(o.Out, map[string]any{"Programs": o.Programs, "Commands": commands})
}

func describe(c program.Named) command {
	d := command{Path: strings.Join(c.Path, " "), Flags: []word{{"--help", "show help", false}}}
	for _, sub := range c.VisibleCommands() {
		d.Commands = append(d.Commands, word{sub.Name, quotable.Replace(sub.Usage), false})
	}
	for _, f := range c.VisibleFlags() {
		if f, ok := f.(cli.DocGenerationFlag); ok {
			usage := quotable.Replace(f.GetUsage())
			d.Flags = append(d.Flags, word{"--" + f.Names()[0], usage, f.TakesValue()})
		}
	}
	return d
}
