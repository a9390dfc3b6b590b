package server

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// sharedFlags returns the flags of tidelock node, without hyphens, that a joining node also needs.
// It omits defaults, and the script, which the node gets from the log.
func (c Config) sharedFlags() map[string]string {
	flags := map[string]string{}
	say := func(name, value, usual string) {
		if value != usual {
			flags[name] = value
		}
	}
	say("cluster", c.Cluster, defaults.Cluster)
	say("transport", strings.Join(c.transportNames(), ","), defaults.Transport)
	say("store", c.Store.Name, defaults.Store)
	say("machine", c.Machine.Name, defaults.Machine)
	say("api.tls.cert", c.APITLS.Cert, "")
	say("api.tls.key", c.APITLS.Key, "")
	say("api.tls.ca", c.APITLS.CA, "")
	say("api.tls.mode", string(c.APITLS.Mode), "")
	for option, value := range c.sharedOptions() {
		flags["transport."+option] = value
	}
	if c.Backup != nil {
		say("backup", c.Backup.URL, "")
	}
	if c.ClockDrift != 0 { // a leader has a lease only if its followers promise as much as it does
		flags["clock-drift"] = strconv.Itoa(c.ClockDrift)
		say("tick", c.Tick.String(), defaults.Tick.String())
		say("election", c.Election.String(), defaults.Election.String())
	}
	for kind, choices := range map[string][]Plugin{"transport": c.Transports, "store": {c.Store}} {
		for _, choice := range choices {
			for option, value := range choice.Options {
				flags[kind+"."+choice.Name+"."+option] = value
			}
		}
	}
	return flags
}

// certificates describes the certificates of the transports, each file once, and then those for
// clients and routes.
func (c Config) certificates(now time.Time) (list []core.CertificateStatus) {
	seen := map[secure.Files]bool{}
	for _, transport := range c.Transports {
		if files := c.tlsOf(transport).Files; !seen[files] {
			seen[files] = true
			list = append(list, files.Inspect(c.ID, now)...)
		}
	}
	list = append(list, c.APITLS.Inspect(now)...)
	for _, ofRoutes := range c.Routes.TLS.Inspect(now) {
		if !slices.Contains(list, ofRoutes) {
			list = append(list, ofRoutes)
		}
	}
	return list
}

// clientsAt returns the address at which clients on other hosts reach this node: --api-listen. If
// that has no host, the node listens on all addresses, and clientsAt uses the host that its peers
// know.
func (c Config) clientsAt() string {
	if cluster.HostOf(c.APIListen) != "" {
		return c.APIListen
	}
	_, port, err := net.SplitHostPort(c.APIListen)
	host := cmp.Or(cluster.HostOf(c.Advertise), cluster.HostOf(c.Listen))
	if err != nil || host == "" {
		return ""
	}
	return net.JoinHostPort(host, port)
}
