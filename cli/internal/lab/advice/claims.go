package advice

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// claim reports whether a finding is true of one of the nodes that it names.
type claim func(o *operator, y asking, h *host) bool

// claims has the claim of each finding that blames nodes.
var claims = map[string]claim{
	"down":           isSilent,
	"nobody_answers": isSilent,
	"no_quorum": func(o *operator, y asking, h *host) bool {
		return isSilent(o, y, h) || h.isHarmed
	},
	"api_unreachable": func(o *operator, y asking, h *host) bool {
		// A node that has lost its log does not know the client addresses of the others.
		return isSilent(o, y, h) || !slices.Contains(y.endpoints, h) && isAnyHarmed(o, y)
	},
	"unconfirmed": func(o *operator, y asking, h *host) bool {
		cannotConfirm := func(p *host) bool { return isSilent(o, y, p) || p.isHarmed || p.hasBadTLS() }
		return cannotConfirm(h) || h.isRemoved || o.hasBadLink(h) ||
			slices.ContainsFunc(o.known(), cannotConfirm)
	},
	"denied": func(_ *operator, y asking, h *host) bool { return !y.hasToken && h.Node != nil },

	"not_counted":   isHarmed,
	"set_back":      isHarmed,
	"damaged":       isHarmed,
	"removed":       ofHost(func(h *host) bool { return h.isRemoved && h.Node != nil }),
	"other_history": ofHost(func(h *host) bool { return h.isRemoved }),
	"wrong_address": ofHost((*host).isAtOtherAddress),

	"disk_full":    lacksSpace,
	"disk_low":     func(o *operator, _ asking, h *host) bool { return o.WasDiskLow(h.ID) },
	"no_room":      lacksSpace,
	"no_snapshots": lacksSpace,
	"memory_low":   lacksMemory,
	"stalled": func(o *operator, y asking, h *host) bool {
		return lacksSpace(o, y, h) || lacksMemory(o, y, h)
	},

	"replica_not_ready": isHindered,

	"wrong_certificate": ofHost((*host).hasBadTLS),
	"certificate_ends":  ofHost(func(h *host) bool { return time.Until(h.expires) < whole.Year/2 }),

	"service_missing": ofHost(func(h *host) bool { return h.lacksService }),
	"backup_missing":  ofHost(func(h *host) bool { return h.lacksBackups }),
	"webhook_missing": ofHost(func(h *host) bool { return h.lacksWebhook }),
	"webhook_fails":   ofHost(func(h *host) bool { return h.secret != senderSecret }),
	"routes_unserved": ofHost(func(h *host) bool { return h.lacksRoutes || h.routesTo == noMachine }),
}

// clusterClaims has the claims of the findings that blame no node, or any of several.
var clusterClaims = map[string]func(o *operator, y asking, f diagnose.Finding) bool{
	"partition": isAboutCut,
	"one_way":   isAboutCut,
	"unreadable": func(_ *operator, y asking, _ diagnose.Finding) bool {
		return y.data != nil && y.data.isEmpty
	},
	"gateway": func(_ *operator, y asking, _ diagnose.Finding) bool {
		return y.isAtGateway() && !y.isHTTP
	},
	fewReplicas:  ofCluster((*operator).mayLose),
	"clock_skew": ofCluster(hasWrongClock),
	"log_ahead":  ofCluster(hasWrongClock),

	"not_upgraded":         ofCluster(beganOld),
	"machine_not_upgraded": ofCluster(beganOld),

	"backup_fails":     ofCluster(func(o *operator) bool { return o.BackupDir != "" }), // or are late
	"machine_full":     ofCluster(func(o *operator) bool { return o.due == "machine_full" }),
	"issuer_no_keys":   ofCluster(func(o *operator) bool { return o.app.hasIssuerFailed }),
	"function_crashes": ofCluster(func(o *operator) bool { return o.app.wasFlawed }),
	"webhook_refused":  ofCluster(func(o *operator) bool { return o.app.routeFails }),
	"hosts_differ": ofCluster(func(o *operator) bool {
		return slices.ContainsFunc(o.members(), func(h *host) bool { return h.routesTo != "" })
	}),
}

