package server

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
)

// withAddresses sets the addresses that are empty, and checks all of them.
func (c Config) withAddresses() (Config, error) {
	if c.BasePort < 1 || c.BasePort > 65535 {
		return c, invalid("BasePort", " is %d, want 1 to 65535", c.BasePort)
	}
	if inner, ok := strings.CutPrefix(c.Bind, "["); ok && strings.HasSuffix(inner, "]") {
		c.Bind = strings.TrimSuffix(inner, "]")
	}
	if core.CheckHost(c.Bind) != nil {
		return c, invalid("Bind", ": %q is neither an IP address nor a name; set ports with %s and %s",
			c.Bind, Field("Listen"), Field("APIListen"))
	}
	host := c.Bind
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = defaults.Bind // of peers without an address
	}
	var err error
	if c.listen, err = c.listening(); err != nil {
		return c, err
	}
	if c.listen[0] == "" {
		address, err := defaultAddress("Listen", c.Bind, c.BasePort, c.portID())
		if err != nil {
			return c, err
		}
		c.listen[0] = core.Addr(address)
	}
	if c.APIListen == "" {
		c.APIListen, err = defaultAddress("APIListen", c.Bind, defaults.APIPort, c.portID())
		if err != nil {
			return c, err
		}
	}
	if err := checkAddress(c.APIListen); err != nil {
		return c, invalid("APIListen", ": %q %w", c.APIListen, err)
	}
	if err := c.checkListening(); err != nil {
		return c, err
	}
	if c.discovers() {
		if c.Advertise, err = c.discoveredAddress(); err != nil {
			return c, err
		}
	}
	c.Advertise = cmp.Or(c.Advertise, string(c.listen[0]))
	if _, _, err := c.transportOf("Advertise", c.Advertise); err != nil {
		return c, err
	}
	if err := c.completePeers(host); err != nil {
		return c, err
	}
	if c.Join && len(c.Peers) == 0 {
		return c, invalid("Join", " names no node")
	}
	if cluster.HostOf(c.Advertise) == "" && len(c.Peers) > 0 {
		return c, invalid("Listen", ": peers cannot reach %s by that name; set %s to an address that "+
			"they can reach", c.listen[0], Field("Advertise"))
	}
	return c, nil
}

