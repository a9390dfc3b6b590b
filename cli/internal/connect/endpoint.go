package connect

import (
	"net"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// apiPort plus the id of a node is the default port of its API.
const apiPort = 8100

// Endpoint is a way into a cluster: the API address of a node or gateway, or a name for several.
type Endpoint struct {
	ID      core.NodeID // the node that is expected there, until one answers; zero: unknown
	Address string
}

// ParseEndpoints parses a list of host:port or id=host:port, separated as in args.List.
func ParseEndpoints(list string) ([]Endpoint, error) {
	var endpoints []Endpoint
	for part := range strings.SplitSeq(args.List(list), ",") {
		id, address, found := strings.Cut(part, "=")
		if !found {
			id, address = "", part
		}
		address = args.Address(address)
		if strings.HasPrefix(strings.ToLower(address), "https://") {
			return nil, exit.Usagef("--endpoints: %q is not host:port or id=host:port; for TLS, omit "+
				"https:// and use --tls or --tls.ca", part)
		}
		if !IsAddress(address) {
			return nil, exit.Usagef("--endpoints: %q is not host:port or id=host:port", part)
		}
		e := Endpoint{Address: address}
		if found {
			number, err := args.Node(id)
			if err != nil {
				return nil, exit.Usagef("--endpoints: %w; write HOST:PORT, or ID=HOST:PORT", err)
			}
			e.ID = number
		}
		endpoints = append(endpoints, e)
	}
	if len(endpoints) > client.MaxEndpoints {
		return nil, exit.Usagef("--endpoints has %d addresses, the limit is %d", len(endpoints),
			client.MaxEndpoints)
	}
	expectByPorts(endpoints)
	return endpoints, nil
}

// expectByPorts gives the endpoints without an id that of their default port, if the list is like
// that of nodes with fixed ids: no port occurs twice, and a single endpoint is on this host. With
// discovery, all nodes have the port of node 1.
func expectByPorts(endpoints []Endpoint) {
	ports := map[string]int{}
	for _, e := range endpoints {
		_, port, _ := net.SplitHostPort(e.Address)
		ports[port]++
	}
	for i, e := range endpoints {
		host, port, _ := net.SplitHostPort(e.Address)
		n, _ := strconv.Atoi(port) // IsAddress has checked it
		isLocal := host == "localhost" || host == "127.0.0.1" || host == "::1"
		isDefault := n > apiPort && n <= apiPort+99
		if e.ID == 0 && isDefault && ports[port] == 1 && (len(endpoints) > 1 || isLocal) {
			endpoints[i].ID = core.NodeID(n - apiPort)
		}
	}
}

// ParseNode parses the id of a node, an argument of a command.
func ParseNode(command, word string) (core.NodeID, error) {
	id, err := args.Node(word)
	if err != nil {
		return 0, exit.Usagef("%s: %w", command, err)
	}
	return id, nil
}

// IsAddress reports whether a word is host:port.
func IsAddress(word string) bool {
	host, port, err := net.SplitHostPort(word)
	n, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && n > 0 && host != ""
}
