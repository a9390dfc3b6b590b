package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// askTime bounds the wait for the other members before access control is turned off.
const askTime = time.Second

// checkExposure applies clients.Exposure to the ports for peers, discovery and clients, and reports
// whether the clients need a login. The port for routes needs nothing.
func (c Config) checkExposure() (needsLogin bool, _ error) {
	rule := c.exposure()
	var ofPeers error
	for i, t := range c.Transports {
		if t.Name == peers.InProcess || ofPeers != nil {
			continue
		}
		_, ofPeers = rule.NeedsLogin(string(c.listen[i]), betweenNodes(c.tlsOf(t).InForce()))
		if ofPeers != nil && lackedOption(t.Name, map[string]string{optionCert: ""}) != "" {
			return false, mismatch("Transports", "transport %s has no TLS, and %s is not on loopback; "+
				"let any host read and change all data with %s", t.Name, c.listen[i], Field("Insecure"))
		}
	}
	if c.discovers() && ofPeers == nil && len(c.plainTransports()) == len(c.Transports) {
		_, ofPeers = rule.NeedsLogin(c.Discovery.Listen, secure.Off) // else see discoveryNetwork
	}
	needsLogin, ofClients := rule.ClientsNeedLogin(c.apis(new(plugins.Clients)), c.APITLS)
	return needsLogin, cmp.Or(exposed(ofPeers, ofClients), ofPeers, ofClients)
}

func (c Config) exposure() clients.Exposure {
	return clients.Exposure{Insecure: c.Insecure, Resolve: c.Discovery.Resolve, Timeout: c.peerWait()}
}

// betweenNodes returns the mode of a port for clients that equals one of a port for peers.
func betweenNodes(mode secure.Mode) secure.Mode {
	if mode == secure.Required {
		return secure.Mutual
	}
	return mode
}

// exposed returns one *ConfigError for the ports that lack TLS, or nil if there are none.
func exposed(ofPeers, ofClients error) error {
	var addresses []string
	var fields []any
	if e, ok := errors.AsType[*clients.ExposedError](ofPeers); ok {
		addresses = append(addresses, e.Address)
		fields = append(fields, Field("PeerTLS.Cert"), Field("PeerTLS.Key"), Field("PeerTLS.CA"))
	}
	if e, ok := errors.AsType[*clients.ExposedError](ofClients); ok {
		addresses = append(addresses, e.Address)
		fields = append(fields, Field("APITLS.Cert"), Field("APITLS.Key"))
	}
	if fields == nil {
		return nil
	}
	return mismatch(fields[0].(Field), "other hosts reach %s, so TLS must be required there. Run "+
		"tidelock certs init and tidelock certs node --shared --hosts NAMES, and set %s"+
		strings.Repeat(", %s", len(fields)-2)+" and %s, without the mode optional; or let any host "+
		"read and change all data with %s",
		slices.Concat([]any{strings.Join(addresses, " and ")}, fields, []any{Field("Insecure")})...)
}

// isClosed reports whether the node refuses its clients because access control is off. It does not
// block.
func (p *parts) isClosed() bool { return p.guard != nil && p.guard.IsClosed() }

// whoNeedsLogin implements guard.Config.WhoNeedsLogin. A member that does not answer is closed when
// it returns, so it opens nothing.
func (p *parts) whoNeedsLogin(ctx context.Context) core.NodeID {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	members := p.cluster.Group(core.DefaultGroup).Members
	answers := make([]core.NodeStatus, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { answers[i], _ = p.relay.StatusOfNode(ctx, m.ID) }) // ends with ctx
	}
	asking.Wait()
	for _, s := range answers {
		if s.NeedsLogin {
			return s.Node
		}
	}
	return 0
}
