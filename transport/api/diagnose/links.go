package diagnose

import (
	"fmt"
	"iter"
	"net"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// pairs yields the pairs of answering nodes that have to reach each other: the leader with each
// member, all voters with each other, and the replicas of each machine.
func (v *View) pairs() iter.Seq2[*Replica, *Replica] {
	answers := func(r *Replica) bool { return r.Group != nil && r.Member != nil }
	return func(yield func(a, b *Replica) bool) {
		for i, a := range v.Replicas {
			for _, b := range v.Replicas[i+1:] {
				if answers(a) && answers(b) && v.needsLink(a, b) && !lacksTransport(a, b) && !yield(a, b) {
					return
				}
			}
		}
	}
}

// needsLink reports whether some group needs the link between two members, now or for an election.
func (v *View) needsLink(a, b *Replica) bool {
	return a == v.Leader || b == v.Leader || a.isVoter() && b.isVoter() ||
		slices.ContainsFunc(v.machines, func(m *machine) bool {
			return isHolder(m.group, a.ID) && isHolder(m.group, b.ID)
		})
}

// areFollowers reports whether another node leads, so that Raft sends nothing between a and b.
func (v *View) areFollowers(a, b *Replica) bool {
	return v.RemoteLeader != nil || v.Leader != nil && a != v.Leader && b != v.Leader
}

// leads reports whether a node leads any machine, by its own status or that of another node.
func (v *View) leads(r *Replica) bool {
	return r == v.RemoteLeader || r.Group.Role == "leader" ||
		slices.ContainsFunc(v.machines, func(m *machine) bool {
			return m.Leader != nil && m.Leader.ID == r.ID
		})
}

// greets reports whether a replica has been sending greetings to another for longer than silence.
func (r *Replica) greets(to *Replica) bool {
	p := r.peer(to.ID)
	return p != nil && p.GreetedMS > silence.Milliseconds()
}

// isStarting reports whether a replica that answers has run for too short a time for a silence to
// say anything about its links.
func (r *Replica) isStarting() bool {
	ms := r.Node.Status.UptimeMS
	return ms > 0 && ms <= silence.Milliseconds()
}

// waitsForDisk reports whether a replica says that it cannot write. Its replies to the leader wait
// for that write.
func (r *Replica) waitsForDisk() bool {
	if r.Group == nil {
		return false
	}
	d := r.Node.Status.Disk
	return d != nil && (d.State == core.DiskFull || d.State == core.DiskHung)
}

// misses reports whether the messages of a replica do not arrive at another. Between followers
// that is only known of a sender that greets, and of a receiver that has not just started.
func (v *View) misses(to, from *Replica) bool {
	if to.Group == nil || to.Node.Status.Peers == nil {
		return false
	}
	ago, ever := to.Heard(from.ID)
	isHeldBack := to == v.Leader && from.waitsForDisk() && from.sendErrorTo(to).text == ""
	awaitsLeader := v.Leader == nil && v.diskProblem(from) != "" && from.hasOldAddressOf(to)
	if ever && ago <= silence || isHeldBack || awaitsLeader {
		return false
	}
	return !v.areFollowers(to, from) || from.greets(to) && !to.isStarting() &&
		!from.hasOldAddressOf(to) && (ever || to.greets(from) || from.peer(to.ID).Error != "")
}

// hasOldAddressOf reports whether a replica has yet to learn from its leader where a member is.
func (r *Replica) hasOldAddressOf(o *Replica) bool {
	return o.Member != nil && slices.ContainsFunc(members(r.Node), func(m core.MemberStatus) bool {
		return m.ID == o.ID && m.Addr != o.Member.Addr
	})
}

// sendError is the error of a node's transport for another node. The zero value means none.
type sendError struct {
	text       string   // only for evidence
	causes     []string // of package trouble; a text may show several
	unresolved string   // the host name that does not resolve; empty: none
}

// sendErrorTo returns why a replica cannot send to another.
func (r *Replica) sendErrorTo(to *Replica) sendError {
	switch p := r.peer(to.ID); {
	case p == nil:
		return sendError{}
	case p.Cause == "":
		return parseSendError(p.Error)
	default:
		return sendError{p.Error, []string{p.Cause}, p.Unresolved}
	}
}

func (e sendError) has(cause string) bool { return slices.Contains(e.causes, cause) }

// reason returns the error for a reader: a common one in plain words, and any other as it is.
func (e sendError) reason() string {
	switch {
	case e.has(trouble.ClosedPort):
		return connectionRefused
	case e.unresolved != "":
		return unknownName
	}
	return e.text
}

// brokenLink is a direction in which messages do not arrive.
type brokenLink struct {
	from, to *Replica
	sendError
}

// brokenLinks returns the broken links between pairs, and those to members that do not answer this
// client.
func (v *View) brokenLinks() (list []brokenLink) {
	add := func(from, to *Replica) { list = append(list, brokenLink{from, to, from.sendErrorTo(to)}) }
	for a, b := range v.pairs() {
		if v.misses(b, a) {
			add(a, b)
		}
		if v.misses(a, b) {
			add(b, a)
		}
	}
	for _, to := range v.Replicas {
		if to.Group != nil || to.Member == nil || v.RemoteLeader != nil ||
			v.Leader != nil && to.Member.Alive {
			continue
		}
		for _, from := range v.answered() {
			if v.Leader == nil || from == v.Leader {
				add(from, to)
			}
		}
	}
	return list
}

// aboutCertificates reports whether the certificates are the reason: both nodes have TLS, and the
// transport's error is about them.
func (o *brokenLink) aboutCertificates() bool {
	return (o.has(trouble.TLS) || o.has(trouble.UnknownAuthority) || o.has(trouble.NoTLS)) &&
		!o.lacksTLS()
}

// reportsCertificates reports whether the status of the replica includes its certificates, if any.
// That of earlier versions does not.
func (r *Replica) reportsCertificates() bool { return r.Group != nil && r.Node.Status.Flags != nil }

// hasCertificates reports whether the replica uses TLS.
func (r *Replica) hasCertificates() bool { return len(r.peerCertificates()) > 0 }

// peerCertificates returns the certificates that the replica uses with its peers.
func (r *Replica) peerCertificates() (list []core.CertificateStatus) {
	for _, c := range r.Node.Status.Certificates {
		if !c.Clients {
			list = append(list, c)
		}
	}
	return list
}

// refused reports whether the receiver refuses the connection for one of the known refusals.
func (o *brokenLink) refused() bool {
	for _, r := range refusals {
		if o.has(r.trouble) {
			return true
		}
	}
	return false
}

// isMisaddressed reports whether nothing listens at the address of the receiver, which says itself
// that it listens on other ports.
func (o *brokenLink) isMisaddressed() bool {
	_, port, ok := splitAddress(string(o.to.Member.Addr))
	if !ok || o.to.Group == nil || !o.has(trouble.ClosedPort) {
		return false
	}
	ports := o.to.Node.Status.PeerPorts
	return len(ports) > 0 && !slices.ContainsFunc(ports, func(p core.PeerPort) bool {
		_, own, ok := splitAddress(string(p.Addr))
		return !ok || own == port
	})
}

var causeWrongAddress = declareCause(cause{
	name: "wrong_address", severity: Error, subject: subjectNetwork,
	page:    "docs/operate/nodes.md#move-a-node-to-another-address",
	meaning: "A member's address leads elsewhere.",
})

// wrongPort detects members that are expected at a port on which they do not listen.
func wrongPort(v *View) (list []Finding) {
	links := v.brokenLinks()
	for _, r := range v.Replicas {
		at := slices.IndexFunc(links, func(o brokenLink) bool { return o.to == r && o.isMisaddressed() })
		if at < 0 {
			continue
		}
		f := r.finding(Error, causeWrongAddress, "node %d is expected at %s, and listens at %s", r.ID,
			r.Member.Addr, r.Node.Status.PeerPorts[0].Addr)
		f.saw("node %d cannot send to it: %s", links[at].from.ID, links[at].text)
		if v.isLed() {
			f.advise(readdress(r))
		}
		f.advise(v.listenAtAddress(r))
		list = append(list, f)
	}
	return list
}

// adviseOnAddress adds the remedies for a node at whose address another listens. Only a leader can
// change an address. Without one, the node has to move.
func (a adviser) adviseOnAddress(r *Replica) {
	f := a.finding
	if a.view.isLed() || r.Member == nil {
		f.advise(readdress(r))
		return
	}
	f.saw("its address cannot be changed while there is no leader")
	move := a.view.listenAtAddress(r)
	move.Text = "stop what listens at that address; on the host that has it, " + move.Text
	f.adviseIf(when(ifChosen, []core.NodeID{r.ID}, "no other member needs the address %s",
		r.Member.Addr), move)
}

// listenAtAddress returns the act of restarting a member at its address. That needs --join, unless
// its own log is known to have the address: with --peers, it starts only at its first one.
func (v *View) listenAtAddress(r *Replica) Step {
	if len(r.transports()) > 1 || v.discovers(r.ID) { // --listen has further addresses
		return do(actReconfigure, "restart node %d so that it listens for peers at %s", r.ID,
			r.Member.Addr).at(r.ID)
	}
	move, others := reconfigure(r.ID, "--listen %s", r.Member.Addr), v.join(r.ID)
	knowsAddress := r.Group != nil && !r.hasOldAddressOf(r) && len(r.Group.Members) > 0
	if others == "" || knowsAddress {
		return move
	}
	move.Text += " these flags, and without --peers"
	move.Flags = append(move.Flags, "--join", others)
	return move.without("--peers")
}

// readdress returns the command that gives a member its address. If the member says that it listens
// at one which others can dial, the command has that.
func readdress(r *Replica) Step {
	if r.Group != nil && len(r.Node.Status.PeerPorts) == 1 {
		port := r.Node.Status.PeerPorts[0]
		own := port.Addr
		if r.Member != nil && strings.Contains(string(r.Member.Addr), "://") {
			own = core.Addr(port.Transport) + "://" + own
		}
		host, _, _ := splitAddress(string(own))
		if ip := net.ParseIP(host); ip != nil && !ip.IsUnspecified() && (r.Member == nil ||
			own != r.Member.Addr) {
			return run("tidelock cluster address %d %s", r.ID, own)
		}
	}
	return run("tidelock cluster address %d HOST:PORT", r.ID)
}

// explained reports whether another finding explains the broken links to a, or, if b is not nil,
// those between a and b.
func (v *View) explained(a, b *Replica) bool {
	for _, o := range v.brokenLinks() {
		isFromB := b == nil || o.from == b
		isToA, isToB := o.to == a && isFromB, o.to == b && o.from == a
		if !isToA && !isToB {
			continue
		}
		hasWrongAddress := o.unresolved != "" || o.refused() || o.isMisaddressed()
		isOfPair := b != nil && hasWrongAddress
		if o.lacksTLS() || o.aboutCertificates() || isOfPair {
			return true
		}
	}
	return false
}

var (
	causePartition = declareCause(cause{
		name: "partition", severity: Error, subject: subjectNetwork,
		page:    "docs/operate/deploy.md#ports",
		meaning: "No messages have passed between two nodes for 2 s.",
	})
	causeOneWay = declareCause(cause{
		name: "one_way", severity: Error, subject: subjectNetwork,
		page:    "docs/operate/deploy.md#ports",
		meaning: "No messages have passed in one direction for 2 s.",
	})
)

// partitioned detects pairs with a broken link that no other finding explains.
func partitioned(v *View) (list []Finding) {
	for a, b := range v.pairs() {
		if v.lacksContact(a, b) && !a.isStarting() && !b.isStarting() {
			list = append(list, v.partitionFinding(a, b))
		}
	}
	return list
}

// lacksContact reports whether a link between two nodes is broken for no known reason.
func (v *View) lacksContact(a, b *Replica) bool {
	isIdle := a.awaitsInit() && b.awaitsInit() // such nodes send each other nothing
	return (v.misses(a, b) || v.misses(b, a)) && !isIdle && !v.explained(a, b)
}

var causeStarting = declareCause(cause{
	name: "starting", severity: Error, subject: subjectNodes,
	page:    "docs/operate/troubleshoot.md#by-symptom",
	meaning: "A node is loading its data, or has just started and lacks contact with the leader.",
})

// starting detects a node that has just started, and is not yet in contact with the leader or, if
// it leads, with a member. That is an error, so that a rolling restart waits for the node.
func starting(v *View, r *Replica) *Finding {
	if v.Leader == nil || !r.isStarting() { // without a leader, other findings say why
		return nil
	}
	var others []*Replica
	for a, b := range v.pairs() {
		if b == r {
			a, b = b, a
		}
		if a == r && (b == v.Leader || !b.isStarting()) && v.lacksContact(a, b) {
			others = append(others, b)
		}
	}
	if others == nil {
		return nil
	}
	f := r.finding(Error, causeStarting, "node %d has just started, and is not yet in contact with %s",
		r.ID, names(others))
	f.saw("it has run for %d ms", r.Node.Status.UptimeMS)
	f.advise(askAgain("in " + silence.String()))
	return &f
}

// partitionFinding returns the finding about a broken link between two nodes, in one direction or
// both.
func (v *View) partitionFinding(a, b *Replica) Finding {
	both := []*Replica{a, b}
	var f Finding
	switch toA, toB := v.misses(a, b), v.misses(b, a); {
	case toA && toB:
		f = finding(Error, causePartition, both, "nodes %d and %d answer here but cannot reach each "+
			"other: the network between them is cut", a.ID, b.ID)
	case toB:
		f = finding(Error, causeOneWay, both, "what node %d sends does not reach node %d; the reverse "+
			"direction works", a.ID, b.ID)
	default:
		f = finding(Error, causeOneWay, both, "what node %d sends does not reach node %d; the reverse "+
			"direction works", b.ID, a.ID)
	}
	if v.areFollowers(a, b) && !v.leads(a) && !v.leads(b) {
		f.saw("neither leads; they need each other to elect the next leader")
	}
	var steps []Step
	also := ""
	for i, r := range both {
		other := both[1-i]
		if ago, ever := r.Heard(other.ID); ever {
			f.saw("node %d heard from node %d %v ago; it is %s in term %d",
				r.ID, other.ID, ago, r.Group.Role,
				r.Group.Term)
		} else {
			f.saw("node %d has not heard from node %d since it started; it is %s in term %d", r.ID, other.ID,
				r.Group.Role, r.Group.Term)
		}
		if peer := r.peer(other.ID); peer != nil && peer.Error != "" {
			f.saw("node %d cannot send to node %d: %s", r.ID, other.ID, peer.Error)
		}
		by := r.Node.TransportTo(other.Member.Addr)
		if host, port, ok := splitAddress(string(other.Member.Addr)); !usesTCP(by) {
			also = fmt.Sprintf(", or what else transport %s needs, such as a broker", by)
		} else if ok {
			steps = append(steps, look("nc -vz "+operand(host)+" %d", host, port).at(r.ID))
		}
	}
	f.advise(append(steps, do(actFixNetwork, "repair the network between nodes %d and %d%s", a.ID,
		b.ID, also).at(a.ID, b.ID))...)
	return f
}

// operand returns the format of a host in a command, which must not take it for an option.
func operand(host string) string {
	if strings.HasPrefix(host, "-") {
		return "-- %s"
	}
	return "%s"
}

var causeUnresolvedName = declareCause(cause{
	name: "unresolved_name", severity: Error, subject: subjectNetwork,
	page:    "docs/operate/deploy.md#host-names",
	meaning: "A member's address does not resolve.",
})

// unresolvedName detects nodes with a host name that others cannot resolve.
func unresolvedName(v *View) (list []Finding) {
	var about *Replica
	brokenLinks := v.brokenLinks()
	for _, to := range v.Replicas {
		for _, o := range brokenLinks {
			name := o.unresolved
			if o.to != to || name == "" {
				continue
			}
			if about != to {
				about = to
				list = append(list, v.nameFinding(o))
			}
			list[len(list)-1].saw("node %d cannot send to it: %s", o.from.ID, o.text)
		}
	}
	return list
}

// nameFinding returns the finding about a name that does not resolve. That of a container or a pod
// exists only while it runs, so the finding may follow from down.
func (v *View) nameFinding(o brokenLink) Finding {
	to, name := o.to, o.unresolved
	f := to.finding(Error, causeUnresolvedName, "node %d is expected at %s, and the name %s does not "+
		"resolve", to.ID, to.Member.Addr, name)
	if to.Group == nil {
		f.advise(start(to.ID))
	}
	f.advise(look("getent hosts "+operand(name), name).at(o.from.ID),
		do(actFixNetwork, "make the name resolve there").at(o.from.ID, to.ID))
	if v.Leader != nil {
		f.advise(run("tidelock cluster address %d HOST:PORT", to.ID).saying("or set its address"))
	}
	return f
}