// completePeers sets the addresses of peers that are empty, and checks the list. Peers without an
// address are on this host.
func (c *Config) completePeers(host string) error {
	if len(c.Peers) >= core.MaxMembers {
		return invalid("Peers", ": %d nodes with this one, at most %d", len(c.Peers)+1,
			core.MaxMembers)
	}
	c.Peers = slices.Clone(c.Peers)
	for i := range c.Peers {
		p := &c.Peers[i]
		if p.ID == c.ID {
			return invalid("Peers", ": node %d is this node; list only the others", p.ID)
		}
		if slices.ContainsFunc(c.Peers[:i], func(o Peer) bool { return o.ID == p.ID }) {
			return invalid("Peers", ": node %d is listed twice", p.ID)
		}
		if err := c.completePeer(p, host); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) completePeer(p *Peer, host string) (err error) {
	if p.Addr == "" {
		if p.Addr, err = defaultAddress("Peers", host, c.BasePort, p.ID); err != nil {
			return err
		}
	}
	if _, _, err := c.transportOf("Peers", p.Addr); err != nil {
		return err
	}
	if cluster.HostOf(p.Addr) == "" {
		return invalid("Peers", ": %q names no host", p.Addr)
	}
	if p.API == "" {
		if p.ID <= 65535-defaults.APIPort {
			p.API, err = defaultAddress("Peers.API", cluster.HostOf(p.Addr), defaults.APIPort, p.ID)
		}
		return err
	}
	if err := checkAddress(p.API); err != nil {
		return invalid("Peers.API", ": %q %w", p.API, err)
	}
	if cluster.HostOf(p.API) == "" {
		return invalid("Peers.API", ": %q names no host", p.API)
	}
	return nil
}

// transportOf returns the index of the transport that an address belongs to, and the address
// without its name. One that names a spare is from before a swap, and belongs to the first.
func (c Config) transportOf(f Field, address string) (int, core.Addr, error) {
	at := 0
	name, hostPort := core.Addr(address).Split()
	if name != "" && !slices.Contains(c.spareNames(), name) {
		if at = slices.Index(c.transportNames(), name); at < 0 {
			return 0, "", invalid(f, ": transport %s of %s is not running; running: %s", name, address,
				strings.Join(c.transportNames(), ", "))
		}
	}
	if err := checkAddress(string(hostPort)); err != nil {
		return 0, "", invalid(f, ": %q %w", address, err)
	}
	return at, hostPort, nil
}

// listening returns the address in Listen for each transport; empty: there is none.
func (c Config) listening() ([]core.Addr, error) {
	names := c.transportNames()
	listen := make([]core.Addr, len(names))
	for i, name := range names {
		if slices.Index(names, name) < i {
			return nil, invalid("Transports", ": %s is listed twice", name)
		}
	}
	if strings.TrimSpace(c.Listen) == "" {
		return listen, nil
	}
	for part := range strings.SplitSeq(c.Listen, ",") {
		at, hostPort, err := c.transportOf("Listen", strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		if listen[at] != "" {
			return nil, invalid("Listen", ": transport %s cannot listen on both %s and %s; choose one",
				names[at], listen[at], hostPort)
		}
		listen[at] = hostPort
	}
	return listen, nil
}

// checkListening checks that each transport has its own address.
func (c Config) checkListening() error {
	for i, name := range c.transportNames() {
		if c.listen[i] == "" {
			return invalid("Listen", ": specify where transport %s listens, in addition to %s: %s "+
				"%s,%s://HOST:PORT", name, c.Transports[0].Name, Field("Listen"), c.listen[0], name)
		}
		for j, other := range c.listen[:i] {
			if collide(string(other), string(c.listen[i])) {
				return invalid("Listen", ": transports %s and %s cannot both listen on %s; each needs its "+
					"own port. List all addresses, and keep the port of the transport in use: %s %s://HOST:PORT",
					c.Transports[j].Name, name, c.listen[i], Field("Listen"),
					strings.Join(c.transportNames(), "://HOST:PORT,"))
			}
		}
	}
	return nil
}

// collide reports whether only one process can listen on both of two valid addresses.
func collide(a, b string) bool {
	_, portA, _ := net.SplitHostPort(a)
	_, portB, _ := net.SplitHostPort(b)
	hostA, hostB := cluster.HostOf(a), cluster.HostOf(b)
	return portA == portB && portA != "0" && (hostA == hostB || hostA == "" || hostB == "")
}

// defaultAddress returns the host with the default port of a node.
func defaultAddress(f Field, host string, base int, id core.NodeID) (string, error) {
	if id > core.NodeID(65535-base) {
		return "", invalid(f, ": node %d has no default port, because %d+%d exceeds 65535; specify "+
			"host:port",
			id, base, id)
	}
	return net.JoinHostPort(host, strconv.Itoa(base+int(id))), nil
}

// checkAddress returns what is wrong with a host:port.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return errors.New("is not host:port")
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return errors.New("has no port from 0 to 65535")
	}
	if host == "" {
		return nil
	}
	return core.CheckHost(host)
}

// transportNames returns the names of the transports, in order.
func (c Config) transportNames() []string {
	var names []string
	for _, transport := range c.Transports {
		names = append(names, transport.Name)
	}
	return names
}

// spareNames returns the transports of the binary that the node does not run, and by which it dials
// the peers that do. There are none unless its first transport can use them.
func (c Config) spareNames() (names []string) {
	running, isUsed := c.transportNames(), false
	for _, p := range plugins.List(plugins.Transport) {
		switch at := slices.Index(running, p.Name); {
		case at == 0:
			isUsed = p.DialsOnly
		case at < 0 && p.DialsOnly:
			names = append(names, p.Name)
		}
	}
	if !isUsed {
		return nil
	}
	return names
}

// peersAt returns the addresses on which the node listens for peers, in the format of Listen.
func (c Config) peersAt() string {
	text := string(c.listen[0])
	for i, hostPort := range c.listen[1:] {
		text += "," + c.Transports[i+1].Name + "://" + string(hostPort)
	}
	return text
}
