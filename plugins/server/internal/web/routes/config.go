package routes

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Config describes the port. The zero value keeps it closed.
type Config struct {
	Listen  string            // host:port; default: the port is closed
	TLS     secure.API        // default none, whatever the other ports have
	Hosts   map[string]string // the machine for each host name; others get core.DefaultMachine
	Origins []string          // of the web pages that may use the routes, or * for all; default none
	Proxies []string          // addresses or networks whose X-Forwarded-For is believed; default none
	Rate    Rate
}

// Rate limits the requests per second at one node. Zero is the default, and a negative number is no
// limit. As many may arrive at once, or ten times as many under the first three defaults.
type Rate struct {
	Commands int // of all hosts; default 500
	Queries  int // of all hosts; default 5000
	Host     int // of one host; default 300
	Webhooks int // verified ones, which count against nothing else, of each webhook; default 1000
}

// The defaults of Rate.
const defaultCommands, defaultQueries, defaultHost, defaultWebhooks = 500, 5000, 300, 1000

// Validate checks the fields. An error begins with the name of the option.
func (c Config) Validate() error {
	if _, _, err := net.SplitHostPort(c.Listen); err != nil && c.Listen != "" {
		return fmt.Errorf("listen must be host:port, got %q", c.Listen)
	}
	for _, host := range slices.Sorted(maps.Keys(c.Hosts)) {
		if host == "" || hostName(host) != strings.ToLower(host) || strings.ContainsAny(host, "/* ") {
			return fmt.Errorf("hosts: %q must be a host name, without a scheme or port", host)
		}
		if err := directory.CheckName(c.Hosts[host]); err != nil && c.Hosts[host] != core.DefaultMachine {
			return fmt.Errorf("hosts: %s: %w", host, err)
		}
	}
	_, badOrigin := newOrigins(c.Origins)
	_, badProxy := parseProxies(c.Proxies)
	return errors.Join(badOrigin, badProxy, c.TLS.Validate())
}

// hostName returns the name in a header Host: in lower case, without a port or a final dot.
func hostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// proxies are the networks whose X-Forwarded-For is believed.
type proxies []netip.Prefix

func parseProxies(list []string) (p proxies, _ error) {
	for _, text := range list {
		network, err := netip.ParsePrefix(text)
		if a, notOne := netip.ParseAddr(text); notOne == nil {
			network, err = a.Unmap().Prefix(a.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("proxies: %q must be an address, or a network such as 10.0.0.0/8", text)
		}
		p = append(p, network)
	}
	return p, nil
}

func (p proxies) has(a netip.Addr) bool {
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(a) })
}

// hostOf returns the host that a request counts for: the last one on its way that is no proxy. What
// precedes that in X-Forwarded-For is the client's own claim. A /64 of IPv6 is one host.
// hasForwarded reports whether there is such a claim, as from a proxy that p lacks.
func (p proxies) hostOf(r *http.Request) (host netip.Addr, hasForwarded bool) {
	host = parseHost(r.RemoteAddr)
	lines, rest := r.Header["X-Forwarded-For"], ""
	for p.has(host) && (rest != "" || len(lines) > 0) {
		if rest == "" {
			rest, lines = lines[len(lines)-1], lines[:len(lines)-1]
		}
		comma := strings.LastIndexByte(rest, ',')
		before := parseHost(strings.TrimSpace(rest[comma+1:]))
		if !before.IsValid() {
			break
		}
		host, rest = before, rest[:max(comma, 0)]
	}
	hasForwarded = (rest != "" || len(lines) > 0) && !p.has(host)
	if host.Is6() {
		host = netip.PrefixFrom(host, 64).Masked().Addr()
	}
	return host, hasForwarded
}

// parseHost reads an IP address with or without a port. For other text it returns the zero value.
func parseHost(text string) netip.Addr {
	withPort, err := netip.ParseAddrPort(text)
	a := withPort.Addr()
	if err != nil {
		a, _ = netip.ParseAddr(text)
	}
	return a.Unmap().WithZone("")
}
