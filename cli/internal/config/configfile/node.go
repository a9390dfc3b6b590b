package configfile

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Node is a line of the section [nodes].
type Node struct {
	ID   core.NodeID
	Addr core.Addr // the peer address: host or host:port, optionally with a transport
	Line int
}

// AddrWithPort returns Addr with a port: if it has none, base plus the id.
func (n Node) AddrWithPort(base int) core.Addr {
	transport, address := n.Addr.Split()
	if !isHost(string(address)) {
		return n.Addr
	}
	host := strings.Trim(string(address), "[]")
	address = core.Addr(net.JoinHostPort(host, strconv.Itoa(base+int(n.ID))))
	if transport != "" {
		address = core.Addr(transport) + "://" + address
	}
	return address
}

// check returns an error if the address is neither a host nor host:port.
func (n Node) check() error {
	_, address := n.Addr.Split()
	host, port, err := net.SplitHostPort(string(address))
	if number, portErr := strconv.ParseUint(port, 10, 16); isHost(string(address)) ||
		err == nil && portErr == nil && host != "" && number > 0 {
		return nil
	}
	return fmt.Errorf("node %d: %q is neither host:port nor a host", n.ID, n.Addr)
}

// isHost reports whether a text is a name or an IP address without a port.
func isHost(text string) bool {
	return text != "" && !strings.ContainsAny(text, ":/, ") ||
		net.ParseIP(strings.Trim(text, "[]")) != nil
}
