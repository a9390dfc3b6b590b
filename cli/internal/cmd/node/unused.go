package node

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// warnOfUnused warns of the options that a node has read and does not use.
func (s *settings) warnOfUnused(c server.Config) {
	store := server.Plugin{Name: cmp.Or(c.Store.Name, defaults.Store)}
	warnOfIdlePlugins(s.Context, c.Log, plugins.Store, []server.Plugin{store})
	warnOfIdlePlugins(s.Context, c.Log, plugins.Machine, []server.Plugin{c.Machine})
	warnOfIdlePlugins(s.Context, c.Log, plugins.Transport, c.Transports)
	warnOfIdlePlugins(s.Context, c.Log, plugins.API, c.APIs)
	if own := s.String("machine.lua.script"); own != "" && own != cmp.Or(s.String("script"), own) {
		c.Log.Warn("an option is not used, because --script is set", "option", "machine.lua.script")
	}
	warnOfIdleTracing(s.Context, c.Log)
	warnOfIdleRules(c)
	s.warnOfIdleDiscovery(c)
}

// warnOfIdlePlugins warns of options of the plugins that are not chosen. No choice means all.
func warnOfIdlePlugins(
	c *cli.Context, log *slog.Logger, kind plugins.Kind, chosen []server.Plugin,
) {
	warning := "an option is not used, because its plugin is not chosen"
	if kind == plugins.Store {
		warning += ", except to convert its log"
	}
	for _, p := range plugins.List(kind) {
		isIt := func(other server.Plugin) bool { return other.Name == p.Name }
		if len(chosen) == 0 || slices.ContainsFunc(chosen, isIt) {
			continue
		}
		for _, o := range p.Options {
			if name := pluginflags.Name(kind, p.Name, o.Name); c.String(name) != "" {
				log.Warn(warning, "option", name, string(kind), c.String(string(kind)))
			}
		}
	}
}

func warnOfIdleTracing(c *cli.Context, log *slog.Logger) {
	if c.IsSet("trace-ratio") && c.String("trace-endpoint") == "" {
		log.Warn("an option is not used without --trace-endpoint", "option", "trace-ratio")
	}
}
