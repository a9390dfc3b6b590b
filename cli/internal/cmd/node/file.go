package node

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// settings are the flags of a node, after the configuration file has set those that neither the
// command line nor the environment sets.
type settings struct {
	*cli.Context
	flags   []cli.Flag
	file    configfile.File
	usual   map[string]string // the defaults of the other flags
	given   map[string]origin // flags set by the command line or the environment
	origins map[string]origin // all flags that are set
}

// nodesLocation is the origin.location of values that follow from the section [nodes].
const nodesLocation = "[nodes]"

// origin is the source of a flag's value.
type origin struct {
	location   string // --tick, RAFT_TICK or config.ini:7
	key, value string // as written in a file; empty: the value is derived from [nodes]
}

// load reads the configuration file, if there is one, into the flags of a command.
func load(c *cli.Context) (*settings, error) {
	s := &settings{
		Context: c, flags: Flags(), usual: map[string]string{}, given: map[string]origin{},
	}
	for _, f := range s.flags {
		name := f.Names()[0]
		if program.Said(c, name) {
			s.given[name] = s.origin(name, "--"+name)
		} else if c.IsSet(name) {
			s.given[name] = s.origin(name, variable(name)[0])
		} else {
			s.usual[name] = fmt.Sprint(c.Value(name))
		}
	}
	if path := c.String("config"); path != "" {
		file, err := configfile.Read(path, fileKeys())
		if err == nil {
			_, err = gatewayValues(file)
		}
		if err != nil {
			return nil, err
		}
		s.file = *file
	}
	return s, s.apply()
}

// origin is the origin of a flag that the command line or the environment sets.
func (s *settings) origin(name, location string) origin {
	key, value := configfile.Key(name, s.String(name))
	return origin{location, key, value}
}

// apply sets flags to the values of the file, the id first, because others depend on it. It may be
// called again.
func (s *settings) apply() error {
	for name := range s.origins {
		if _, given := s.given[name]; !given {
			if err := s.Set(name, s.usual[name]); err != nil {
				return err
			}
		}
	}
	s.origins = maps.Clone(s.given)
	for _, isID := range []bool{true, false} {
		for _, setting := range s.file.Settings {
			if isID != (setting.Name == "id") || strings.HasPrefix(setting.Name, gatewayPrefix) {
				continue
			}
			name, value := setting.Flag(s.id())
			from := origin{s.at(setting.Line), setting.Name, setting.Value}
			if err := s.set(name, value, from); err != nil {
				return err
			}
		}
	}
	return errors.Join(s.applyNodes(), s.serveClients())
}

// applyFor is apply for a node of the file.
func (s *settings) applyFor(id core.NodeID) error {
	s.given["id"] = origin{location: nodesLocation}
	return errors.Join(s.Set("id", fmt.Sprint(id)), s.apply())
}

func (s *settings) id() core.NodeID { return core.NodeID(s.Uint64("id")) }

// bind returns --bind, or "" if only --advertise is set, so that the server can tell a forgotten
// --bind from a chosen listener on loopback.
func (s *settings) bind() string {
	if _, isSet := s.origins["bind"]; !isSet && s.String("advertise") != "" {
		return ""
	}
	return s.String("bind")
}

// at names a line of the file.
func (s *settings) at(line int) string { return fmt.Sprintf("%s:%d", s.file.Path, line) }

// set sets a flag that is not set yet.
func (s *settings) set(name, value string, from origin) error {
	if _, set := s.origins[name]; set {
		return nil
	}
	s.origins[name] = from
	at := slices.IndexFunc(s.flags, func(f cli.Flag) bool { return f.Names()[0] == name })
	value, err := args.Value(s.flags[at], from.location+": "+name, value)
	if err != nil {
		return err
	}
	return s.Set(name, value)
}

// namesPeers reports whether --peers, --join or --discover is set.
func (s *settings) namesPeers() bool {
	return s.origins["peers"].location+s.origins["join"].location != "" || s.discovers()
}

