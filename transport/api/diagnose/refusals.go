package diagnose

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// outcome is what became of the request for a status. All but two show that the node runs.
type outcome uint8

const (
	gotStatus   outcome = iota
	gotNothing          // no connection, or no answer in time
	gotDenied           // access control has refused the credentials, or cannot check them
	gotExpired          // its certificate is not valid now
	gotStranger         // its certificate is of another authority, or for another name
	gotAlert            // it has refused the certificate of this client
	gotOtherTLS         // only one side uses TLS
	gotBusy             // it has no room for this client
)

// outcome classifies the error of a node.
func (n *Node) outcome() outcome {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](n.Err)
	switch {
	case n.Status != nil:
		return gotStatus
	case n.public != nil || core.IsDenied(n.Err):
		return gotDenied
	case isInvalid && invalid.Reason == x509.Expired:
		return gotExpired
	case isInvalid, wraps[*tls.CertificateVerificationError](n.Err),
		wraps[x509.UnknownAuthorityError](n.Err), wraps[x509.HostnameError](n.Err):
		return gotStranger
	case isAlert(n.Err):
		return gotAlert
	case errors.Is(n.Err, trouble.ErrNoTLS), errors.Is(n.Err, trouble.ErrNeedsTLS):
		return gotOtherTLS
	case errors.Is(n.Err, trouble.ErrFull), errors.Is(n.Err, core.ErrBusy):
		return gotBusy
	}
	return gotNothing
}

// The words for the common reasons why an address does not answer.
const (
	connectionRefused = "connection refused"
	unknownName       = "the name does not resolve"
)

// reason returns the error of a node for a reader: a common one in plain words.
func (n *Node) reason() string {
	invalid, _ := errors.AsType[x509.CertificateInvalidError](n.Err)
	switch {
	case invalid.Cert != nil && invalid.Reason == x509.Expired:
		return fmt.Sprintf("the certificate is valid only from %s to %s",
			invalid.Cert.NotBefore.UTC().Format(time.RFC3339),
			invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	case wraps[x509.UnknownAuthorityError](n.Err):
		return "the certificate is from a CA that this client does not trust"
	case errors.Is(n.Err, syscall.ECONNREFUSED):
		return connectionRefused
	case wraps[*net.DNSError](n.Err):
		return unknownName
	}
	return strings.TrimPrefix(n.Error, n.Endpoint+": ")
}

func wraps[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// refuses reports whether something runs at the endpoint, and has not given its status.
func (n *Node) refuses() bool { return n != nil && n.outcome() > gotNothing }

// The default ports for peers are defaultPeerPort plus an id up to maxUsualID.
const (
	defaultPeerPort = 9000
	maxUsualID      = 99
)

const peerPortHint = "this is usually a port for peers (clients use one such as 8101)"

// mayBeForPeers reports whether an endpoint has a default port for peers, and no API has answered.
func (n *Node) mayBeForPeers() bool {
	port, _ := strconv.Atoi(n.Endpoint[strings.LastIndex(n.Endpoint, ":")+1:])
	isAPI := slices.Contains([]outcome{gotStatus, gotDenied, gotBusy}, n.outcome())
	return !isAPI && defaultPeerPort <= port && port <= defaultPeerPort+maxUsualID
}

// isDistrusted reports whether this client has refused the certificate at an endpoint.
func (n *Node) isDistrusted() bool {
	return n != nil && (n.outcome() == gotExpired || n.outcome() == gotStranger)
}

// needsOtherSettings reports whether TLS has failed at an address that this client has learned from
// the answers of nodes, although the certificate there may be right: the user may reach that node
// by a name, or has the settings for a gateway, which need not fit the nodes.
func (n *Node) needsOtherSettings(nodes []Node) bool {
	var hasGateway, hasNode bool
	for i := range nodes {
		isGateway := nodes[i].IsGateway()
		hasGateway, hasNode = hasGateway || isGateway, hasNode || !isGateway && nodes[i].Status != nil
	}
	isOfTLS := slices.Contains([]outcome{gotStranger, gotAlert, gotOtherTLS}, n.outcome())
	return wraps[x509.HostnameError](n.Err) || isOfTLS && hasGateway && !hasNode
}

// hasExpiredAs reports whether the certificate at an endpoint has expired, and names a node.
func (n *Node) hasExpiredAs(id core.NodeID) bool {
	e, ok := errors.AsType[*tls.CertificateVerificationError](n.Err)
	return ok && n.outcome() == gotExpired && len(e.UnverifiedCertificates) > 0 &&
		slices.Contains(e.UnverifiedCertificates[0].DNSNames, secure.Name(id))
}

// refusers returns the endpoints that refuse, without those of nodes that answer at another.
func (v *View) refusers() (list []*Node) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		isRepeated := n.ID == 0 && slices.ContainsFunc(v.Nodes, func(o Node) bool {
			return o.ID != 0 && o.refuses() && strings.HasSuffix(n.Endpoint, "@"+o.Endpoint)
		})
		r := v.find(n.ID)
		lacksStatus := r == nil || r.Group == nil
		if n.refuses() && !isRepeated && lacksStatus {
			list = append(list, n)
		}
	}
	return list
}

