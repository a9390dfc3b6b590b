package server

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// openTransport opens the transports, as one.
func (p *parts) openTransport(inbox core.Inbox) (core.Transport, error) {
	c := &p.config
	open := peers.Config{
		Env: c.env(), Coverage: c.tlsCoverage(), Records: p.records,
		TraceRPC: c.TraceRPC, IsCutOff: c.IsCutOff, Spares: c.spareNames(),
	}
	open.Env.Verifier = p.verifier()
	open.Env.Clients = &plugins.Clients{APIAddr: p.cluster.APIAddr, ServeHTTP: p.serveHTTP}
	for i, t := range c.Transports {
		open.Transports = append(open.Transports, peers.Transport{
			Name: t.Name, Options: c.optionsOf(t), Listen: c.listen[i], TLS: c.tlsOf(t).InForce(),
		})
	}
	inbox = p.witness.Inbox(inbox)
	if c.agent != nil {
		inbox = c.agent.Inbox(inbox)
	}
	transport, ports, err := peers.Open(open, inbox)
	if err == nil {
		if c.agent != nil {
			transport = c.agent.Transport(transport)
		}
		p.ports.Store(&ports)
		p.witness.Connect(transport)
	}
	return transport, err
}

func (p *parts) verifier() core.PeerVerifier {
	c := peers.VerifierConfig{
		Records: p.records, Dir: p.config.Dir, Machine: p.config.Machine.Name, Addr: p.peerAddr,
		Group: func() core.GroupStatus { return p.cluster.Group(core.DefaultGroup) },
		Log:   p.config.Log, Standing: &p.standing,
		End: func(reason error) { p.end(asConfigError(reason)) },
		Claimed: func(by core.NodeID) {
			if len(p.cluster.Group(core.DefaultGroup).Members) == 1 {
				p.claims.Add(by, p.config.Log)
			}
		},
	}
	if p.config.Join && p.config.agent == nil { // discovery has compared history and machine
		for _, peer := range p.config.Peers {
			c.Join = append(c.Join, peer.ID)
		}
	}
	return peers.NewVerifier(c)
}

// peerAddr returns the address to which the messages for a node go; empty: unknown.
func (p *parts) peerAddr(id core.NodeID) core.Addr {
	if agent := p.config.agent; agent != nil {
		if addr, hasMoved := agent.Redirect(id); hasMoved {
			return addr
		}
	}
	return p.cluster.Addr(id)
}

func (p *parts) newWitness() *peers.Witness {
	return peers.NewWitness(peers.WitnessConfig{
		Records: p.records, Cluster: p.cluster, Dir: p.config.Dir, Log: p.config.Log, End: p.end,
		Standing: &p.standing,
	})
}

// minPeerWait is the least engine.Config.PeerWait.
const minPeerWait = 2 * time.Second

// peerWait returns engine.Config.PeerWait. A long election timeout indicates a slow network.
func (c Config) peerWait() time.Duration { return max(minPeerWait, 2*c.Election) }

// cutOffElections is the least number of election timeouts in Config.cutOffAfter.
const cutOffElections = 4

// cutOffAfter returns the time without a quorum after which clients no longer wait at the node.
func (c Config) cutOffAfter() time.Duration {
	return max(api.CutOffTime, cutOffElections*c.Election)
}

// promise returns how long the node refuses votes for the sake of a leader's lease.
func (c Config) promise() time.Duration {
	if c.ClockDrift == 0 {
		return 0
	}
	return c.Election
}
