package diagnose

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// reportingSettings returns the members that report their issuers and their zone.
func (v *View) reportingSettings() []*Replica {
	return slices.DeleteFunc(v.answeringMembers(), func(r *Replica) bool {
		return r.Node.Status.Issuers == nil
	})
}

var causeIssuersDiffer = declareCause(cause{
	name: "issuers_differ", severity: Warning, subject: subjectAccess,
	page:    "docs/operate/access.md#end-users-with-jwt-and-oidc",
	meaning: "The nodes configure a JWT issuer differently.",
})

// differentIssuers detects issuers that some members lack, or have with other settings.
func differentIssuers(v *View) (list []Finding) {
	members, all := v.reportingSettings(), map[string]bool{}
	for _, r := range members {
		for _, i := range r.Node.Status.Issuers {
			all[i.Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		seen := map[string][]*Replica{}
		for _, r := range members {
			settings := describeIssuer(r.Node.Status.Issuers, name)
			seen[settings] = append(seen[settings], r)
		}
		if len(seen) == 1 {
			continue
		}
		f := finding(Warning, causeIssuersDiffer, members, "the nodes differ in the issuer %s, so its "+
			"end users are refused or have other claims at some of them", name)
		if lacking := seen[noIssuer]; lacking != nil && len(seen) == 2 {
			f = finding(Warning, causeIssuersDiffer, lacking, "%s the issuer %s: its end users are "+
				"refused there", lack(lacking), name)
		}
		for _, settings := range slices.Sorted(maps.Keys(seen)) {
			f.saw("%s: %s", names(seen[settings]), settings)
		}
		f.advise(do(actReconfigure, "give all nodes a --config with the same [issuer.%s]; restart those "+
			"that change", name).at(f.Nodes...))
		list = append(list, f)
	}
	return list
}

// noIssuer is the description of an issuer that a node lacks.
const noIssuer = "not configured"

// describeIssuer returns the settings of one of the issuers of a node.
func describeIssuer(all []core.IssuerStatus, name string) string {
	for _, i := range all {
		if i.Name == name {
			text := fmt.Sprintf("url %q, audience %q, claims %q", i.URL, i.Audience, i.Claims)
			if i.AcceptClientID {
				text += ", accept_client_id"
			}
			return text
		}
	}
	return noIssuer
}

var causeZoneMissing = declareCause(cause{
	name: "zone_missing", severity: Warning, subject: subjectMachines,
	page:    "docs/operate/nodes.md#zones",
	meaning: "Only some nodes have a zone.",
})

// missingZones detects members without a zone beside members with one.
func missingZones(v *View) []Finding {
	members := v.reportingSettings()
	lacking := slices.DeleteFunc(slices.Clone(members), func(r *Replica) bool {
		return r.Node.Status.Zone != ""
	})
	if len(lacking) == 0 || len(lacking) == len(members) {
		return nil
	}
	f := finding(Warning, causeZoneMissing, lacking, "%s a zone, but other nodes have one",
		lack(lacking))
	f.saw("placement treats a node without a zone as a zone of its own, wherever its host is")
	f.advise(append([]Step{
		do(actReconfigure, "restart these nodes with").at(f.Nodes...).with("--zone NAME"),
	}, rebalance()...)...)
	return []Finding{f}
}
