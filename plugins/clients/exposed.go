package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// lookupTime is the default of Exposure.Timeout.
const lookupTime = 15 * time.Second

// ExposedError is returned for an address that other hosts reach without TLS.
type ExposedError struct{ Address string }

// Error implements error.
func (e *ExposedError) Error() string { return "other hosts reach " + e.Address + " without TLS" }

// Exposure decides what a port needs: those for discovery, peers and clients, and that of a
// gateway. The zero value is the default.
type Exposure struct {
	Insecure bool // no port needs anything
	// Resolve returns the addresses of a name; default net.Resolver.LookupHost.
	Resolve func(ctx context.Context, host string) ([]string, error)
	Timeout time.Duration // of a lookup; default 15 s
}

// NeedsLogin is the rule for all ports: one that other hosts reach needs TLS and a login. A
// required certificate is a login, so a port between nodes that requires TLS has the mode
// secure.Mutual. NeedsLogin reports whether access control has to supply the login. Errors:
// *ExposedError, and that of a lookup, which may pass.
func (e Exposure) NeedsLogin(address string, mode secure.Mode) (bool, error) {
	if e.Insecure || mode == secure.Mutual {
		return false, nil
	}
	switch isLocal, err := e.IsLocal(address); {
	case isLocal:
		return false, nil
	case mode == secure.Required:
		return true, nil
	case err != nil:
		return false, fmt.Errorf("listen on %s: %w", address, err)
	}
	return false, &ExposedError{address}
}

// IsLocal reports whether only this host reaches an address: it is on loopback, or is a path. The
// error says that its name does not resolve.
func (e Exposure) IsLocal(address string) (bool, error) {
	host, _, _ := net.SplitHostPort(address)
	if ip := net.ParseIP(host); ip != nil || host == "" || strings.HasPrefix(host, "/") {
		return ip.IsLoopback() || strings.HasPrefix(host, "/") || strings.HasPrefix(address, "/"), nil
	}
	resolve := e.Resolve
	if resolve == nil {
		resolve = net.DefaultResolver.LookupHost
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(e.Timeout, lookupTime))
	defer cancel()
	ips, err := resolve(ctx, host)
	if err != nil || len(ips) == 0 {
		return false, errors.New("the name does not resolve")
	}
	isRemote := func(ip string) bool { return !net.ParseIP(ip).IsLoopback() }
	return !slices.ContainsFunc(ips, isRemote), nil
}

// ClientsNeedLogin is NeedsLogin for all ports that Serve would open with this TLS. Errors: also
// those of the plugins.
func (e Exposure) ClientsNeedLogin(c Config, tls secure.API) (needsLogin bool, _ error) {
	mode := secure.Off
	if tls.Enabled() {
		mode = cmp.Or(tls.Mode, secure.Required)
	}
	if e.Insecure {
		return false, nil
	}
	addresses, err := c.addresses()
	for i := 0; err == nil && i < len(addresses); i++ {
		var needs bool
		needs, err = e.NeedsLogin(addresses[i], mode)
		needsLogin = needsLogin || needs
	}
	return needsLogin, err
}

// addresses returns what Serve would listen on. Only an open API tells its own address.
func (c Config) addresses() ([]string, error) {
	c.Env.Log = nil
	c = c.withDefaults()
	addresses := []string{c.Listen}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, a := range c.APIs {
		server, err := plugins.OpenAPI(a.Name, c.Env, a.Options)
		if err != nil {
			return nil, err
		}
		if own := server.Protocol().Address; own != "" {
			addresses = append(addresses, own)
		}
		_ = server.Drain(ended) // it has served nobody
	}
	return addresses, nil
}
