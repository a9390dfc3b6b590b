package transporttest

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Plugin returns the suite that "tidelock plugins verify" runs on the transport that is registered
// under a name. The options, which may be nil, are those of its flag --option.
//
// Each node gets a free address of 127.0.0.1 as Env.Listen. The checks of TLS and timeouts set the
// options that link.Options has for them, if the transport has options of these names. If it
// listens on no port, the checks of silent networks put a relay in front of the HOST:PORT or URL in
// its option "broker".
func Plugin(name string, options map[string]string) Suite {
	p := &plugin{name: name, options: map[string]string{}, given: map[core.Addr]bool{}}
	maps.Copy(p.options, options)
	for _, registered := range plugins.List(plugins.Transport) {
		if registered.Name == name {
			p.known = registered.Options
		}
	}
	return Suite{Open: p.open, appliesOptions: true, broker: brokerIn(p.value(brokerOption))}
}

// plugin opens the nodes of a registered transport.
type plugin struct {
	name    string
	options map[string]string // of the user
	known   []plugins.Option

	mu    sync.Mutex
	given map[core.Addr]bool // the results of freeAddr
}

// errNoTLS is returned for a node with TLS of a transport without the options for it.
const errNoTLS unchecked = "the transport has no options tls.cert, tls.key and tls.ca"

// attempts is the number of ports to try, because other programs may take a free port meanwhile.
const attempts = 50

// open is an Open.
func (p *plugin) open(n Node, inbox core.Inbox) (t core.Transport, addr core.Addr, err error) {
	options, err := p.optionsFor(n)
	if err != nil {
		return nil, "", err
	}
	for range attempts {
		if addr = n.Addr; addr == "" {
			if addr, err = p.freeAddr(); err != nil {
				return nil, "", err
			}
		}
		t, err = plugins.OpenTransport(p.name, plugins.Env{
			Node: n.ID, Cluster: n.Cluster, Inbox: inbox, Listen: addr, Seed: uint64(n.ID),
			Verifier: n.Verifier,
		}, options)
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	return t, addr, err
}

// optionsFor returns the options for a node: those of the user, and what the check asks for.
func (p *plugin) optionsFor(n Node) (map[string]string, error) {
	options := maps.Clone(p.options)
	if n.TLS.Enabled() {
		if !p.has("tls.cert") || !p.has("tls.key") || !p.has("tls.ca") {
			return nil, errNoTLS
		}
		options["tls.cert"], options["tls.key"], options["tls.ca"] = n.TLS.Cert, n.TLS.Key, n.TLS.CA
	}
	if n.broker != "" {
		value := p.value(brokerOption)
		options[brokerOption] = strings.Replace(value, string(brokerIn(value)), string(n.broker), 1)
	}
	// All three or none, because otherwise one may do the work of another.
	if p.has("handshake-timeout") && p.has("write-timeout") && p.has("idle-timeout") {
		for name, d := range map[string]time.Duration{
			"handshake-timeout": n.Timeouts.Handshake, "write-timeout": n.Timeouts.Write,
			"idle-timeout": n.Timeouts.Idle,
		} {
			if d != 0 {
				options[name] = d.String()
			}
		}
	}
	return options, nil
}

// has reports whether the transport has an option.
func (p *plugin) has(name string) bool {
	return slices.ContainsFunc(p.known, func(o plugins.Option) bool { return o.Name == name })
}

// value returns what the user has given for an option, or else its default.
func (p *plugin) value(name string) string {
	value, isGiven := p.options[name]
	for _, o := range p.known {
		if o.Name == name && !isGiven {
			return o.Default
		}
	}
	return value
}

// freeAddr returns a local address that is free for both TCP and UDP. It prefers one that it has
// not returned before: a transport that takes the address for a name leaves the port free.
func (p *plugin) freeAddr() (core.Addr, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for try := 1; ; try++ {
		stream, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return "", fmt.Errorf("find a free port: %w", err)
		}
		addr := core.Addr(stream.Addr().String())
		datagrams, err := net.ListenPacket("udp", string(addr))
		if err == nil {
			err = datagrams.Close()
		}
		err = errors.Join(err, stream.Close())
		if err == nil && !p.given[addr] || try == attempts {
			p.given[addr] = true
			return addr, err
		}
	}
}
