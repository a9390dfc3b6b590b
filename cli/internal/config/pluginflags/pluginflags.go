// Package pluginflags has the flags by which plugins get their options. A node reads them, and so
// do the commands that open the store of a stopped node.
package pluginflags

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Of returns the options of the built-in plugins of some kinds, for example --store.wal.segment.
func Of(kinds ...plugins.Kind) (list []cli.Flag) {
	for _, kind := range kinds {
		for _, p := range plugins.List(kind) {
			for _, o := range p.Options {
				list = append(list, flagOf(kind, p.Name, o))
			}
		}
	}
	return list
}

// flagOf returns the flag of an option. A plugin cannot declare that an option names a file, so the
// name of the option decides.
func flagOf(kind plugins.Kind, plugin string, o plugins.Option) cli.Flag {
	name := Name(kind, plugin, o.Name)
	f := &cli.StringFlag{
		Name: name, DefaultText: o.Default, EnvVars: []string{Variable(name)},
		Category: fmt.Sprintf("%s %s", kind, plugin),
		Usage:    fmt.Sprintf("%s (`%s`)", o.Help, strings.ToUpper(o.Type)),
	}
	ends := func(suffix string) bool { return strings.HasSuffix(name, suffix) }
	switch {
	case name == "machine.lua.script":
		return args.Input(f, "kv", "redis")
	case slices.ContainsFunc([]string{".tls.cert", ".tls.key", ".tls.ca", "_file"}, ends):
		return args.Input(f)
	}
	return f
}

// Config returns the flag that names the configuration file of a node.
func Config() cli.Flag {
	return &cli.StringFlag{
		Name: "config", DefaultText: "none", EnvVars: []string{Variable("config")},
		Usage: "configuration `FILE`; flags and environment variables override it",
	}
}

// OfStores returns the flags that Stores reads.
func OfStores() []cli.Flag { return append([]cli.Flag{Config()}, Of(plugins.Store)...) }

// Name returns the flag of an option.
func Name(kind plugins.Kind, plugin, option string) string {
	return fmt.Sprintf("%s.%s.%s", kind, plugin, option)
}

// Variable returns the environment variable of a flag, for example RAFT_STORE_WAL_SEGMENT.
func Variable(flag string) string {
	return "RAFT_" + strings.ToUpper(separators.Replace(flag))
}

var separators = strings.NewReplacer(".", "_", "-", "_")

// Options returns the options of a plugin that are set, given the value of each flag.
func Options(
	kind plugins.Kind, plugin string, value func(flag string) (_ string, isSet bool),
) map[string]string {
	options := map[string]string{}
	for _, o := range optionsOf(kind, plugin) {
		if text, isSet := value(Name(kind, plugin, o.Name)); isSet {
			options[o.Name] = text
		}
	}
	return options
}

func optionsOf(kind plugins.Kind, plugin string) []plugins.Option {
	all := plugins.List(kind)
	if i := slices.IndexFunc(all, func(p plugins.Plugin) bool { return p.Name == plugin }); i >= 0 {
		return all[i].Options
	}
	return nil
}

// Stores returns a datadir.Stores for a command. As in a node, an option comes from its flag, else
// from its variable, else from the configuration file. A command without the flags of OfStores
// reads their variables all the same.
func Stores(c *cli.Context) func(store string) (map[string]string, error) {
	return func(store string) (map[string]string, error) {
		var flags []cli.Flag
		for _, o := range optionsOf(plugins.Store, store) {
			f := flagOf(plugins.Store, store, o)
			if err := args.CheckVariable(f, os.LookupEnv); err != nil {
				return nil, err
			}
			flags = append(flags, f)
		}
		inFile, err := readFile(c, store, flags)
		if err != nil {
			return nil, exit.Usagef("%s", err.Error()) // no fs.ErrNotExist, which means a lost log
		}
		return Options(plugins.Store, store, func(flag string) (string, bool) {
			if text, isSet := given(c, flag); isSet {
				return text, true
			}
			text, isSet := inFile[flag]
			return text, isSet
		}), nil
	}
}

// given returns the value that the command line or the environment has for a flag.
func given(c *cli.Context, flag string) (_ string, isSet bool) {
	if c.IsSet(flag) {
		return c.String(flag), true
	}
	text := os.Getenv(Variable(flag))
	return text, text != ""
}

// readFile returns the values that the configuration file has for the flags of a store.
func readFile(c *cli.Context, store string, flags []cli.Flag) (map[string]string, error) {
	path, _ := given(c, "config")
	if path == "" || flags == nil {
		return nil, nil
	}
	return configfile.ReadSection(path, Name(plugins.Store, store, ""), configfile.Keys("", flags...))
}
