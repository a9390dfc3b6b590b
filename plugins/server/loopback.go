package server

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/hosts"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
)

// CheckListeners returns a *ConfigError if the node, started on this machine, would listen only on
// loopback while its peers on other machines expect it elsewhere. It logs a warning instead where a
// proxy or a tunnel may be meant. It also returns one for a port that lacks the TLS which
// Config.Insecure describes. It may look up names. Run makes the same checks.
func (c Config) CheckListeners() error {
	c, err := c.complete()
	if err == nil {
		err = c.checkListeners()
	}
	if err == nil {
		_, err = c.checkExposure()
	}
	return err
}

// checkListeners is the first check of CheckListeners, for a complete configuration.
func (c Config) checkListeners() error {
	if c.discovers() {
		return c.checkDiscoverable(hosts.System())
	}
	return c.checkLoopback(hosts.System(), c.Members())
}

// checkDiscoverable is checkLoopback for a node whose peers are at the names of its discovery.
func (c Config) checkDiscoverable(m hosts.Machine) error {
	listen, advertised := string(c.listen[0]), cluster.HostOf(c.Advertise)
	line, isMapped := m.LoopbackLine(cluster.HostOf(listen))
	hidden := c.hiddenPorts(m)
	if c.ID == 0 && c.isDefaultBind && cluster.HostOf(c.APIListen) == c.Bind {
		hidden = append(hidden, fmt.Sprintf("the node listens for clients on %s, so other hosts cannot "+
			"reach that port; to open it, add --bind 0.0.0.0", c.APIListen))
	}
	isLoopback := isMapped || hosts.IsLoopback(cluster.HostOf(listen))
	if !isLoopback && !hosts.IsLoopback(advertised) && len(hidden) == 0 {
		return nil
	}
	remote := slices.IndexFunc(c.Discovery.Names, func(name string) bool {
		isLocal, err := c.exposure().IsLocal(name) // a node with data starts without DNS
		return err == nil && !isLocal
	})
	if remote < 0 {
		return nil
	}
	text := fmt.Sprintf("the node listens for peers on %s, which is loopback", listen)
	if isMapped {
		text += fmt.Sprintf(" because of %v", line)
	}
	text += ", so the nodes at " + c.Discovery.Names[remote] + " cannot reach it"
	switch {
	case isMapped || isLoopback && (c.isDefaultBind || hosts.IsLoopback(advertised)):
		return mismatch("Bind", "%s. Listen on an address that they reach, or on all: %s 0.0.0.0", text,
			Field("Bind"))
	case hosts.IsLoopback(advertised):
		return invalid("Advertise", " is %s, which is loopback, so the nodes at %s cannot reach it",
			c.Advertise, c.Discovery.Names[remote])
	case isLoopback:
		c.Log.Warn(text + ", unless a proxy or a tunnel forwards its connections")
	}
	for _, text := range hidden {
		c.Log.Warn(text)
	}
	return nil
}

// checkStoredListeners is CheckListeners for a node whose peers are only in its log.
func checkStoredListeners(c Config, store core.Store, state core.State) error {
	held, err := nodedir.NewestMembers(store, state)
	if err != nil {
		return err
	}
	return c.checkLoopback(hosts.System(), held)
}

