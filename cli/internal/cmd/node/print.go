package node

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// printer writes a configuration file.
type printer struct {
	*settings
	io.Writer
	inForce map[string]string // values of flags that have no constant default
	err     error
}

// print prints a file that sets what is set now. Without an id, defaults that depend on it are
// described.
func (o Options) print(s *settings) (invalid error) {
	p := &printer{settings: s, Writer: o.Out, inForce: map[string]string{}}
	if s.id() != 0 || s.discovers() {
		var config server.Config
		if config, invalid = o.config(s); invalid == nil {
			config, invalid = config.Complete()
			p.inForce, invalid = valuesOf(config), ExitError(invalid)
		}
	}
	for _, f := range flags() {
		name := f.Names()[0]
		usual, shown := p.inForce[name], ""
		if usual == "" {
			shown = strings.Trim(f.(cli.DocGenerationFlag).GetDefaultText(), `"`)
		}
		if shown == p.usual[name] {
			usual, shown = cmp.Or(usual, shown), ""
		}
		if name != "config" {
			p.flag(name, name, usual, shown)
		}
	}
	if len(s.file.Nodes) > 0 {
		p.line("\n[nodes]", "")
	}
	for _, n := range s.file.Nodes {
		p.line(fmt.Sprintf("%d = %s", n.ID, n.Addr), s.at(n.Line))
	}
	for _, kind := range plugins.Kinds {
		runs := strings.Split(args.List(s.String(string(kind))), ",")
		for _, plugin := range plugins.List(kind) {
			p.plugin(plugin, runs[0] == "" || slices.ContainsFunc(runs, func(name string) bool {
				return registered(kind, name) == plugin.Name
			}))
		}
	}
	p.named()
	for _, n := range s.file.Named {
		if u, err := url.Parse(n.Value); n.Name == "url" && err == nil &&
			(u.User != nil || u.RawQuery != "") {
			quote.Fprintf(o.Err, "warning: the url of [%s.%s] may have a key, and is printed in full\n",
				n.Kind, n.Section)
		}
	}
	return cmp.Or(p.err, invalid)
}

// valuesOf returns the values of flags whose defaults depend on the node.
func valuesOf(c server.Config) map[string]string {
	var peers, apis []string
	for _, peer := range c.Peers {
		peers = append(peers, fmt.Sprintf("%d=%s", peer.ID, peer.Addr))
		apis = append(apis, fmt.Sprintf("%d=%s", peer.ID, peer.API))
	}
	listen := cmp.Or(c.Listen, net.JoinHostPort(c.Bind, fmt.Sprint(c.BasePort+int(max(c.ID, 1)))))
	return map[string]string{
		"data": c.Dir, "listen": listen, "advertise": c.Advertise, "api-listen": c.APIListen,
		"api-connections": fmt.Sprint(c.APIConnections), "peers": strings.Join(peers, ","),
		"peer-apis": strings.Join(apis, ","), "heartbeat": c.Heartbeat.String(), "bind": c.Bind,
		"discover-listen": c.Discovery.Listen,
	}
}

// plugin prints the section of a plugin: the options that are set and, if it runs, the defaults.
func (p *printer) plugin(plugin plugins.Plugin, runs bool) {
	begun := false
	for _, o := range plugin.Options {
		name := pluginflags.Name(plugin.Kind, plugin.Name, o.Name)
		if _, set := p.origins[name]; !set && !runs {
			continue
		}
		if !begun {
			p.line(fmt.Sprintf("\n[%s.%s]", plugin.Kind, plugin.Name), "")
		}
		begun = true
		p.flag(name, o.Name, o.Default, "")
	}
}

// flag prints the line of a flag, whose name within its section is key. usual is its default value;
// shown describes a default that is not a value.
func (p *printer) flag(name, key, usual, shown string) {
	from, set := p.origins[name]
	if from.key != "" {
		if from.key != name {
			key = from.key
		}
		p.line(key+" = "+configfile.Quote(from.value), from.location)
		return
	}
	location, value := "default", usual
	if shown != "" {
		location += ": " + shown
	}
	if set {
		location, value = from.location, p.String(name)
	}
	if key == name {
		key, value = configfile.Key(name, value)
	}
	p.line(strings.TrimSpace("# "+key+" = "+value), location)
}

// line prints a line and, as a comment, where it comes from.
func (p *printer) line(text, location string) {
	if location != "" {
		text = fmt.Sprintf("%-42s # %s", text, location)
	}
	if _, err := fmt.Fprintln(p, program.Data(p.Writer, text)); err != nil {
		p.err = err
	}
}
