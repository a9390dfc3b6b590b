package dev

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// choosePlugins reads the plugins of the three nodes and their options from the flags.
func (o *Options) choosePlugins(c *cli.Context) error {
	if o.IsLive {
		for _, flag := range []string{"transport", "store", "machine", "option"} {
			if c.IsSet(flag) {
				return exit.Usagef("--%s is for the three nodes of dev, not for --endpoints", flag)
			}
		}
		return nil
	}
	unused := map[string]string{}
	for _, text := range c.StringSlice("option") {
		name, value, found := strings.Cut(text, "=")
		if !found {
			return exit.Usagef("--option must be OPTION=VALUE, got %q", text)
		}
		unused[name] = value
	}
	var prefixes []string
	chosen := []*server.Plugin{&o.Transport, &o.Store, &o.Machine}
	for i, kind := range []plugins.Kind{plugins.Transport, plugins.Store, plugins.Machine} {
		p := server.Plugin{Name: c.String(string(kind)), Options: map[string]string{}}
		prefix := fmt.Sprintf("%s.%s.", kind, p.Name)
		for name, value := range unused {
			if option, ok := strings.CutPrefix(name, prefix); ok {
				p.Options[option] = value
				delete(unused, name)
			}
		}
		if err := plugins.Validate(kind, p.Name, p.Options); err != nil {
			return err
		}
		*chosen[i], prefixes = p, append(prefixes, prefix+"…")
	}
	for name := range unused {
		return exit.Usagef("--option %s does not belong to a running plugin; want %s", name,
			strings.Join(prefixes, ", "))
	}
	if o.Script != "" && o.Machine.Name != defaults.Machine {
		return exit.Usagef("--machine %s runs no Lua script; leave out %s", o.Machine.Name, o.Script)
	}
	return nil
}
