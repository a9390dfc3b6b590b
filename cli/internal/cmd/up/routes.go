package up

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	routesOffset = 100  // from a node's port for clients to its port for routes
	routesTries  = 1000 // bounds the search for a free port
)

// chooseRoutes gives each node the first free port for routes: from the configured one on, or else
// on loopback from its port for clients plus routesOffset.
func (p *plan) chooseRoutes() error {
	taken := map[int]bool{portOf(p.gateway): true}
	for _, n := range p.Nodes {
		taken[portOf(n.Peers)], taken[portOf(n.Client)] = true, true
	}
	for i, n := range p.Nodes {
		host, first := args.Loopback(n.Client), min(portOf(n.Client)+routesOffset, 1<<16-routesTries)
		if p.routes != "" {
			host, _, _ = net.SplitHostPort(p.routes)
			first = cmp.Or(portOf(p.routes), first)
		}
		var err error
		for port := first; port < first+routesTries && p.Nodes[i].Routes == ""; port++ {
			if taken[port] {
				continue
			}
			address := net.JoinHostPort(host, strconv.Itoa(port))
			var l net.Listener
			if l, err = net.Listen("tcp", address); err == nil {
				taken[port], err = true, l.Close()
				p.setRoutes(i, address)
			}
		}
		if err != nil {
			return exit.Usagef("node %d cannot listen: %w; change --routes.listen", n.ID, err)
		}
	}
	return nil
}

// keepRoutes gives the nodes the ports that they have in a running cluster.
func (p *plan) keepRoutes(running supervisor.Plan) {
	for i, n := range running.Nodes[:min(len(running.Nodes), len(p.Nodes))] {
		if n.Routes != "" {
			p.setRoutes(i, n.Routes)
		}
	}
}

// setRoutes overrides any earlier --routes.listen of a node.
func (p *plan) setRoutes(i int, address string) {
	n := &p.Nodes[i]
	n.Routes, n.Args = address, append(n.Args, "--routes.listen="+address)
}

func portOf(address string) int {
	_, location := core.Addr(address).Split()
	_, text, _ := net.SplitHostPort(string(location))
	port, _ := strconv.Atoi(text)
	return port
}

// routesLine returns the line that names the ports for routes, if there are any.
func routesLine(p supervisor.Plan) string {
	var list []string
	for _, n := range p.Nodes {
		if n.Routes != "" {
			list = append(list, n.Routes)
		}
	}
	if list == nil {
		return ""
	}
	return fmt.Sprintf("routes: %s\n", strings.Join(list, " "))
}