// transient are the findings that any fault or remedy may cause for a while, on any node.
var transient = []string{
	"no_leader", "machine_no_leader", "starting", "lagging", "not_ready", "not_promoted",
	"change_pending", "replica_fails", "replica_replaced", "survey_failed", "move_stuck",
	"drop_stuck", "unknown_replica", "calls_paused", "calls_fail", "machine_no_quorum", "not_asked",
	"issuer_keys_stale", "call_fails",
}

func ofHost(is func(*host) bool) claim {
	return func(_ *operator, _ asking, h *host) bool { return is(h) }
}

func ofCluster(is func(*operator) bool) func(*operator, asking, diagnose.Finding) bool {
	return func(o *operator, _ asking, _ diagnose.Finding) bool { return is(o) }
}

func isHarmed(_ *operator, _ asking, h *host) bool { return h.isHarmed }

// isAnyHarmed reports whether the first node that is asked may have lost data.
func isAnyHarmed(o *operator, y asking) bool {
	if y.isAtGateway() {
		return slices.ContainsFunc(o.known(), func(h *host) bool { return h.isHarmed })
	}
	return y.endpoints[0].isHarmed
}

// lacksSpace allows for other loads, which may take much of a small disk.
func lacksSpace(o *operator, _ asking, h *host) bool {
	return h.wasFilled || h.Disk != nil && o.hasOtherLoads()
}

func lacksMemory(_ *operator, _ asking, h *host) bool { return h.wasSqueezed }

// isHindered reports whether a fault may keep the replicas of a node from serving, or has ended
// too recently for them to have caught up.
func isHindered(o *operator, _ asking, h *host) bool {
	return o.asked.Sub(o.changed) < rules.SettleTime || o.Truth.MayHinder(h.ID) ||
		!o.isIntact() || slices.ContainsFunc(o.known(), func(p *host) bool { return p.widen != nil })
}

// isSilent reports whether a node cannot answer one who asks in some way, or its leader.
func isSilent(o *operator, y asking, h *host) bool {
	switch {
	case !o.answers(h):
		return true
	case y.isAtGateway(): // which passes the request to any node, or knows only those that are down
		return h.isUnreached || o.hasBadLink(h) || len(o.running()) < len(o.members())
	case y.isHTTP:
		return o.isCut(y.endpoints[0].ID, h.ID) || o.hasBadLink(h) && isAnyHarmed(o, y)
	}
	return h.isUnreached
}

func isAboutCut(o *operator, _ asking, f diagnose.Finding) bool {
	return o.isCut(f.Nodes[0], f.Nodes[1])
}

func hasWrongClock(o *operator) bool {
	return slices.ContainsFunc(o.Truth.Nodes, func(n rules.Node) bool { return n.Clock != 0 })
}

func beganOld(o *operator) bool { return o.Has("old-level") }

// checkFinding checks that a finding is true, and has a guide and a few remedies.
func checkFinding(o *operator, y asking, f diagnose.Finding) {
	o.tally.checkDeletions(f)
	checkRemedies(o, f)
	n := len(f.Remedies)
	o.demand(ruleCured, "remedies", n > 0 && n <= diagnose.MaxRemedies && f.Guide != "",
		"%s has %d remedies, and the guide %q", f.Cause, n, f.Guide)
	isKnown := !slices.ContainsFunc(f.Machines, func(name string) bool {
		return name != core.DefaultMachine && !o.tally.has(name)
	})
	isKnown = isKnown || f.Cause == "unknown_replica" || !o.mayLose() // other parts have machines
	o.demand(ruleTrue, "findings", isTrue(o, y, f) && isKnown, "%v says %s %v: %s %q", y, f.Cause,
		f.Nodes, f.Text, f.Evidence)
}

func isTrue(o *operator, y asking, f diagnose.Finding) bool {
	if o.fork != nil {
		if isTrue, ok := o.fork.isTrue(f); ok {
			return isTrue
		}
	}
	if claim := clusterClaims[f.Cause]; claim != nil {
		return claim(o, y, f)
	}
	if claim := claims[f.Cause]; claim != nil {
		return !slices.ContainsFunc(f.Nodes, func(id core.NodeID) bool {
			return id != 0 && !claim(o, y, o.host(id))
		})
	}
	return slices.Contains(transient, f.Cause)
}
