package diagnose

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// tlsPrefix begins the flags for TLS between nodes.
const tlsPrefix = "--transport.tls."

// tlsFlags are the flags that turn on TLS between nodes.
const tlsFlags = "--transport.tls.cert CERT --transport.tls.key KEY --transport.tls.ca CA"

// tlsMode returns the mode of TLS of the replica for a transport, or "" if that is unknown.
func (r *Replica) tlsMode(transport string) secure.Mode {
	if !r.reportsCertificates() {
		return ""
	}
	for _, port := range r.Node.Status.PeerPorts {
		if port.Transport == transport {
			return secure.Mode(port.TLS)
		}
	}
	if r.hasCertificates() {
		return secure.Required // earlier versions have no other mode
	}
	return secure.Off
}

// mismatch returns the two ends of a link if one requires TLS and the other has none.
func (o *brokenLink) mismatch() (strict, plain *Replica) {
	transport := o.from.Node.TransportTo(o.to.Member.Addr)
	switch from, to := o.from.tlsMode(transport), o.to.tlsMode(transport); {
	case from == secure.Off && to == secure.Required:
		return o.to, o.from
	case from == secure.Required && to == secure.Off, to == "" && o.has(trouble.NoTLS):
		return o.from, o.to
	}
	return nil, nil
}

// lacksTLS reports whether the link is broken because one end has no TLS.
func (o *brokenLink) lacksTLS() bool {
	strict, _ := o.mismatch()
	return strict != nil
}

var causeTLSMismatch = declareCause(cause{
	name: "tls_mismatch", severity: errorOrWarning, subject: subjectNetwork,
	page:    "docs/operate/tls.md#turn-it-on-in-a-running-cluster",
	meaning: "Only one side of a connection has TLS.",
})

// tlsMismatch detects nodes that require TLS beside nodes without it. The finding is about the side
// that differs from the leader, or else the smaller one.
func tlsMismatch(v *View) []Finding {
	links := slices.DeleteFunc(v.brokenLinks(), func(o brokenLink) bool { return !o.lacksTLS() })
	if len(links) == 0 {
		return nil
	}
	var strict, plain []*Replica
	for _, r := range v.Replicas {
		for _, o := range links {
			if a, b := o.mismatch(); a == r && !slices.Contains(strict, r) {
				strict = append(strict, r)
			} else if b == r && !slices.Contains(plain, r) {
				plain = append(plain, r)
			}
		}
	}
	var f Finding
	if slices.Contains(plain, v.Leader) || v.Leader == nil && len(strict) < len(plain) {
		f = finding(Error, causeTLSMismatch, strict, "TLS is required by %s, and the others have no TLS",
			names(strict))
		f.advise(do(actReconfigure, "until all nodes have certificates, restart %s with",
			names(strict)).at(f.Nodes...).with("--transport.tls.mode optional"))
	} else {
		f = finding(Error, causeTLSMismatch, plain, "there is no TLS on %s, and the others require it",
			names(plain))
		restart := do(actReconfigure, "restart %s as before", names(plain)).at(f.Nodes...)
		if !v.discovers(cmp.Or(f.Nodes...)) { // else fitTLS continues the sentence
			restart.Text += ", but with"
		}
		f.advise(restart.with(tlsFlags))
	}
	f.saw("with TLS: %s; without: %s", names(strict), names(plain))
	for _, o := range links {
		if o.text != "" {
			f.saw("node %d cannot send to node %d: %s", o.from.ID, o.to.ID, o.text)
		}
	}
	return []Finding{f}
}

var causeOpenPeerPort = declareCause(cause{
	name: "open_peer_port", severity: Warning, subject: subjectNetwork,
	page:    "docs/operate/tls.md#turn-it-on-in-a-running-cluster",
	meaning: "A peer port has no TLS, and listens on more than the loopback address.",
})

// openPeerPorts detects ports without TLS that other hosts can reach.
func openPeerPorts(v *View) []Finding {
	about, seen := v.withPorts(secure.Off)
	if len(about) == 0 {
		return nil
	}
	f := finding(Warning, causeOpenPeerPort, about, "the peer port of %s has no TLS: anyone who "+
		"reaches it can read and change all data, even with access control", names(about))
	f.Evidence = seen
	f.advise(do(actReconfigure, "restart the nodes one by one, with files that tidelock certs "+
		"makes").at(f.Nodes...).with(tlsFlags+" --transport.tls.mode optional"), requireTLS(f.Nodes))
	f.adviseIf(when(ifChosen, nil, "a firewall admits only the nodes"),
		do(actReconfigure, "silence this").at(f.Nodes...).with("--insecure"))
	return []Finding{f}
}

var causeTLSOptional = declareCause(cause{
	name: "tls_optional", severity: Warning, subject: subjectNetwork,
	page:    "docs/operate/tls.md#turn-it-on-in-a-running-cluster",
	meaning: "A peer port accepts plain text, because `--transport.tls.mode` is `optional`.",
})

// optionalTLS detects nodes that have certificates, and still accept peers without.
func optionalTLS(v *View) []Finding {
	about, seen := v.withPorts(secure.Optional)
	if len(about) == 0 {
		return nil
	}
	f := finding(Warning, causeTLSOptional, about, "TLS between nodes is optional on %s: anyone who "+
		"reaches the peer port can read and change all data", names(about))
	f.Evidence = seen
	lacking := slices.DeleteFunc(slices.Clone(v.answered()), (*Replica).hasCertificates)
	var steps []Step
	if len(lacking) > 0 {
		steps = []Step{do(actReconfigure, "first give certificates to %s", names(lacking)).
			at(ids(lacking)...).with(tlsFlags + " --transport.tls.mode optional")}
	}
	f.advise(append(steps, requireTLS(f.Nodes))...)
	return []Finding{f}
}

// requireTLS returns the act that ends the mode optional.
func requireTLS(nodes []core.NodeID) Step {
	return do(actReconfigure, "when all nodes have certificates, restart them one by one").
		at(nodes...).with("--transport.tls.mode required")
}

// withPorts returns the replicas that have a port in a mode, and a description of each port. It
// omits nodes that run with --insecure, and ports without TLS that only their own machine reaches.
func (v *View) withPorts(mode secure.Mode) (about []*Replica, seen []string) {
	var f Finding
	for _, r := range v.answered() {
		for _, port := range r.Node.Status.PeerPorts {
			if r.Node.Status.Insecure || port.TLS != string(mode) || mode == secure.Off && !port.Exposed {
				continue
			}
			f.saw("node %d accepts peers without a certificate at %s, by %s", r.ID, port.Addr,
				port.Transport)
			if !slices.Contains(about, r) {
				about = append(about, r)
			}
		}
	}
	return about, f.Evidence
}
