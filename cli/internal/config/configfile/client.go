package configfile

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Client is what a file says about the way of clients to its nodes.
type Client struct {
	Endpoints []string // id=host:port or host:port, the local node first; empty: not set
	TLS       bool
	CA        string // file; empty: the authorities of the system

	// Cert and Key are the files of the node, if it requires a certificate of its clients, and this
	// process can present that one.
	Cert, Key string
	Server    *x509.Certificate // that the node presents; nil: unknown
}

// TokenPath returns where init saves the admin's token for the cluster of a configuration file, and
// where clients that use that file look for it.
func TokenPath(path string) string { return path + ".admin-token" }

// ReadClient reads a file for a client, which does not know the flags of nodes: it ignores all keys
// but those that it needs. The error is exit.ErrUsage.
func ReadClient(path string) (Client, error) {
	p := newParser(path, Keys("",
		Text("id"), Text("bind"), Text("api-listen"), Text("peers"), Text("join"), Text("peer-apis"),
		Text("discover"), Text("api.tls.mode"), args.Input(Text("transport.tls.ca")),
		args.Input(Text("api.tls.cert")), args.Input(Text("api.tls.key")), args.Input(Text("api.tls.ca")),
	))
	p.isLenient = true
	file, err := p.read()
	if err != nil {
		return Client{}, err
	}
	return file.Client(), nil
}

// Client returns the way of clients to the nodes of the file.
func (f *File) Client() Client {
	flags := f.flags()
	c := Client{Endpoints: f.discovered()}
	if c.Endpoints == nil {
		c.Endpoints = endpoints(f.Nodes, flags)
	}
	c.useTLS(flags)
	return c
}

// endpoints returns the addresses for clients, as the nodes derive them from their flags.
func endpoints(nodes []Node, flags map[string]string) (list []string) {
	self, _ := args.Node(flags["id"]) // zero: the nodes have it as a flag
	local := reachable(flags["bind"], "127.0.0.1")
	hosts := map[core.NodeID]string{}
	for id, address := range members(flags["peers"] + "," + flags["join"]) {
		hosts[id] = cmp.Or(hostOf(core.Addr(address)), local)
	}
	for _, n := range nodes {
		hosts[n.ID] = hostOf(n.Addr)
	}
	if self != 0 {
		local = reachable(flags["bind"], cmp.Or(hosts[self], local))
		hosts[self] = local
	} else if len(hosts) == 0 && flags["bind"] != "" && flags["api-listen"] == "" {
		hosts = map[core.NodeID]string{1: local, 2: local, 3: local}
	}
	apis := members(flags["peer-apis"])
	for id, host := range hosts {
		apis[id] = cmp.Or(apis[id], net.JoinHostPort(host, strconv.Itoa(defaults.APIPort+int(id))))
	}
	if host, port, err := net.SplitHostPort(args.Address(flags["api-listen"])); err == nil {
		apis[self] = net.JoinHostPort(reachable(host, local), port)
	}
	for _, id := range slices.Sorted(maps.Keys(apis)) {
		switch endpoint := fmt.Sprintf("%d=%s", id, apis[id]); id {
		case 0:
			list = append(list, apis[id])
		case self:
			list = slices.Insert(list, 0, endpoint)
		default:
			list = append(list, endpoint)
		}
	}
	return list
}

// flags returns the values of the file by the names of their flags.
func (f *File) flags() map[string]string {
	flags := map[string]string{}
	for _, s := range f.Settings {
		name, value := s.Flag(0)
		flags[name] = value
	}
	return flags
}

// discovered returns the addresses for clients, if the nodes run with discovery and without ids.
func (f *File) discovered() (list []string) {
	flags := f.flags()
	if flags["discover"] == "" || flags["id"] != "" || len(f.Nodes) > 0 {
		return nil
	}
	port := strconv.Itoa(defaults.APIPort + 1)
	if _, own, err := net.SplitHostPort(args.Address(flags["api-listen"])); err == nil {
		port = own
	}
	for name := range strings.SplitSeq(args.List(flags["discover"]), ",") {
		endpoint := net.JoinHostPort(hostOf(core.Addr(name)), port)
		if !slices.Contains(list, endpoint) {
			list = append(list, endpoint)
		}
	}
	return list
}

// members parses a list of id or id=address. The node reports parts that are neither.
func members(list string) map[core.NodeID]string {
	all := map[core.NodeID]string{}
	for part := range strings.SplitSeq(args.List(list), ",") {
		word, address, _ := strings.Cut(part, "=")
		if id, err := args.Node(word); err == nil {
			all[id] = address
		}
	}
	return all
}

func hostOf(addr core.Addr) string {
	_, hostPort := addr.Split()
	if host, _, err := net.SplitHostPort(string(hostPort)); err == nil {
		return host
	}
	return strings.Trim(string(hostPort), "[]")
}

// reachable returns the host that a node listens on, or other if that is every address.
func reachable(host, other string) string {
	if host = strings.Trim(host, "[]"); host == "" || net.ParseIP(host).IsUnspecified() {
		return other
	}
	return host
}
