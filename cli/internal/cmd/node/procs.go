package node

import (
	"cmp"
	"net"
	"os"
	"runtime"
	"strings"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

// setProcs sets the number of threads that run Go code: to flag, unless that is zero. The default
// is 1 if this host runs more nodes than it has processors. Further threads would then find no free
// processor, and waking them would take time from the other nodes.
func setProcs(flag int, c server.Config) {
	switch {
	case flag > 0:
		runtime.GOMAXPROCS(flag)
	case os.Getenv("GOMAXPROCS") == "" && localNodes(c) > runtime.NumCPU():
		runtime.GOMAXPROCS(1)
	}
}

// localNodes counts the nodes with a loopback address: this node and its peers, or the names of
// discovery, which include this node.
func localNodes(c server.Config) int {
	peers, names := 0, 0
	for _, p := range c.Peers {
		if isLoopback(cmp.Or(p.Addr, c.Advertise, c.Listen, c.Bind, "localhost")) {
			peers++
		}
	}
	for _, name := range c.Discovery.Names {
		if isLoopback(name) {
			names++
		}
	}
	return max(1+peers, names)
}

// isLoopback reports whether an address is of this host. The transport and the port are optional.
func isLoopback(address string) bool {
	host := address[strings.LastIndex(address, "/")+1:]
	if alone, _, err := net.SplitHostPort(host); err == nil {
		host = alone
	}
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
