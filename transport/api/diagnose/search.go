package diagnose

import (
	"context"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// defaultAPIPort plus the id of a node is its default port for clients.
const defaultAPIPort = 8100

// searchTime is the timeout of the search for members without an endpoint.
const searchTime = 2 * time.Second

// lostTime is the timeout for a learner that its cluster has lost. A replaced host leaves one
// behind, whose address may swallow packets.
const lostTime = 300 * time.Millisecond

// Search searches for the members that have not answered, at every address where they may listen
// for clients. A found member replaces its endpoint without an answer, or is appended. A member
// that is not found gives its id to the endpoint at which it is expected.
func Search(ctx context.Context, c Client, nodes []Node) []Node {
	asked := map[string]bool{}
	// Lost learners come last, because a node that is found meanwhile may hear them.
	nodes = searchFor(ctx, c, nodes, asked, searchTime, isLost)
	isNone := func([]Node, core.NodeID) bool { return false }
	return identify(searchFor(ctx, c, nodes, asked, lostTime, isNone))
}

// searchFor is one pass of Search, which adds the addresses that it tries to asked.
func searchFor(
	ctx context.Context, c Client, nodes []Node, asked map[string]bool, limit time.Duration,
	isSkipped func([]Node, core.NodeID) bool,
) []Node {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		nodes = withoutStrangers(nodes)
		candidates := absent(nodes, asked, isSkipped)
		answers := Ask(ctx, c, candidates)
		nodes = withSilent(withRefusals(nodes, candidates, answers), candidates, answers)
		found := membersAmong(candidates, answers)
		if len(found) == 0 {
			return nodes
		}
		for _, f := range found { // its status may have further members and addresses
			at := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == f.ID && n.Status == nil })
			if at < 0 {
				nodes = append(nodes, f)
			} else {
				nodes[at] = f
			}
		}
	}
}

// isLost reports whether all nodes that list a member have lost it. Only the leader hears learners.
func isLost(nodes []Node, id core.NodeID) (is bool) {
	for i := range nodes {
		list := members(&nodes[i])
		at := slices.IndexFunc(list, func(m core.MemberStatus) bool { return m.ID == id })
		if at < 0 {
			continue
		}
		if is = hasLost(&nodes[i], list[at]); !is {
			break
		}
	}
	return is
}

// hasLost reports whether a member is a learner that a node neither hears, nor finds by discovery.
// With --replace-after 0, no learner is lost.
func hasLost(n *Node, m core.MemberStatus) bool {
	if n.discovery() == nil || n.discovery().ReplacesNone {
		return false
	}
	isFound := slices.ContainsFunc(n.discovery().Seen, func(seen core.DiscoveredNode) bool {
		return !seen.Stranger && (seen.Node == m.ID || seen.Addr == m.Addr)
	})
	ago, ever := (&Replica{Node: n}).Heard(m.ID)
	wasHeardRecently := ever && ago <= silence
	isHeard := m.Alive || wasHeardRecently
	return m.Role == "learner" && !m.Outgoing && !isFound && !isHeard
}

// Find searches for one member of a cluster, at its default address for clients and at endpoints.
// Any node with its id and cluster counts, whatever its history and its address for peers: the
// member may have moved since m was written.
func Find(
	ctx context.Context, c Client, cluster core.ClusterID, m core.Member, endpoints []string,
) (n Node, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	var candidates []Node
	usual := clientAddresses(nil, core.MemberStatus{ID: m.ID, Addr: m.Addr, API: m.API})
	for _, address := range slices.Compact(append(usual, endpoints...)) {
		candidates = append(candidates, Node{Endpoint: address, ID: m.ID,
			Status: &core.NodeStatus{Cluster: cluster}})
	}
	if found := membersAmong(candidates, Ask(ctx, c, candidates)); len(found) > 0 {
		return found[0], true
	}
	return n, false
}

// withRefusals adds the members that were found, and have refused this client. A guessed address
// may be that of another node, so it must have named itself, in its answer or in a certificate that
// has expired, or be the one in the membership.
func withRefusals(nodes, candidates, answers []Node) []Node {
	for i, n := range answers {
		if n.Err == nil {
			continue
		}
		n.Status = nil // it is still that of the candidate
		of := &candidates[i]
		isIt := slices.ContainsFunc(members(of), func(m core.MemberStatus) bool {
			return m.ID == of.ID && m.API == n.Endpoint
		}) && !n.needsOtherSettings(nodes)
		isIt = isIt || n.hasExpiredAs(of.ID)
		if p := n.public; p != nil {
			isIt = p.Node == of.ID && p.Cluster == of.Status.Cluster &&
				!differ((&Node{Status: p}).history(), of.history())
		}
		at := slices.IndexFunc(nodes, func(o Node) bool { return o.ID == of.ID })
		switch {
		case !isIt || !n.refuses():
		case at < 0:
			nodes = append(nodes, n)
		case nodes[at].outcome() == gotNothing:
			nodes[at] = n
		}
	}
	return nodes
}

