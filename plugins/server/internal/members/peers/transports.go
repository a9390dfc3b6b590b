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
	"math/rand/v2"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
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
	Spares     []string         // the other transports, by which they dial the peers that run those
	Env        plugins.Env      // for all transports; Open sets the fields that only they have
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
	show := trace.Log(c.Env.Log)
	if c.TraceRPC {
		inbox = trace.Inbox(inbox, show)
	}
	c.Env.Incarnation, c.Env.Spares = rand.Uint64(), c.openSpares(inbox)
	var parts []multi.Part
	for i, t := range c.Transports {
		env := c.Env
		env.Listen = t.Listen
		if len(c.Transports) > 1 {
			env.Log = env.Log.With("transport", t.Name)
			if env.Verifier != nil {
				env.Verifier = partVerifier{env.Verifier, t.Name, i == 0}
			}
		}
		parts = append(parts, multi.Part{
			Name: t.Name, Spares: c.Spares, Open: func(inbox core.Inbox) (core.Transport, error) {
				env.Inbox = inbox
				opened, err := plugins.OpenTransport(t.Name, env, t.Options)
				if err == nil {
					listening(t.port(opened))
				}
				return opened, err
			},
		})
	}
	opened, err := multi.Open(parts, inbox, c.Env.Log)
	if err != nil {
		return nil, errors.Join(err, closeAll(c.Env.Spares))
	}
	if c.TraceRPC {
		return trace.Transport(withSpares{opened, c.Env.Spares}, show), nil
	}
	return withSpares{opened, c.Env.Spares}, nil
}

// openSpares opens the Spares. They send nothing themselves, so they need no options.
func (c Config) openSpares(inbox core.Inbox) map[string]core.Transport {
	env, spares := c.Env, map[string]core.Transport{}
	env.Inbox, env.DialOnly = inbox, true
	env.Listen = "127.0.0.1:0" // a plugin may listen before link.Open closes that listener
	for _, name := range c.Spares {
		if spare, err := plugins.OpenTransport(name, env, nil); err != nil {
			env.Log.Warn("the node cannot dial peers that run a transport", "transport", name, "error", err)
		} else {
			spares[name] = spare
		}
	}
	return spares
}

// withSpares is a transport that also closes its spares.
type withSpares struct {
	*multi.Transport
	spares map[string]core.Transport
}

// Close implements core.Transport.
func (t withSpares) Close() error {
	err := t.Transport.Close()
	if errors.Is(err, core.ErrClosed) {
		return err
	}
	return errors.Join(err, closeAll(t.spares))
}

func closeAll(spares map[string]core.Transport) (err error) {
	for _, spare := range spares {
		err = errors.Join(err, spare.Close())
	}
	return err
}

// errOfOther is the result of a probe that is left out.
var errOfOther = errors.New("peers: the address belongs to another transport")

// partVerifier is the verifier of one of several transports. It probes only the addresses of that
// transport. The port of another may leave the handshake unanswered, and the peer would wait for
// longer than an election timeout.
type partVerifier struct {
	core.PeerVerifier
	name    string
	isFirst bool
}

// VerifyPeer implements core.PeerVerifier.
func (v partVerifier) VerifyPeer(peer core.NodeID, is core.PeerIdentity, ask askFunc) error {
	if ask == nil {
		return v.PeerVerifier.VerifyPeer(peer, is, nil)
	}
	return v.PeerVerifier.VerifyPeer(peer, is, func(at core.Addr) (core.PeerIdentity, error) {
		if name, _ := at.Split(); name == v.name || name == "" && v.isFirst {
			return ask(at)
		}
		return core.PeerIdentity{}, errOfOther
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
