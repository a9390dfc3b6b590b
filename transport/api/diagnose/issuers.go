package diagnose

import (
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// keyTrouble is what is wrong with the keys of an issuer, at some nodes.
type keyTrouble struct {
	about []*Replica
	keys  []*core.IssuerKeys // of each
}

var (
	causeIssuerNoKeys = declareCause(cause{
		name: "issuer_no_keys", severity: errorOrWarning, subject: subjectAccess,
		page:    "docs/operate/access.md#end-users-with-jwt-and-oidc",
		meaning: "A node has no keys of a JWT issuer.",
	})
	causeIssuerKeysStale = declareCause(cause{
		name: "issuer_keys_stale", severity: Warning, subject: subjectAccess,
		page:    "docs/operate/access.md#end-users-with-jwt-and-oidc",
		meaning: "A node has failed to renew the keys of a JWT issuer for 10 s.",
	})
)

// issuerKeys detects nodes that have no keys of an issuer, or cannot renew them.
func issuerKeys(v *View) (list []Finding) {
	lacking, stale := map[string]keyTrouble{}, map[string]keyTrouble{}
	for _, r := range v.answeringMembers() {
		for _, i := range r.Node.Status.Issuers {
			k, into := i.Keys, stale
			if k == nil {
				continue
			}
			isLong := k.FailingMS >= failingFor.Milliseconds()
			isFirstFetch := k.FailingMS > 0 && k.Error == ""
			if k.Usable == 0 && (isLong || !isFirstFetch) {
				into = lacking
			} else if !isLong {
				continue
			}
			into[i.Name] = keyTrouble{append(into[i.Name].about, r), append(into[i.Name].keys, k)}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lacking)) {
		t, severity := lacking[name], Warning
		if t.about[0].Node.Status.Access {
			severity = Error
		}
		list = append(list, t.explain(name, finding(severity, causeIssuerNoKeys, t.about,
			"%s keys of the issuer %s: its end users are refused there", lack(t.about), name)))
	}
	for _, name := range slices.Sorted(maps.Keys(stale)) {
		t := stale[name]
		list = append(list, t.explain(name, finding(Warning, causeIssuerKeysStale, t.about,
			"%s cannot renew the keys of the issuer %s: tokens of a new key are refused there",
			names(t.about), name)))
	}
	return list
}

// explain adds the evidence and the remedies to a finding.
func (t keyTrouble) explain(issuer string, f Finding) Finding {
	round := func(ms int64) time.Duration {
		return (time.Duration(ms) * time.Millisecond).Round(time.Second)
	}
	for i, k := range t.keys {
		switch id := t.about[i].ID; {
		case k.Usable > 0:
			f.saw("node %d: %s; for %v; its keys last another %v", id, k.Error, round(k.FailingMS),
				round(k.ValidMS))
		case k.Error != "":
			f.saw("node %d: %s; for %v", id, k.Error, round(k.FailingMS))
		case k.FailingMS > 0:
			f.saw("node %d: the issuer has not answered for %v", id, round(k.FailingMS))
		case len(k.Ignored) > 0:
			f.saw("node %d: no published key can be used, such as %s", id, k.Ignored[0])
		default:
			f.saw("node %d: the issuer publishes no key", id)
		}
	}
	f.advise(do(actFixService, "make the issuer %s answer %s with usable keys", issuer,
		names(t.about)).at(f.Nodes...), askAgain("in 30 s"))
	f.adviseIf(persists(), do(actReconfigure, "correct url, keys_url or ca_file in [issuer.%s], and "+
		"restart these nodes one by one; a restart forgets the keys", issuer).at(f.Nodes...).stopping())
	return f
}
