// Package plugins is the command that lists and checks the built-in plugins.
package plugins

import (
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Options are the options of the commands.
type Options struct {
	program.Streams
	JSON bool
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	o := Options{Streams: s}
	return &cli.Command{
		Name: "plugins", Usage: "show the built-in transports, stores, machines, APIs and libraries",
		Description: "Lists all plugins and their options. Each option is a flag of a node:\n" +
			"--store.wal.segment 16MiB is option segment of store wal.\n\n" +
			"  tidelock plugins list\n" +
			"  tidelock plugins list --output json\n" +
			"  tidelock plugins describe wal\n" +
			"  tidelock plugins verify wal --option segment=4KiB",
		Flags: flags(), Action: o.list,
		Subcommands: []*cli.Command{{
			Name: "list", Usage: "list all plugins with their options", Flags: flags(), Action: o.list,
			Description: "Lists all plugins and their options. The word list may be left out.\n\n" +
				"  tidelock plugins list",
		}, o.describe(), o.verify()},
	}
}

func (o Options) list(c *cli.Context) error {
	o, err := o.read(c)
	if err != nil {
		return err
	}
	if c.NArg() > 0 {
		return exit.Usagef("%s: wrong number of arguments: got %d, want none", c.Command.Name, c.NArg())
	}
	return o.run(all())
}

func (o Options) describe() *cli.Command {
	return &cli.Command{
		Name: "describe", Usage: "show one plugin with its options", ArgsUsage: "NAME",
		Description: "NAME is the name of a plugin. Add the kind in front if the name is\n" +
			"ambiguous.\n\n" +
			"  tidelock plugins describe tcp\n" +
			"  tidelock plugins describe store.memory --output json",
		Flags: flags(),
		Action: func(c *cli.Context) error {
			o, err := o.read(c)
			if err != nil {
				return err
			}
			p, err := o.find(c)
			if err != nil {
				return err
			}
			return o.run([]plugins.Plugin{p})
		},
	}
}

func flags() []cli.Flag {
	return []cli.Flag{program.OutputFlag()}
}

// read reads the shared flags, and checks the registrations of the plugins.
func (o Options) read(c *cli.Context) (_ Options, err error) {
	if o.JSON, err = program.WantsJSON(c); err != nil {
		return o, err
	}
	if err := plugins.Check(); err != nil {
		return o, err
	}
	_, err = scripting.Libraries()
	return o, err
}

func all() []plugins.Plugin {
	var list []plugins.Plugin
	for _, kind := range plugins.Kinds {
		list = append(list, plugins.List(kind)...)
	}
	return append(list, plugins.List(plugins.Library)...)
}

// find returns the plugin that the argument names: wal or store.wal; geo, geo.v2 or
// library.geo.v2.
func (o Options) find(c *cli.Context) (plugins.Plugin, error) {
	if c.NArg() != 1 {
		return plugins.Plugin{}, exit.Usagef("%s: wrong number of arguments: got %d, want NAME",
			c.Command.Name, c.NArg())
	}
	var found, names []string
	var one plugins.Plugin
	for _, p := range all() {
		full := string(p.Kind) + "." + nameOf(p)
		names = append(names, full)
		name := c.Args().First()
		if name == p.Name && p.Kind == plugins.API && len(found) > 0 {
			continue // the names of other kinds came first
		}
		if name == p.Name || name == nameOf(p) || name == full || name == string(p.Kind)+"."+p.Name {
			one, found = p, append(found, full)
		}
	}
	switch slices.Sort(names); len(found) {
	case 1:
		return one, nil
	case 0:
		return one, exit.Usagef("no plugin is named %q; built in: %s", c.Args().First(),
			strings.Join(names, ", "))
	}
	return one, exit.Usagef("%q is ambiguous; use %s", c.Args().First(),
		english.WordSeries(found, "or"))
}

// plugin and option are the output in JSON.
type plugin struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Options []option `json:"options"`

	// Only a library has these.
	Version   int      `json:"version,omitempty"`
	Hash      string   `json:"hash,omitempty"`
	Functions []string `json:"functions,omitempty"`
}

type option struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Default string `json:"default"`
	Help    string `json:"help"`
}

func (o Options) run(described []plugins.Plugin) error {
	list := []plugin{}
	for _, p := range described {
		row := plugin{Kind: string(p.Kind), Name: p.Name, Options: []option{}}
		for _, o := range p.Options {
			row.Options = append(row.Options, option{o.Name, o.Type, o.Default, o.Help})
		}
		if p.Kind == plugins.Library {
			if err := describeLibrary(&row, p); err != nil {
				return err
			}
		}
		list = append(list, row)
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, list)
	}
	return printTable(o.Out, list)
}

func printTable(w io.Writer, list []plugin) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, p := range list {
		if p.Version != 0 {
			quote.Fprintf(table, "%s %s v%d, hash %s\n  %s\n", p.Kind, p.Name, p.Version, p.Hash,
				strings.Join(p.Functions, " "))
			continue
		}
		quote.Fprintf(table, "%s %s\n", p.Kind, p.Name)
		for _, o := range p.Options {
			quote.Fprintf(table, "  %s\t%s\t%s\t%s\n", o.Name, o.Type, o.Default, o.Help)
		}
	}
	return table.Flush()
}