// checkLoopback is CheckListeners on a machine, for some members.
func (c Config) checkLoopback(m hosts.Machine, members core.Membership) error {
	self, isMember := members.Find(c.ID)
	at, _, err := c.transportOf("Advertise", string(self.Addr))
	if !isMember || err != nil {
		return nil // no peer is meant to reach a listener of this node
	}
	listen := string(c.listen[at])
	host := cluster.HostOf(listen)
	line, isMapped := m.LoopbackLine(host)
	hidden := c.hiddenPorts(m)
	if !isMapped && !hosts.IsLoopback(host) && len(hidden) == 0 {
		return nil
	}
	peer, isSure := c.remotePeer(m, members)
	if peer == nil {
		return nil
	}
	if isMapped || hosts.IsLoopback(host) {
		text := fmt.Sprintf("the node listens for peers on %s, which is loopback", listen)
		if isMapped {
			text += fmt.Sprintf(" because of %v", line)
		} else if line, ok := m.LoopbackLine(cluster.HostOf(string(self.Addr))); ok {
			text += fmt.Sprintf(", as its advertised name is by %v", line)
		}
		text += fmt.Sprintf(", so node %d at %s cannot reach it at %s", peer.ID, peer.Addr, self.Addr)
		isUnintended := isMapped || c.isDefaultBind && c.Listen == ""
		if isSure && isUnintended && isUnreachable(m, listen, self.Addr) {
			return c.loopbackError(text, isMapped, self.Addr)
		}
		c.Log.Warn(text + ", unless a proxy or a tunnel forwards its connections")
	}
	for _, text := range hidden {
		c.Log.Warn(text)
	}
	return nil
}

// remotePeer returns a member that seems to be on another machine, or nil. isSure is false if that
// rests on a failure that is no fault of the configuration: the addresses of this machine are
// unknown, or a name does not resolve although the node has data.
func (c Config) remotePeer(m hosts.Machine, members core.Membership) (_ *core.Member, isSure bool) {
	_, noData := nodedir.ReadIdentity(c.fs(), c.Dir)
	var doubtful *core.Member
	for i := range members.Members {
		p := &members.Members[i]
		switch host := cluster.HostOf(string(p.Addr)); {
		case p.ID == c.ID || !m.IsRemote(host):
		case m.OwnErr != nil:
			c.Log.Warn("the node cannot list the addresses of its host, so it cannot check that its peers "+
				"reach it; under systemd, add AF_NETLINK to RestrictAddressFamilies", "err", m.OwnErr)
			return p, false
		case noData != nil || m.Resolves(host):
			return p, true
		default:
			doubtful = p
		}
	}
	return doubtful, false
}

// isUnreachable reports whether peers expect a listener on loopback at its own port of this
// machine, where nothing forwards to it.
func isUnreachable(m hosts.Machine, listen string, advertised core.Addr) bool {
	_, hostPort := advertised.Split()
	host, port, first := net.SplitHostPort(string(hostPort))
	_, own, second := net.SplitHostPort(listen)
	return errors.Join(first, second) == nil && port == own && m.IsUnserved(host, port)
}

// loopbackError adds the remedies to the description of a listener on loopback.
func (c Config) loopbackError(text string, isMapped bool, advertised core.Addr) error {
	_, hostPort := advertised.Split()
	_, port, _ := net.SplitHostPort(string(hostPort)) // isUnreachable has checked it
	remedy := "Listen on an address that they reach, or on all"
	if isMapped {
		remedy = "Put the address that they reach into that line, or listen on it, or on all"
	}
	if c.Listen != "" && cluster.HostOf(string(c.listen[0])) != c.Bind {
		return mismatch("Listen", "%s. %s: %s 0.0.0.0:%s %s %s. Behind a proxy, name the loopback "+
			"address itself", text, remedy, Field("Listen"), port, Field("Advertise"), advertised)
	}
	return mismatch("Bind", "%s. %s: %s 0.0.0.0 %s %s. Behind a proxy, name the loopback address "+
		"itself", text, remedy, Field("Bind"), Field("Advertise"), advertised)
}

// hiddenPorts describes the other listeners whose names the hosts file maps to loopback.
func (c Config) hiddenPorts(m hosts.Machine) (list []string) {
	ports := [][2]string{{"clients", c.APIListen}, {"routes", c.Routes.Listen}}
	for i, listen := range c.listen[1:] {
		ports = append(ports, [2]string{"transport " + c.Transports[i+1].Name, string(listen)})
	}
	for _, port := range ports {
		if line, ok := m.LoopbackLine(cluster.HostOf(port[1])); ok {
			list = append(list, fmt.Sprintf("the node listens for %s on %s, which is loopback because "+
				"of %v, so other hosts cannot reach that port; correct the line, or listen on an IP address",
				port[0], port[1], line))
		}
	}
	return list
}