// mayRun reports whether a member without a status could not be asked, and nothing shows that it
// is down: it refuses, or it was not found. A closed port for peers shows that only if those of all
// such members are closed: the others may have given it a new address.
func (v *View) mayRun(r *Replica) bool {
	if !v.isUnfound(r) {
		return v.isMissing(r) && r.Node.refuses()
	}
	return slices.ContainsFunc(v.Replicas, func(o *Replica) bool {
		return v.isUnfound(o) && !v.isClosed(o)
	})
}

// isMissing reports whether a member has no status.
func (v *View) isMissing(r *Replica) bool {
	return r.Group == nil && r.Member != nil && v.foreign(r.ID) == nil
}

// isUnfound reports whether neither a leader nor an endpoint tells anything about a member: its
// endpoint is unknown, or it may be one of the unknown nodes that refuse.
func (v *View) isUnfound(r *Replica) bool {
	return v.isMissing(r) && v.Leader == nil && v.cluster == nil && !r.Node.refuses() &&
		(r.Node == nil || r.Node.isGuess) && (r.Member.API == "" ||
		slices.ContainsFunc(v.refusers(), func(n *Node) bool { return n.ID == 0 }))
}

// isClosed reports whether a node has found nothing at the address of a member.
func (v *View) isClosed(r *Replica) bool {
	return slices.ContainsFunc(v.answered(), func(o *Replica) bool {
		e := o.sendErrorTo(r)
		return e.has(trouble.ClosedPort) || e.unresolved != ""
	})
}

// unasked returns the members that may run.
func (v *View) unasked() []*Replica {
	return slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool { return !v.mayRun(r) })
}

// isBlind reports whether a leader may be among the nodes that could not be asked.
func (v *View) isBlind() bool {
	return v.Leader == nil && v.RemoteLeader == nil && len(v.unasked())+len(v.refusers()) > 0
}

var causeDenied = declareCause(cause{
	name: "denied", severity: errorOrWarning, subject: subjectAccess,
	page:    "docs/operate/access.md#credentials",
	meaning: "A node refuses the credentials.",
})

// refused detects endpoints that refuse this client, with one finding for each outcome.
func refused(v *View) (list []Finding) {
	for kind := gotDenied; kind <= gotBusy; kind++ {
		f := finding(Warning, cause{}, nil, "") // see explainRefusal
		var who []string
		isPeerPort := false
		for _, n := range v.refusers() {
			if n.outcome() != kind || n.isClosed() {
				continue
			}
			isPeerPort = isPeerPort || n.mayBeForPeers()
			f.saw("%s: %s", n.Endpoint, n.reason())
			if n.ID == 0 {
				who = append(who, n.Endpoint)
			} else {
				f.Nodes = union(f.Nodes, n.ID)
			}
			if kind == gotExpired || !v.vouchesFor(n.ID) {
				f.Severity = Error
			}
		}
		if len(f.Nodes) > 0 {
			who = append(who, nodeNames(f.Nodes))
		}
		if who == nil {
			continue
		}
		if isPeerPort {
			f.advise(askAtAll())
		}
		v.explainRefusal(&f, kind, english.WordSeries(quote.Each(who), "and"))
		if isPeerPort {
			f.Text = peerPortHint + ": " + f.Text
		}
		list = append(list, f)
	}
	return list
}