// membersAmong returns the answers of candidates that are the members, each once.
func membersAmong(candidates, answers []Node) (found []Node) {
	for i, n := range answers {
		if n.Err == nil && n.isMember(candidates[i].ID, &candidates[i]) &&
			!slices.ContainsFunc(found, func(f Node) bool {
				return f.ID == n.ID && !differ(f.history(), n.history())
			}) {
			found = append(found, n)
		}
	}
	return found
}

// isMember reports whether a node that has answered at a guessed address is the member with an id
// in the status of another. The id and the cluster do not show that: most clusters have the default
// name, and one machine may run several. So the two must have the same history, or agree on an
// address for peers. A node that names no address cannot be distinguished from the member.
func (n *Node) isMember(id core.NodeID, of *Node) bool {
	if n.ID != id || n.Status.Cluster != of.Status.Cluster {
		return false
	}
	if h := n.history(); h != 0 && h == of.history() {
		return true
	}
	own := n.peerAddresses()
	for _, m := range members(of) {
		isItsPort := func(a core.Addr) bool { return m.ID == id && samePort(a, m.Addr) }
		isSame := func(o core.MemberStatus) bool { return o.ID == m.ID && o.Addr == m.Addr }
		if slices.ContainsFunc(own, isItsPort) || slices.ContainsFunc(members(n), isSame) {
			return true
		}
	}
	return len(own) == 0 || len(members(of)) == 0
}

// peerAddresses returns where a node listens for peers, and its address in its own membership.
func (n *Node) peerAddresses() (list []core.Addr) {
	for _, port := range n.Status.PeerPorts {
		list = append(list, port.Addr)
	}
	for _, m := range members(n) {
		if m.ID == n.ID {
			list = append(list, m.Addr)
		}
	}
	return list
}

func samePort(a, b core.Addr) bool {
	_, p, ok := splitAddress(string(a))
	_, q, _ := splitAddress(string(b))
	return ok && p == q
}

// absent returns the members that have not answered, once for each address where they may listen
// for clients and that is not in asked. Node.Status is that of a node that has them as members.
func absent(
	nodes []Node, asked map[string]bool, isSkipped func([]Node, core.NodeID) bool,
) (candidates []Node) {
	for i := range nodes {
		asked[nodes[i].Endpoint] = true
	}
	for i := range nodes {
		for _, m := range members(&nodes[i]) {
			if slices.ContainsFunc(nodes, func(n Node) bool {
				return n.ID == m.ID && n.Status != nil && n.Status.Cluster == nodes[i].Status.Cluster &&
					!differ(n.history(), nodes[i].history())
			}) || isSkipped(nodes, m.ID) {
				continue
			}
			for _, address := range clientAddresses(nodes, m) {
				if !asked[address] {
					asked[address] = true
					candidates = append(candidates, Node{Endpoint: address, ID: m.ID, Status: nodes[i].Status})
				}
			}
		}
	}
	return candidates
}

// clientAddresses returns the addresses at which a member may listen for clients: that in the
// membership, those in --peer-apis of other nodes, its host with the same difference between the
// ports as on other nodes, and its host with the default port.
func clientAddresses(nodes []Node, m core.MemberStatus) (list []string) {
	host, port, ok := splitAddress(string(m.Addr))
	list = append(list, m.API)
	for i := range nodes {
		if nodes[i].Status == nil {
			continue
		}
		for _, peer := range nodes[i].Status.Peers {
			if peer.Node == m.ID && peer.API != "" {
				list = append(list, peer.API)
			}
		}
		if offset, known := portOffset(&nodes[i]); known && ok {
			list = append(list, net.JoinHostPort(host, strconv.Itoa(port+offset)))
		}
	}
	if ok {
		list = append(list, net.JoinHostPort(host, strconv.Itoa(defaultAPIPort+int(m.ID))))
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(a string) bool {
		host, port, ok := splitAddress(a)
		return !ok || host == "" || port < 1 || port > math.MaxUint16
	})
}

func members(n *Node) []core.MemberStatus {
	if g := n.Group(); g != nil {
		return g.Members
	}
	return nil
}

// portOffset returns the difference between the ports of a node for clients and for peers.
func portOffset(n *Node) (offset int, ok bool) {
	for _, m := range members(n) {
		if m.ID == n.ID {
			_, port, valid := splitAddress(n.Endpoint)
			_, peerPort, peerValid := splitAddress(string(m.Addr))
			return port - peerPort, valid && peerValid
		}
	}
	return 0, false
}

func splitAddress(address string) (host string, port int, ok bool) {
	_, hostPort := core.Addr(address).Split()
	host, digits, err := net.SplitHostPort(string(hostPort))
	if err != nil {
		return "", 0, false
	}
	port, err = strconv.Atoi(digits)
	return host, port, err == nil
}
