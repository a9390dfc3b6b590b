package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/peers"
)

// openTransport opens the transports, as one.
func (p *parts) openTransport(inbox core.Inbox) (core.Transport, error) {
	c := peers.Config{
		Env: p.env(), Coverage: p.tlsCoverage(), Records: p.records,
		Insecure: p.Insecure, TraceRPC: p.TraceRPC, IsCutOff: p.IsCutOff,
	}
	c.Env.Verifier = p.verifier()
	c.Env.Clients = &plugins.Clients{APIAddr: p.cluster.APIAddr, ServeHTTP: p.serveHTTP}
	for i, t := range p.Transports {
		c.Transports = append(c.Transports, peers.Transport{
			Name: t.Name, Options: p.optionsOf(t), Listen: p.listen[i], TLS: p.tlsOf(t).InForce(),
		})
	}
	transport, ports, err := peers.Open(c, inbox)
	if err == nil {
		p.ports.Store(&ports)
	}
	return transport, err
}

func (p *parts) verifier() core.PeerVerifier {
	c := peers.VerifierConfig{
		Records: p.records, Dir: p.Dir, Machine: p.Machine.Name, Addr: p.cluster.Addr,
		End: func(reason error) { p.end(asConfigError(reason)) },
	}
	if p.Join {
		for _, peer := range p.Peers {
			c.Join = append(c.Join, peer.ID)
		}
	}
	return peers.NewVerifier(c)
}
