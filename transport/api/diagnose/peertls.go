package diagnose

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// tlsFlags are the flags that turn on TLS between nodes.
const tlsFlags = "--transport.tls.cert CERT --transport.tls.key KEY --transport.tls.ca CA"

// tlsMode returns the mode of TLS of the replica for a transport, or "" if that is unknown.
func (r *Replica) tlsMode(transport string) secure.Mode {
	if !r.reportsCertificates() {
		return ""
	}
	for _, port := range r.Node.Status.PeerPorts {
		if port.Transport == transport || len(r.Node.Status.PeerPorts) == 1 {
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
			names(strict)).at(f.Nodes...).with(optionalFlags(strict)))
	} else {
		f = finding(Error, causeTLSMismatch, plain, "there is no TLS on %s, and the others require it",
			names(plain))
		restart := do(actReconfigure, "restart %s as before", names(plain)).at(f.Nodes...)
		if !v.discovers(cmp.Or(f.Nodes...)) { // else fitStep continues the sentence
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

// optionalFlags returns the flags with which nodes accept peers that have no certificate.
func optionalFlags(nodes []*Replica) string {
	for _, r := range nodes {
		s := r.Node.Status
		isExposed := func(p core.PeerPort) bool { return p.Exposed }
		if s != nil && !s.Insecure && slices.ContainsFunc(s.PeerPorts, isExposed) {
			return "--transport.tls.mode optional --insecure"
		}
	}
	return "--transport.tls.mode optional"
}
