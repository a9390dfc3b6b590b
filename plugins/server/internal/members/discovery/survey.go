package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
)

// survey is what has answered at the addresses that a node knows. It must not be modified.
type survey struct {
	nodes    []*node               // one for each process, ordered by peer address
	failures []core.DiscoveredNode // ordered by address
	missing  []core.NodeID         // the members that were asked, and have not answered
	named    []string              // the addresses of the names, each as host:port
	unlisted string                // see whyUnlisted
}

// node is a process that has answered a survey.
type node struct {
	*description
	via string // an address at which it has answered
	// isReachable says that it has also answered at the address that it advertises.
	isReachable bool
	// isUnderName says that it has answered at an address of the names, and has the same names.
	isUnderName bool
}

// search says where a survey begins, and which nodes it follows to further addresses.
type search struct {
	names   []string // host:port; a host may have several addresses
	callers []string // host:port of nodes that have asked this one
	members []Peer   // asked at the host of their peer address
	port    string   // of the discovery of members

	cluster string
	own     describeRequest // zero: the survey follows nodes of any history
}

// surveyor holds the answers of a survey that is in progress.
type surveyor struct {
	*client
	search
	running sync.WaitGroup

	mu      sync.Mutex
	answers map[string]answer // by address, or by a name that does not resolve
	named   []string          // the addresses of the names
	isCut   bool              // there were more than maxAddresses
}

type answer struct {
	*description // nil: there is none
	err          error
}

// survey asks every address of the names, and every node that it hears of.
func (c *client) survey(ctx context.Context, from search) *survey {
	s := &surveyor{client: c, search: from, answers: map[string]answer{}}
	for _, name := range from.names {
		s.running.Go(func() { s.resolve(ctx, name) }) // ends with its time limit
	}
	for _, address := range from.callers {
		s.follow(ctx, address)
	}
	s.askMembers(ctx, from.members)
	s.running.Wait()
	return s.result()
}

// resolve asks all addresses of a name.
func (s *surveyor) resolve(ctx context.Context, name string) {
	host, port, _ := net.SplitHostPort(name) // an invalid name does not resolve
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" {
		s.ask(ctx, name)
		return
	}
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	hosts, err := s.Resolve(limited, host)
	if err != nil && s.reserve(name) {
		s.record(name, answer{err: err})
	}
	for _, host := range hosts {
		s.ask(ctx, net.JoinHostPort(host, port))
	}
}

func (s *surveyor) askMembers(ctx context.Context, members []Peer) {
	for _, m := range members {
		if host := HostOf(m.Addr); host != "" {
			s.follow(ctx, net.JoinHostPort(host, s.port))
		}
	}
}

// ask is follow for an address of a name.
func (s *surveyor) ask(ctx context.Context, address string) {
	s.mu.Lock()
	if len(s.named) < maxAddresses {
		s.named = append(s.named, address)
	}
	s.mu.Unlock()
	s.follow(ctx, address)
}

// follow asks an address in the background, unless it was asked before.
func (s *surveyor) follow(ctx context.Context, address string) {
	if !s.reserve(address) {
		return
	}
	s.running.Go(func() { // ends with its time limit
		d, err := s.describe(ctx, address, s.own)
		s.record(address, answer{d, err})
		if err != nil || d.Cluster != s.cluster {
			return
		}
		s.follow(ctx, d.Address)
		if s.own.History == 0 || s.own.History == d.History {
			s.askMembers(ctx, d.Members)
		}
	})
}

// reserve reports whether an address is new, and within the limit.
func (s *surveyor) reserve(address string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isKnown := s.answers[address]; isKnown {
		return false
	}
	if len(s.answers) >= maxAddresses {
		s.isCut = true
		return false
	}
	s.answers[address] = answer{}
	return true
}

func (s *surveyor) record(address string, a answer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[address] = a
}

// result merges the answers of each process.
func (s *surveyor) result() *survey {
	r := survey{named: s.named}
	fail := func(address string, err error) {
		_, isTLS := errors.AsType[tlsError](err)
		lookup, isLookup := errors.AsType[*net.DNSError](err)
		r.failures = append(r.failures, core.DiscoveredNode{
			Address: clip(address), Error: clip(err.Error()), TLSFailed: isTLS,
			LookupPending: isLookup && lookup.IsTimeout,
		})
	}
	for _, address := range slices.Sorted(maps.Keys(s.answers)) {
		a := s.answers[address]
		if a.err != nil {
			fail(address, a.err)
			continue
		}
		if r.find(a.Process) != nil {
			continue
		}
		there := s.answers[a.Address].description
		n := &node{description: a.description, via: address}
		n.isReachable, n.isUnderName = s.isAt(n, a.Address), s.isNamed(n) && s.hasSameNames(n)
		r.nodes = append(r.nodes, n)
		if there != nil && !n.isReachable {
			fail(a.Address, fmt.Errorf("the node at %s advertises this address, but another answers there",
				address))
		}
	}
	if s.isCut {
		fail(strings.Join(s.names, ","), fmt.Errorf("more than %d addresses", maxAddresses))
	}
	slices.SortStableFunc(r.nodes, func(a, b *node) int { return cmp.Compare(a.Addr, b.Addr) })
	s.markStrangers(r.nodes)
	for _, m := range s.members {
		if !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.mayBe(m, s.own.History) }) {
			r.missing = append(r.missing, m.ID)
		}
	}
	return &r
}

// mayBe reports whether the node is a member of a history, or is about to start as that member.
func (n *node) mayBe(m Peer, history core.HistoryID) bool {
	if n.isWaiting() {
		return n.Addresses.has(m.Addr)
	}
	return n.Node == m.ID && (n.History == history || n.History == 0)
}

// find returns the node of a process, or nil.
func (s *survey) find(process uint64) *node {
	for _, n := range s.nodes {
		if n.Process == process {
			return n
		}
	}
	return nil
}

// seen returns the nodes other than one process, and then the failures.
func (s *survey) seen(except uint64) (list []core.DiscoveredNode) {
	for _, n := range s.nodes {
		if n.Process != except {
			list = append(list, n.DiscoveredNode)
		}
	}
	return append(list, s.failures...)
}

// HostOf returns the host of a peer address. It is empty for a wildcard, and for the path that a
// transport without a network has in its place.
func HostOf(addr core.Addr) string {
	_, hostPort := addr.Split()
	host, _, err := net.SplitHostPort(string(hostPort))
	if err != nil || strings.HasPrefix(host, "/") || net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return host
}
