package cluster

import (
	"net"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// Peer is another node as the configuration names it.
type Peer struct {
	ID   core.NodeID
	Addr string // for peers
	API  string // for clients
}

// SetMembers records the members of core.DefaultGroup. The caller must not change the list later.
func (s *State) SetMembers(members []core.MemberStatus) { s.members.Store(&members) }

// Members returns the list of the last SetMembers, which the caller must not change.
func (s *State) Members() []core.MemberStatus {
	if members := s.members.Load(); members != nil {
		return *members
	}
	return nil
}

// MemberAddr returns the peer address of a member of core.DefaultGroup.
func (s *State) MemberAddr(id core.NodeID) (core.Addr, bool) {
	m, ok := s.member(id)
	return m.Addr, ok
}

// Addr returns a node's peer address in the log or else in the configuration; empty: unknown.
func (s *State) Addr(id core.NodeID) core.Addr {
	if m, ok := s.member(id); ok {
		return m.Addr
	}
	return core.Addr(s.configured(id).Addr)
}

// APIAddr returns a node's client address; empty: unknown. The configuration takes precedence, then
// the membership, then the default.
func (s *State) APIAddr(id core.NodeID) string {
	if id == s.config.Node {
		return s.ownAPI
	}
	configured := s.configured(id)
	if m, _ := s.member(id); m.API != "" && m.API != configured.API && !configured.namesAPI() {
		return m.API
	}
	return configured.API
}

func (s *State) member(id core.NodeID) (core.MemberStatus, bool) {
	if members := s.members.Load(); members != nil {
		for _, m := range *members {
			if m.ID == id {
				return m, true
			}
		}
	}
	return core.MemberStatus{}, false
}

// configured returns a peer of the configuration, or the zero value.
func (s *State) configured(id core.NodeID) Peer {
	for _, peer := range s.config.Peers {
		if peer.ID == id {
			return peer
		}
	}
	return Peer{}
}

// namesAPI reports whether a peer's client address differs from its default.
func (p Peer) namesAPI() bool {
	host, port, err := net.SplitHostPort(p.API)
	n, _ := strconv.Atoi(port)
	return err == nil && (n != defaults.APIPort+int(p.ID) || host != HostOf(p.Addr))
}

// HostOf returns the host of an address; empty: all addresses of this host.
func HostOf(address string) string {
	_, hostPort := core.Addr(address).Split()
	host, _, err := net.SplitHostPort(string(hostPort))
	if ip := net.ParseIP(host); err != nil || ip != nil && ip.IsUnspecified() {
		return ""
	}
	return host
}
