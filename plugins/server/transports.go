package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/multi"
	"github.com/tidelock-raft/tidelock/transport/trace"
)

// transportNames returns the names of the transports, in order.
func (c Config) transportNames() []string {
	var names []string
	for _, transport := range c.Transports {
		names = append(names, transport.Name)
	}
	return names
}

// peersAt returns the addresses on which the node listens for peers, in the format of Listen.
func (c Config) peersAt() string {
	text := string(c.listen[0])
	for i, hostPort := range c.listen[1:] {
		text += "," + c.Transports[i+1].Name + "://" + string(hostPort)
	}
	return text
}

// openPeerPorts opens the transports, records whether they have TLS, and warns if they do not.
func (p *parts) openPeerPorts(env plugins.Env, inbox core.Inbox) (core.Transport, error) {
	var ports []core.PeerPort
	transport, err := p.openTransport(env, inbox, func(port core.PeerPort) {
		ports = append(ports, port)
	})
	if err != nil {
		return nil, err
	}
	if err := p.records.RecordTLS(p.tlsCoverage()); err != nil {
		return nil, closeAll(err, transport)
	}
	p.ports.Store(&ports)
	p.warnOfOpenPorts(ports)
	return transport, nil
}

// openTransport opens all transports, as one. It calls listening for each.
func (c Config) openTransport(
	env plugins.Env, inbox core.Inbox, listening func(core.PeerPort),
) (core.Transport, error) {
	if c.IsCutOff != nil {
		inbox = cutInbox{inbox, c.IsCutOff}
	}
	var parts []multi.Part
	for i, plugin := range c.Transports {
		env := env
		env.Listen = c.listen[i]
		if len(c.Transports) > 1 {
			env.Log = env.Log.With("transport", plugin.Name)
		}
		parts = append(parts, multi.Part{
			Name: plugin.Name, Open: func(inbox core.Inbox) (core.Transport, error) {
				env.Inbox = inbox
				opened, err := plugins.OpenTransport(plugin.Name, env, c.optionsOf(plugin))
				if err == nil {
					listening(c.portOf(plugin, env.Listen, opened))
				}
				return opened, err
			},
		})
	}
	if !c.TraceRPC {
		return multi.Open(parts, inbox, c.Log)
	}
	show := trace.Log(c.Log)
	transport, err := multi.Open(parts, trace.Inbox(inbox, show), c.Log)
	if err != nil {
		return nil, err
	}
	return trace.Transport(transport, show), nil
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