// vouchesFor reports whether a leader is known that has no complaint about a node.
func (v *View) vouchesFor(id core.NodeID) bool {
	r := v.find(id)
	if r == nil || r.Member == nil {
		return v.isLed()
	}
	return v.RemoteLeader != nil && (!r.isVoter() || v.isVouchedFor(r)) ||
		v.Leader != nil && r.Member.Alive
}

// explainRefusal sets the cause, the text and the remedies for some endpoints.
func (v *View) explainRefusal(f *Finding, kind outcome, who string) {
	say := func(c cause, text string) { f.Cause, f.Text = c.name, fmt.Sprintf(text, who) }
	renewAll := do(actRenew, "on the host of %s: put a valid certificate (tidelock certs node "+
		"makes one) into the file of --api.tls.cert; it is read without a restart", who).at(f.Nodes...)
	switch kind {
	case gotDenied:
		say(causeDenied, "the credentials of this client are missing or refused at %s")
		f.advise(do(actLogIn, "ask again with RAFT_TOKEN or --token-file, as a user who may read the "+
			"status"))
		f.adviseIf(persists(), do(actSeeOthers, "a node without a leader may not know a new token: "+
			"use an older one, and see the other findings"))
	case gotExpired:
		say(causeWrongCertificate, "the certificate of %s has expired, or is not valid yet")
		f.advise(renewAll)
		f.adviseIf(persists(), do(actFixClock, "correct the clock of this host"))
	case gotStranger:
		say(causeWrongCertificate, "the certificate of %s is from another CA, or for another name")
		if len(v.answered()) == 0 {
			f.advise(do(actAskThere, "ask again with the cluster's CA in --tls.ca, and the names "+
				"of the certificates in --endpoints"))
		}
		f.advise(renewAll)
	case gotAlert:
		say(causeWrongCertificate, "the certificate of this client is refused at %s")
		f.advise(do(actLogIn, "ask again with a valid certificate in --tls.cert and --tls.key"))
		f.adviseIf(persists(), do(actAskThere, "check that the port is for clients, not for peers"))
	case gotOtherTLS:
		say(causeTLSMismatch, "only one side uses TLS between this client and %s")
		f.advise(do(actAskThere, "ask again with --tls.ca if the node requires TLS, else without"))
	case gotBusy:
		say(causeAPIUnreachable, "there is no free capacity for another client at %s")
		f.advise(do(actFixClients, "close some of its clients, or start it with a higher "+
			"--api-connections").at(f.Nodes...))
	}
}

var causeNotAsked = declareCause(cause{
	name: "not_asked", severity: Error, subject: subjectNodes,
	page:    "docs/operate/deploy.md#ports",
	meaning: "No leader answers, and the endpoints of some members are unknown.",
})

// notAsked detects members whose state is unknown, because no leader answers and their endpoints
// are unknown.
func notAsked(v *View) []Finding {
	about := slices.DeleteFunc(v.unasked(), func(r *Replica) bool { return r.Node.refuses() })
	if len(about) == 0 || !v.isBlind() {
		return nil
	}
	f := finding(Error, causeNotAsked, about, "too little is known: no leader answers, and %s could "+
		"not be asked", names(about))
	for _, r := range about {
		f.saw("%s", v.describeAbsence(r))
	}
	f.advise(askAtAll())
	return []Finding{f}
}

// withholdLosses removes the remedies that destroy data, unless all nodes that may run were asked.
func (v *View) withholdLosses(findings []Finding) {
	if len(v.refusers()) == 0 && !v.isBlind() {
		return
	}
	for i := range findings {
		f := &findings[i]
		kept := slices.DeleteFunc(slices.Clone(f.Remedies), Remedy.destroys)
		if len(kept) == len(f.Remedies) {
			continue
		}
		f.saw("some nodes could not be asked, so nothing is advised that gives up data")
		f.Remedies = kept
		if len(kept) == 0 {
			f.advise(seeOthers())
		}
	}
}

// destroys reports whether a remedy gives up data, or would if a node had more than is known.
// A choice between histories keeps every file, and no client may be able to ask both.
func (r Remedy) destroys() bool {
	if r.If != nil && r.If.Name == ifKept {
		return false
	}
	return r.Loses != nil || slices.ContainsFunc(r.Steps, func(s Step) bool {
		return s.Act == actDelete
	})
}
