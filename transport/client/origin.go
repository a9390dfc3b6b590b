package client

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// Origin is the cluster and the history of an endpoint.
type Origin struct {
	Cluster core.ClusterID
	Name    string       // the cluster's name; empty: unknown
	History core.History // zero: the node has no history yet

	// With Config.Machine, History is the history of the machine, and Host is the history of the
	// cluster.
	Machine string
	Host    core.History
}

func originOf(w wire.Welcome, o wire.Origin) Origin {
	return Origin{w.Cluster, o.Name, o.History, o.Machine, o.Host}
}

// host returns the origin of the cluster of a machine.
func (o Origin) host() Origin { return Origin{Cluster: o.Cluster, Name: o.Name, History: o.Host} }

// String names the cluster, and its history if one is known.
func (o Origin) String() string {
	text := fmt.Sprintf("cluster %q", o.Name)
	if o.Name == "" {
		text = fmt.Sprintf("cluster %d", uint64(o.Cluster))
	}
	if o.Machine != "" {
		text = "machine " + o.Machine + " of " + text
	}
	if o.History.ID != 0 {
		text += fmt.Sprintf(" (history %v)", o.History.ID)
	}
	return text
}

// Fits reports whether two endpoints can belong together: they have the same history or, if one
// knows none, the same cluster, unless it is about to continue the history of the other.
func (o Origin) Fits(p Origin) bool {
	if o.History.ID != 0 && p.History.ID != 0 {
		return o.History.ID == p.History.ID
	}
	return o.Cluster == p.Cluster && !o.supersedes(p) && !p.supersedes(o)
}

// supersedes reports whether o's history descends from p's, or that of o's cluster does.
func (o Origin) supersedes(p Origin) bool {
	return o.History.DescendsFrom(p.History.ID) || o.Host.DescendsFrom(p.Host.ID)
}

// follows reports whether o can be the successor of p. If p has no history, any other origin can
// be. The successor of a machine is any that has its name in the same cluster.
func (o Origin) follows(p Origin) bool {
	if o.Machine != "" {
		return o.host().Fits(p.host()) || o.Host.ID != 0 && o.host().replaces(p.host())
	}
	return p.History.ID == 0 || o.History.ID != 0 && o.replaces(p)
}

// begins reports whether o is going to have a history that follows p's.
func (o Origin) begins(p Origin) bool { return o.History.ID == 0 && o.replaces(p) }

// replaces reports whether o's history descends from p's, or from the one that p's continues, as
// after a second restore of a backup.
func (o Origin) replaces(p Origin) bool {
	return o.History.DescendsFrom(p.History.ID) || o.History.DescendsFrom(p.History.After)
}

// Prevailing returns the origin of most endpoints, and by how many endpoints it leads; zero: there
// is a tie. A history does not count if a restore or a recovery has made another of it, which two
// endpoints name. A single one may be a trial at an outdated address. Under another cluster name,
// it counts as any other cluster. Under the same name, it ties with any number of old endpoints.
func Prevailing(origins []Origin) (best Origin, lead int) {
	origins = withoutSuperseded(origins)
	if isContested(origins) {
		return Origin{}, 0
	}
	votes := func(o Origin) (n int) {
		for _, p := range origins {
			if o.Fits(p) {
				n++
			}
			if o.History.ID == 0 && p.History.ID != 0 && o.Cluster == p.Cluster {
				return 0 // it would fit several that contradict each other
			}
		}
		return n
	}
	most := 0
	for _, o := range origins {
		if n := votes(o); n > most {
			best, most = o, n
		}
	}
	lead = most
	for _, o := range origins {
		if !o.Fits(best) {
			lead = min(lead, most-votes(o))
		}
	}
	return best, lead
}

// withoutSuperseded returns the origins that count for Prevailing.
func withoutSuperseded(all []Origin) []Origin {
	return slices.DeleteFunc(slices.Clone(all), func(o Origin) bool {
		return slices.ContainsFunc(all, func(p Origin) bool {
			return p.supersedes(o) && (!p.lineage().DescendsFrom(o.lineage().ID) || !p.isAloneIn(all))
		})
	})
}

// isContested reports whether the result of withoutSuperseded has a history and its descendant
// under one cluster name.
func isContested(origins []Origin) bool {
	return slices.ContainsFunc(origins, func(o Origin) bool {
		return slices.ContainsFunc(origins, func(p Origin) bool {
			return p.Cluster == o.Cluster && p.supersedes(o)
		})
	})
}

// isAloneIn reports whether no second one of some origins has the history of o's cluster.
func (o Origin) isAloneIn(all []Origin) bool {
	n := 0
	for _, p := range all {
		if p.Cluster == o.Cluster && p.lineage().ID == o.lineage().ID {
			n++
		}
	}
	return n < 2
}

// lineage returns the history of o's cluster.
func (o Origin) lineage() core.History { return cmp.Or(o.Host, o.History) }