// applyNodes sets the flags that follow from the section [nodes]: the addresses of this node and,
// unless --peers or --join names them, the other nodes.
func (s *settings) applyNodes() error {
	addrs := map[string]string{}
	var self configfile.Node
	var others []string
	for _, n := range s.file.Nodes {
		n.Addr = n.AddrWithPort(s.Int("base-port"))
		member := fmt.Sprintf("%d=%s", n.ID, n.Addr)
		addrs[fmt.Sprint(n.ID)] = member
		if n.ID == s.id() {
			self = n
		} else {
			others = append(others, member)
		}
	}
	for _, name := range []string{"peers", "join"} {
		if list := s.String(name); list != "" {
			if err := s.Set(name, withAddrs(list, addrs)); err != nil {
				return err
			}
		}
	}
	if self.ID == 0 {
		return nil
	}
	from := origin{location: s.at(self.Line)}
	if !s.namesPeers() {
		if err := s.set("peers", strings.Join(others, ","), from); err != nil {
			return err
		}
	}
	return s.listenAt(self, from)
}

// withAddrs replaces the ids in a list by id=address, if members has them.
func withAddrs(list string, members map[string]string) string {
	parts := strings.Split(args.List(list), ",")
	for i, id := range parts {
		if members[id] != "" {
			parts[i] = members[id]
		}
	}
	return strings.Join(parts, ",")
}

// listenAt sets the addresses of this node for its peers. It listens on --bind, or else on the host
// that the others connect to.
func (s *settings) listenAt(self configfile.Node, from origin) error {
	transport, location := self.Addr.Split()
	host, port, err := net.SplitHostPort(string(location))
	if err == nil {
		err = s.set("bind", host, from)
	}
	if err != nil {
		return err
	}
	listen := net.JoinHostPort(strings.Trim(s.String("bind"), "[]"), port)
	if transport != "" {
		listen = transport + "://" + listen
	}
	return errors.Join(s.set("listen", listen, from), s.set("advertise", string(self.Addr), from))
}

// serveClients removes this node from --peer-apis, and uses its address there for --api-listen. So
// all nodes can have the same list.
func (s *settings) serveClients() error {
	if s.id() == 0 {
		return nil
	}
	var others []string
	for part := range strings.SplitSeq(args.List(s.origins["peer-apis"].value), ",") {
		id, address, _ := strings.Cut(part, "=")
		if id != fmt.Sprint(s.id()) {
			others = append(others, part)
			continue
		}
		if err := s.set("api-listen", address,
			origin{location: s.origins["peer-apis"].location}); err != nil {
			return err
		}
	}
	return s.Set("peer-apis", strings.Join(others, ","))
}

// checkID returns an error if [nodes] has addresses, but none for this node.
func (s *settings) checkID() error {
	var ids []string
	for _, n := range s.file.Nodes {
		if n.ID == s.id() {
			return nil
		}
		ids = append(ids, fmt.Sprint(n.ID))
	}
	list := english.WordSeries(ids, "and")
	switch {
	case len(ids) == 0 || s.discovers():
		return nil
	case s.id() == 0:
		return badFlag("id", " is missing: choose one of the nodes %s in %s", list, s.file.Path)
	case s.namesPeers():
		return nil
	}
	return badFlag("id", " is %d, but %s has the nodes %s; add it to [nodes], and use --join to "+
		"join them",
		s.id(), s.file.Path, list)
}

// warnIfAlone warns of a file that is written for several nodes, but names no other.
func (s *settings) warnIfAlone(c server.Config) {
	sets := func(names ...string) bool {
		return slices.ContainsFunc(s.file.Settings, func(s configfile.Setting) bool {
			return slices.Contains(names, s.Name)
		})
	}
	if len(c.Peers)+len(s.file.Nodes) > 0 || sets("id") || s.discovers() ||
		!sets(configfile.BasePort, configfile.BaseAddress, configfile.StatePath) {
		return
	}
	c, err := c.Complete()
	if err != nil {
		return // the start reports it
	}
	if runs, err := nodedir.ReadRuns(vfs.OS(), c.Dir); err != nil || len(runs.Heard) == 0 {
		c.Log.Warn("this node is a cluster of its own: the file has no section [nodes]; list all "+
			"nodes there, or start them together with tidelock up --config", "file", s.file.Path)
	}
}
