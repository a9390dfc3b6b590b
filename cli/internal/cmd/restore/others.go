package restore

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// defaultNodes is the number of nodes on this host that a client asks without --endpoints.
const defaultNodes = 3

// others are the machines that belong to a backup of the default machine, and where they are.
type others struct {
	source string // the arguments of machine restore --all, quoted; empty: their place is unknown
	names  []string
	lacks  []string           // those that were not saved
	groups []*directory.Group // those that the source describes
	at     time.Time          // the time that the user has asked for, if any

	replicas int // the most that one of names had
}

// othersOf returns the named machines of a source.
func othersOf(c *resolve.Cluster) others {
	if c.Words == "" {
		return others{}
	}
	rest := others{source: c.Words, lacks: c.Lacks()}
	for _, m := range c.Machines {
		if m.Lack == nil {
			rest.names, rest.replicas = append(rest.names, m.Name), max(rest.replicas, m.Replicas)
		}
		if m.Group != nil {
			rest.groups = append(rest.groups, m.Group)
		}
	}
	return rest
}

// all returns the names of the machines, or nil if only the backup lists them.
func (rest others) all() []string {
	if rest.source == "" {
		return nil
	}
	return append(append([]string{}, rest.names...), rest.lacks...)
}

// print says how to restore the machines. listed are those that the restored backup lists.
func (rest others) print(w io.Writer, c server.Config, listed []string, resetsTime bool) {
	if rest.source == "" && len(listed) > 0 {
		quote.Fprintf(w, "the backup does not have the other machines (%s); when all nodes run, "+
			"for each: tidelock machine restore NAME FILE\n", datadir.Some(listed))
	}
	if len(rest.lacks) > 0 {
		quote.Fprintf(w, "warning: the backup is partial, and lacks %s\n", datadir.Some(rest.lacks))
	}
	if len(rest.names) == 0 {
		return
	}
	input := ""
	if rest.source == quote.Shell("-") {
		input = ", with the same input"
	}
	quote.Fprintf(w, "the other machines (%s) are not restored yet; when all nodes run, once%s:\n",
		datadir.Some(rest.names), input)
	flags := endpointFlag(c)
	if nodes := len(c.Members().Members); nodes < rest.replicas && len(c.Discovery.Names) == 0 {
		flags += fmt.Sprint(" --replicas ", (nodes-1)|1)
	}
	if resetsTime {
		flags += " --reset-time"
	}
	fmt.Fprintf(w, "  tidelock machine restore --all %s --cluster %s%s\n", rest.source,
		quote.Shell(c.Cluster), flags)
}

// endpointFlag returns the flag that leads a client to the node, or nothing if its defaults do.
// With TLS it needs a context or a configuration file anyway, which the flag would disable.
func endpointFlag(c server.Config) string {
	host, port, err := net.SplitHostPort(c.APIListen)
	if err != nil || c.APITLS.Cert != "" {
		return ""
	}
	const local = "127.0.0.1"
	if ip := net.ParseIP(host); host == "" || host == "localhost" || ip.IsUnspecified() {
		host = local
	}
	if n, _ := strconv.Atoi(port); host == local && n > defaults.APIPort &&
		n <= defaults.APIPort+defaultNodes {
		return ""
	}
	return " --endpoints " + quote.Shell(net.JoinHostPort(host, port))
}
