package server

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// The options by which a transport takes Config.PeerTLS.
const (
	optionCert = "tls.cert"
	optionKey  = "tls.key"
	optionCA   = "tls.ca"
	optionMode = "tls.mode"
)

// sharedOptions returns PeerTLS as options of a transport. Only the mode secure.Optional needs an
// option: the others follow from the files.
func (c Config) sharedOptions() map[string]string {
	options := map[string]string{
		optionCert: c.PeerTLS.Cert, optionKey: c.PeerTLS.Key, optionCA: c.PeerTLS.CA,
	}
	if c.PeerTLS.Mode == secure.Optional {
		options[optionMode] = string(secure.Optional)
	}
	maps.DeleteFunc(options, func(_, value string) bool { return value == "" })
	return options
}

// optionsOf returns the options of a transport, with those of PeerTLS that it does not set.
func (c Config) optionsOf(transport Plugin) map[string]string {
	options := c.sharedOptions()
	for name, value := range transport.Options {
		options[name] = cmp.Or(value, options[name])
	}
	return options
}

// tlsOf returns the TLS of a transport.
func (c Config) tlsOf(transport Plugin) secure.Peers {
	options := c.optionsOf(transport)
	return secure.Peers{
		Files: secure.Files{Cert: options[optionCert], Key: options[optionKey], CA: options[optionCA]},
		Mode:  secure.Mode(options[optionMode]),
	}
}

// plainTransports returns the names of the transports without TLS.
func (c Config) plainTransports() (names []string) {
	for _, transport := range c.Transports {
		if !c.tlsOf(transport).Enabled() {
			names = append(names, transport.Name)
		}
	}
	return names
}

// checkPeerTLS checks that every transport can do what PeerTLS asks for.
func (c Config) checkPeerTLS() error {
	for _, transport := range c.Transports {
		if option := lackedOption(transport.Name, c.sharedOptions()); option != "" {
			return mismatch("PeerTLS", "TLS between nodes: transport %s cannot use it: it has no "+
				"option %s", transport.Name, option)
		}
		asked := secure.Peers{Files: c.tlsOf(transport).Files, Mode: c.PeerTLS.Mode}
		if asked.Mode == secure.Off && len(c.plainTransports()) > 0 {
			continue // for those; others may have their own files
		}
		err := asked.CheckMode()
		if err == nil && c.PeerTLS.Enabled() {
			err = asked.Validate()
		}
		if err != nil {
			return mismatch("PeerTLS", "TLS between nodes: %w", err)
		}
	}
	return nil
}

// lackedOption returns one of the options that a registered transport does not have, or "".
func lackedOption(transport string, options map[string]string) string {
	for _, p := range plugins.List(plugins.Transport) {
		for _, name := range slices.Sorted(maps.Keys(options)) {
			if p.Name == transport &&
				!slices.ContainsFunc(p.Options, func(o plugins.Option) bool { return o.Name == name }) {
				return name
			}
		}
	}
	return ""
}

// tlsCoverage returns how many of the transports have TLS.
func (c Config) tlsCoverage() nodedir.Coverage {
	switch len(c.plainTransports()) {
	case 0:
		return nodedir.AllTransports
	case len(c.Transports):
		return ""
	}
	return nodedir.SomeTransports
}

// checkTLSKept returns an error if the node has less TLS than at its last start, unless the
// configuration says so.
func (c Config) checkTLSKept(had nodedir.Coverage) error {
	has := c.tlsCoverage()
	if had == "" || has == had || has == nodedir.AllTransports || c.PeerTLS.Mode == secure.Off {
		return nil
	}
	var plain []string
	for _, transport := range c.Transports {
		if tls := c.tlsOf(transport); !tls.Enabled() && tls.Mode != secure.Off {
			plain = append(plain, transport.Name)
		}
	}
	if len(plain) == 0 {
		return nil
	}
	return mismatch("PeerTLS", "%s: this node used TLS with its peers, but transport %s would run "+
		"without it; set %s, %s and %s, or disable TLS by setting %s to off",
		filepath.Join(c.Dir, nodedir.IdentityName), strings.Join(plain, ","), Field("PeerTLS.Cert"),
		Field("PeerTLS.Key"), Field("PeerTLS.CA"), Field("PeerTLS.Mode"))
}
