package about

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// ManOptions are the options of the command.
type ManOptions struct {
	program.Streams
	Dir      string
	Version  string
	Programs []*cli.Command
}

// NewMan returns the command that writes a manual page for each command of all programs. It calls
// programs when it runs, because it is part of one.
func NewMan(s program.Streams, programs func() []*cli.Command) *cli.Command {
	return &cli.Command{
		Name: "man", ArgsUsage: "DIR", Usage: "write the manual pages",
		Description: "Writes a page for each command, such as tidelock-cluster-add.1.\n\n" +
			"  tidelock man ~/.local/share/man/man1",
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 {
				return exit.Usagef("man: wrong number of arguments: got %d, want DIR", c.NArg())
			}
			return runMan(ManOptions{s, c.Args().First(), build.Version(), programs()})
		},
	}
}

func runMan(o ManOptions) error {
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return err
	}
	commands := program.Walk(o.Programs...)
	for _, c := range commands {
		file := filepath.Join(o.Dir, strings.Join(c.Path, "-")+".1")
		if err := os.WriteFile(file, []byte(format(c, o.Version)), 0o644); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(o.Out, "OK pages=%d dir=%s\n", len(commands), o.Dir)
	return err
}

// format returns the page of a command in the language of man(7).
func format(c program.Named, version string) string {
	var p page
	name := strings.Join(c.Path, "-")
	p.line(`.TH %s 1 "" "Tidelock %s"`, strings.ToUpper(name), version)
	p.line(".nh\n.ad l\n.SH NAME\n%s \\- %s", name, c.Usage)
	arguments := c.ArgsUsage
	if c.Action == nil {
		arguments = "COMMAND"
	}
	p.line(".SH SYNOPSIS\n.B %s\n%s", strings.Join(c.Path, " "),
		strings.TrimSpace("[OPTIONS] "+arguments))
	if c.Description != "" {
		p.description(c.Description)
	}
	for i, sub := range c.VisibleCommands() {
		if i == 0 {
			p.line(".SH COMMANDS")
		}
		p.line(".TP\n.B %s\n%s; see\n.BR %s (1)", sub.Name, sub.Usage, name+"-"+sub.Name)
	}
	p.line(".SH OPTIONS")
	for _, f := range append(c.VisibleFlags(), cli.HelpFlag) {
		if f, ok := f.(cli.DocGenerationFlag); ok {
			p.flag(f)
		}
	}
	p.line(".SH SEE ALSO")
	if parent := c.Path[:len(c.Path)-1]; len(parent) > 0 {
		p.line(".BR %s (1),", strings.Join(parent, "-"))
	}
	p.line(".I /usr/share/doc/tidelock")
	return p.String()
}

// page is a manual page that is being written.
type page struct{ strings.Builder }

var (
	escape = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "~", `\(ti`, "`", "")
	// request matches a dot that would make a line a request.
	request = quote.Pattern(`(?m)^\.`)
	// placeholder matches the word of a usage that stands for the value.
	placeholder = quote.Pattern("`[^`]+`")
)

// line writes markup with escaped texts in it.
func (p *page) line(markup string, texts ...string) {
	var escaped []any
	for _, text := range texts {
		escaped = append(escaped, request().ReplaceAllString(escape.Replace(text), `\&.`))
	}
	fmt.Fprintf(p, markup+"\n", escaped...)
}

// description writes paragraphs. Indented ones are examples, and keep their lines.
func (p *page) description(text string) {
	start := ".SH DESCRIPTION\n"
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			p.line(start+".nf\n%s\n.fi", paragraph)
		} else {
			p.line(start+"%s", paragraph)
		}
		start = ".PP\n"
	}
}

func (p *page) flag(f cli.DocGenerationFlag) {
	name, usage := "--"+f.Names()[0], f.GetUsage()
	for _, alias := range f.Names()[1:] {
		if len(alias) > 1 {
			name += ", --" + alias
		}
	}
	if f.TakesValue() {
		p.line(".TP\n\\fB%s\\fR \\fI%s\\fR\n%s", name, cmp.Or(placeholder().FindString(usage), "VALUE"),
			usage)
		if value := program.Default(f); value != "" {
			p.line("(default: %s)", value)
		}
	} else {
		p.line(".TP\n.B %s\n%s", name, usage)
	}
	for _, variable := range f.GetEnvVars() {
		p.line("[$%s]", variable)
	}
}
