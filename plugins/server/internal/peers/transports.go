// Package peers opens the transports of a node, and decides which peers may connect.
//
// A peer whose directory is an older copy is refused only if a running node remembers what the copy
// lacks. So a copy is not detected if:
//
//   - it lacks only the last two seconds of writes, and their leader was the node itself or no
//     longer leads;
//   - it was started more than 15 times, or by a release up to 0.4, before it reached a peer;
//   - it is that of the only node of a cluster;
//   - its own disk was full while it took the writes that it lacks;
//   - the disks of its peers were full then, on a file system that copies on write, and the peers
//     have restarted since.
//
// Read next: Open, NewVerifier, then Witness.
package peers

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/records"
	"github.com/tidelock-raft/tidelock/transport/multi"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/trace"
)

// Transport is a transport plugin and its settings.
type Transport struct {
	Name    string
	Options map[string]string
	Listen  core.Addr
	TLS     secure.Mode // the one in force
}

// Config describes the connections of a node to its peers.
type Config struct {
	Transports []Transport
	Env        plugins.Env      // for all transports; Open sets Listen and Inbox
	Coverage   nodedir.Coverage // how many of the transports have TLS
	Records    *records.Records

	TraceRPC bool                   // log every message
	IsCutOff func(core.NodeID) bool // whether to drop the messages of a peer; nil: never
}

// Open opens all transports as one, and records whether they have TLS. It also returns their ports.
func Open(c Config, inbox core.Inbox) (core.Transport, []core.PeerPort, error) {
	var ports []core.PeerPort
	transport, err := c.open(inbox, func(port core.PeerPort) { ports = append(ports, port) })
	if err != nil {
		return nil, nil, err
	}
	if err := c.Records.RecordTLS(c.Coverage); err != nil {
		return nil, nil, errors.Join(err, transport.Close())
	}
	return transport, ports, nil
}

// open opens all transports, as one. It calls listening for each.
func (c Config) open(inbox core.Inbox, listening func(core.PeerPort)) (core.Transport, error) {
	if c.IsCutOff != nil {
		inbox = cutInbox{inbox, c.IsCutOff}
	}
	var parts []multi.Part
	for i, t := range c.Transports {
		env := c.Env
		env.Listen = t.Listen
		if i > 0 && env.Verifier != nil {
			env.Verifier = laterVerifier{env.Verifier}
		}
		if len(c.Transports) > 1 {
			env.Log = env.Log.With("transport", t.Name)
		}
		parts = append(parts, multi.Part{
			Name: t.Name, Open: func(inbox core.Inbox) (core.Transport, error) {
				env.Inbox = inbox
				opened, err := plugins.OpenTransport(t.Name, env, t.Options)
				if err == nil {
					listening(t.port(opened))
				}
				return opened, err
			},
		})
	}
	if !c.TraceRPC {
		return multi.Open(parts, inbox, c.Env.Log)
	}
	show := trace.Log(c.Env.Log)
	transport, err := multi.Open(parts, trace.Inbox(inbox, show), c.Env.Log)
	if err != nil {
		return nil, err
	}
	return trace.Transport(transport, show), nil
}

// errOfFirst is the result of a probe that is left out.
var errOfFirst = errors.New("peers: the address belongs to the first transport")

// laterVerifier is the verifier of a transport other than the first. It does not probe an address
// without the name of a transport, which belongs to the first. That port may leave the handshake of
// another protocol unanswered, and the peer would wait for longer than an election timeout.
type laterVerifier struct{ core.PeerVerifier }

// VerifyPeer implements core.PeerVerifier.
func (v laterVerifier) VerifyPeer(peer core.NodeID, is core.PeerIdentity, ask askFunc) error {
	if ask == nil {
		return v.PeerVerifier.VerifyPeer(peer, is, nil)
	}
	return v.PeerVerifier.VerifyPeer(peer, is, func(at core.Addr) (core.PeerIdentity, error) {
		if name, _ := at.Split(); name == "" {
			return core.PeerIdentity{}, errOfFirst
		}
		return ask(at)
	})
}

// cutInbox drops the messages of some peers.
type cutInbox struct {
	core.Inbox
	isCutOff func(core.NodeID) bool
}

// Deliver implements core.Inbox.
func (in cutInbox) Deliver(msgs []core.Message) (taken int) {
	for taken < len(msgs) {
		from, n := msgs[taken].From, 1
		for taken+n < len(msgs) && msgs[taken+n].From == from {
			n++
		}
		if !in.isCutOff(from) {
			if room := in.Inbox.Deliver(msgs[taken : taken+n]); room < n {
				return taken + room
			}
		}
		taken += n
	}
	return taken
}
