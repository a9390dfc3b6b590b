package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/transport/secure"
)

// wrongCertificate detects refused and expiring certificates.
func wrongCertificate(v *View) []Finding {
	list := ownCertificates(v)
	var left []brokenLink
	for _, o := range v.brokenLinks() {
		if !o.aboutCertificates() {
			continue
		}
		known := slices.IndexFunc(list, func(f Finding) bool {
			return f.Severity == Error && (f.Nodes[0] == o.to.ID || f.Nodes[0] == o.from.ID)
		})
		if known < 0 {
			left = append(left, o)
		} else if o.text != "" {
			list[known].saw("node %d cannot send to node %d: %s", o.from.ID, o.to.ID, o.text)
		}
	}
	for len(left) > 0 {
		at := v.suspects(left)
		list = append(list, distrustFinding(at, left))
		left = slices.DeleteFunc(left, func(o brokenLink) bool {
			return slices.Contains(at, o.from) || slices.Contains(at, o.to)
		})
	}
	return list
}

// ownCertificates returns the problems that nodes report about their own files, at most one Error
// and one Warning for each node.
func ownCertificates(v *View) (list []Finding) {
	for _, r := range v.answered() {
		now := time.Unix(0, r.Node.Status.Time)
		wrong := r.finding(Error, "wrong_certificate", "the certificate of node %d is not valid: new "+
			"connections with it fail", r.ID)
		soon := r.finding(Warning, "certificate_ends", "a certificate of node %d ends within 30 days; "+
			"then its connections fail", r.ID)
		for _, c := range r.Node.Status.Certificates {
			if c.Clients {
				if c.Clients = false; slices.Contains(r.peerCertificates(), c) {
					continue // peers and clients share the file
				}
			}
			ends, err := time.Parse(time.RFC3339, c.Ends)
			f := &soon
			switch {
			case c.Error != "":
				f = &wrong
				f.saw("%s: %s", c.File, c.Error)
			case err == nil && ends.Sub(now) < secure.ExpiryWarning:
				f.saw("%s ends at %s", c.File, c.Ends)
			default:
				continue
			}
			f.next("on its machine: put a new certificate into %s; it is read without a restart", c.File)
		}
		for _, f := range []Finding{wrong, soon} {
			if len(f.Evidence) > 0 {
				list = append(list, f)
			}
		}
	}
	return list
}

// suspects returns the nodes with the most broken links: a node with a foreign certificate is
// refused by all others, and refuses theirs. It never returns the leader.
func (v *View) suspects(brokenLinks []brokenLink) (list []*Replica) {
	points := map[*Replica]int{}
	for _, o := range brokenLinks {
		points[o.from]++
		points[o.to]++
	}
	delete(points, v.Leader)
	most := 0
	for _, n := range points {
		most = max(most, n)
	}
	for _, r := range v.Replicas {
		if points[r] == most {
			list = append(list, r)
		}
	}
	return list
}

// distrustFinding returns the finding about nodes whose certificates others refuse.
func distrustFinding(about []*Replica, brokenLinks []brokenLink) Finding {
	text := names(about) + " and others refuse each other's certificates"
	if len(about) == 1 {
		text = fmt.Sprintf("node %d and the others refuse each other's certificates", about[0].ID)
	}
	f := finding(Error, "wrong_certificate", about, "%s", text)
	for _, o := range brokenLinks {
		if o.text != "" && (slices.Contains(about, o.from) || slices.Contains(about, o.to)) {
			f.saw("node %d cannot send to node %d: %s", o.from.ID, o.to.ID, o.text)
		}
	}
	for _, r := range about {
		where := "the file of its flag for tls.cert"
		if r.reportsCertificates() && r.hasCertificates() {
			where = r.peerCertificates()[0].File
			f.saw("node %d has %s", r.ID, where)
		}
		f.next("on the machine of node %d: put a certificate for the name node-%d, signed by the "+
			"authority of the others, into %s", r.ID, r.ID, where)
		if r.reportsCertificates() && len(r.peerCertificates()) > 1 {
			f.next("there, too: have the authority of the others in %s", r.peerCertificates()[1].File)
		}
	}
	return f
}
