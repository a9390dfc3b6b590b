package connect

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// GivenFlags returns the flags on the command line by which the cluster is reached. The commands
// that are advised need them too. None has a secret.
func GivenFlags(c *cli.Context) (flags []string) {
	for _, f := range Flags() {
		name := f.Names()[0]
		if program.Said(c, name) && name != "target" && name != "output" && name != "timeout" {
			flags = append(flags, fmt.Sprintf("--%s=%v", name, c.Value(name)))
		}
	}
	return flags
}

// HintSuffix returns what an advised command needs to reach the same machine, for a shell:
// MachineSuffix and GivenFlags.
func HintSuffix(c *cli.Context, o Options) string {
	suffix := MachineSuffix(o)
	for _, flag := range GivenFlags(c) {
		suffix += " " + quote.Shell(flag)
	}
	return suffix
}

// advice is what an advised command needs beyond GivenFlags.
type advice struct {
	defaults    []string           // stand in for the context or the file, which --endpoints turns off
	certificate *commonCertificate // nil: there is no TLS, or --tls.name is set
	hasMachine  bool               // a context or a variable names a machine
	files       secure.Files       // of TLS
	serverName  string             // --tls.name
}

// useDefaults records the context, or the configuration file if name is empty, that supplies the
// flags that are not given.
func (a *advice) useDefaults(c *cli.Context, name string, from Context) {
	a.hasMachine = a.hasMachine || isNamedMachine(from.Machine)
	switch {
	case name == "":
		way := configfile.Client{TLS: from.TLS, CA: from.CA, Cert: from.Cert, Key: from.Key}
		isOff := isGiven(c, "tls") && !c.Bool("tls")
		a.defaults = tlsWords(way.TLSFlags(func(flag string) bool {
			return isOff || flag != "tls" && isGiven(c, flag)
		}))
		if path := from.without(c).TokenFile; path != "" {
			a.defaults = append(a.defaults, "--token-file="+path)
		}
	case !isGiven(c, "context"):
		a.defaults = []string{"--context=" + name}
	}
}

func isNamedMachine(name string) bool { return name != "" && name != core.DefaultMachine }

// tlsWords formats the result of configfile.Client.TLSFlags. Its paths are absolute.
func tlsWords(flags map[string]string) (words []string) {
	for _, name := range []string{"tls.ca", "tls.cert", "tls.key"} {
		if path, err := filepath.Abs(flags[name]); err == nil && flags[name] != "" {
			words = append(words, "--"+name+"="+path)
		}
	}
	if words == nil && len(flags) > 0 {
		return []string{"--tls"}
	}
	return words
}

// flagsFor implements diagnose.Reader.Flags.
func (a advice) flagsFor(addresses []string) []string {
	if name := a.certificate.nameFor(addresses); name != "" {
		return append(slices.Clone(a.defaults), "--tls.name="+name)
	}
	return a.defaults
}

// curl implements diagnose.Reader.Curl. It shows no secret; curl asks for the password of a user.
func (o Options) curl(endpoint, path string) []string {
	command := []string{"curl"}
	add := func(flag, value string) {
		if value != "" {
			command = append(command, flag, value)
		}
	}
	name, address := client.SplitEndpoint(endpoint)
	scheme := ""
	if o.TLS != nil {
		scheme = "https://"
		add("--cacert", o.advice.files.CA)
		add("--cert", o.advice.files.Cert)
		add("--key", o.advice.files.Key)
	}
	if _, port, _ := net.SplitHostPort(name); o.advice.serverName != "" {
		name = net.JoinHostPort(o.advice.serverName, port)
	}
	if name != address {
		add("--connect-to", "::"+address)
	}
	if who := o.Credentials; who != nil && who.Token != "" {
		add("-H", "Authorization: Bearer TOKEN")
	} else if who != nil {
		add("--user", who.User)
	}
	return append(command, scheme+name+path)
}

// commonCertificate is a certificate that a node has presented for the name of an endpoint, though
// it may not have the node's own name. Its methods may be called from several goroutines.
type commonCertificate struct {
	mu   sync.Mutex
	leaf *x509.Certificate // nil: none was seen
	name string
}

// add looks at the certificate of a connection to an address. given are the endpoints of the user.
func (s *commonCertificate) add(conn net.Conn, address string, given []string) {
	secured, ok := conn.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return
	}
	leaf := secured.ConnectionState().PeerCertificates[0] // the handshake has verified it
	if !slices.Contains(leaf.DNSNames, secure.SharedName) && certifies(leaf, address) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if name := certifiedHost(leaf, given); name != "" {
		s.leaf, s.name = leaf, name
	}
}

// nameFor returns the value of --tls.name for addresses, or "" if they need none. s may be nil.
func (s *commonCertificate) nameFor(addresses []string) string {
	if s == nil {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	isForeign := func(address string) bool { return !certifies(s.leaf, address) }
	if s.leaf == nil || !slices.ContainsFunc(addresses, isForeign) {
		return ""
	}
	return s.name
}

// hostOf returns the host that a client verifies at an endpoint.
func hostOf(endpoint string) string {
	name, _ := client.SplitEndpoint(endpoint)
	host, _, _ := net.SplitHostPort(name)
	return host
}

func certifies(leaf *x509.Certificate, endpoint string) bool {
	return leaf.VerifyHostname(hostOf(endpoint)) == nil
}

// certifiedHost returns the host of the first endpoint for which a certificate is valid, or "".
func certifiedHost(leaf *x509.Certificate, endpoints []string) string {
	for _, endpoint := range endpoints {
		if certifies(leaf, endpoint) {
			return hostOf(endpoint)
		}
	}
	return ""
}

// LocalNodeFlags returns the flags, for a shell and each after a space, that a command needs beside
// --endpoints with an address of the node on this host. They stand in for the TLS of the
// configuration file, or else of the current context.
func LocalNodeFlags(files program.Files) (text string) {
	var words []string
	node, _ := configfile.ReadClient(files.Node) // the commands that use the files report errors
	all, _ := ReadContexts(files.Contexts)
	current := all.ByName[all.Current]
	if node.TLS {
		words = tlsWords(node.TLSFlags(func(string) bool { return false }))
		endpoints := Context{Endpoints: strings.Join(node.Endpoints, ",")}.addresses()
		if node.Server != nil && certifiedHost(node.Server, endpoints) != "" {
			words = append(words, "--tls.name="+certifiedHost(node.Server, endpoints))
		}
	} else if current.TLS || current.CA+current.Cert+current.ServerName != "" {
		words = []string{"--context=" + all.Current}
		if endpoints := current.addresses(); len(endpoints) == 1 && current.ServerName == "" {
			words = append(words, "--tls.name="+hostOf(endpoints[0]))
		}
	}
	for _, word := range words {
		text += " " + quote.Shell(word)
	}
	return text
}
