package change

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// start returns the command line that starts the added node.
func start(step core.ChangeStep, all []core.MemberStatus, as *core.NodeStatus) string {
	command := fmt.Sprintf("tidelock node --id %d", step.Node)
	if name := as.ClusterName; name != "" && name != defaults.Cluster {
		command += " --cluster " + quote.Shell(name)
	}
	if name := as.Transport; name != "" && name != defaults.Transport {
		command += " --transport " + quote.Shell(name)
	}
	_, hostPort := step.Addr.Split()
	host, port, err := net.SplitHostPort(string(hostPort))
	if err == nil && host != defaults.Bind {
		command += " --bind " + quote.Shell(host)
	}
	if others := besides(step.Addr, as.Transport); len(others) > 0 ||
		port != fmt.Sprint(defaults.BasePort+uint64(step.Node)) {
		listen := string(step.Addr)
		for _, other := range others {
			listen += "," + other + "://HOST:PORT"
		}
		command += " --listen " + quote.Shell(listen)
	}
	var others []string
	for _, m := range all {
		if m.ID != step.Node {
			others = append(others, fmt.Sprintf("%d=%s", m.ID, m.Addr))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(as.Flags)) {
		if name != "cluster" && name != "transport" {
			value := own(name, as.Flags[name], as.Node, step.Node)
			command += " " + quote.Shell("--"+name) + " " + quote.Shell(value)
		}
	}
	if as.Insecure {
		command += " --insecure"
	}
	for _, b := range blanks(as) {
		command += " " + b.flag
	}
	return command + " --join " + quote.Shell(strings.Join(others, ","))
}

// blank is a flag of the added node whose value only the operator knows. The node refuses to start
// with the placeholder.
type blank struct{ flag, note string }

// blanks returns the flags for the settings of a member that are not in its Flags.
func blanks(as *core.NodeStatus) (list []blank) {
	var sections []string
	for _, i := range as.Issuers {
		sections = append(sections, "[issuer."+i.Name+"]")
	}
	for _, s := range as.Services {
		if s.IsConfigured || s.Machines != "" {
			sections = append(sections, "[service."+s.Name+"]")
		}
	}
	for _, w := range as.Webhooks {
		sections = append(sections, "[webhook."+w.Name+"]")
	}
	if sections != nil {
		list = append(list, blank{"--config '<file>'",
			fmt.Sprintf("<file> needs %s as on node %d", strings.Join(sections, ", "), as.Node)})
	}
	if as.Zone != "" {
		list = append(list, blank{"--zone '<zone>'",
			fmt.Sprintf("<zone> is the zone of its host; node %d is in zone %s", as.Node, as.Zone)})
	}
	return list
}

// Suffixes of the flags whose files differ from node to node.
const (
	tlsCert = ".tls.cert"
	tlsKey  = ".tls.key"
)

// own converts the value of a flag of another node to that for the added node. In the names of
// certificates and keys, it replaces the name of the node.
func own(flag, value string, theirs, its core.NodeID) string {
	if !strings.HasSuffix(flag, tlsCert) && !strings.HasSuffix(flag, tlsKey) {
		return value
	}
	dir, file := filepath.Split(value)
	return dir + strings.Replace(file, secure.Name(theirs), secure.Name(its), 1)
}

// certName says which name the certificate of the added node needs; empty: it needs none.
func certName(added core.NodeID, as *core.NodeStatus) (text string) {
	for flag, path := range as.Flags {
		switch name := secure.Name(added); {
		case !strings.HasSuffix(flag, tlsCert):
		case own(flag, path, as.Node, added) != path:
			return name
		default: // the nodes may share the file
			text = name + ", unless it is the shared one,"
		}
	}
	return text
}

// besides returns the running transports without that of the address.
func besides(addr core.Addr, running string) []string {
	names := strings.Split(running, ",")
	by, _ := addr.Split()
	by = cmp.Or(by, names[0])
	return slices.DeleteFunc(names, func(name string) bool { return name == by })
}
