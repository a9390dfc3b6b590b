package whole

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// claim reports whether a finding is true of one of the nodes that it names.
type claim func(w *advisedWorld, y asking, s *site) bool

// claims has the claim of each finding that blames nodes.
var claims = map[string]claim{
	"down": (*advisedWorld).isSilent,
	"no_quorum": func(w *advisedWorld, y asking, s *site) bool {
		return w.isSilent(y, s) || s.isHarmed
	},
	"nobody_answers": (*advisedWorld).isSilent,
	"api_unreachable": func(w *advisedWorld, y asking, s *site) bool {
		// A node that has lost its log does not know the client addresses of the others.
		return w.isSilent(y, s) || !slices.Contains(y.endpoints, s) && y.endpoints[0].isHarmed
	},
	"denied": func(w *advisedWorld, y asking, s *site) bool {
		return !y.hasToken && s.Node != nil
	},
	"not_counted": func(_ *advisedWorld, _ asking, s *site) bool { return s.isHarmed },
	"set_back":    func(_ *advisedWorld, _ asking, s *site) bool { return s.isHarmed },
	"damaged":     func(_ *advisedWorld, _ asking, s *site) bool { return s.isHarmed },
	"removed": func(_ *advisedWorld, _ asking, s *site) bool {
		return s.isRemoved && s.Node != nil
	},
	"other_history":    func(_ *advisedWorld, _ asking, s *site) bool { return s.isRemoved },
	"issuer_no_keys":   func(w *advisedWorld, _ asking, _ *site) bool { return w.hasIssuerFailed },
	"service_missing":  func(_ *advisedWorld, _ asking, s *site) bool { return s.lacksService },
	"wrong_address":    func(_ *advisedWorld, _ asking, s *site) bool { return s.isAtOtherAddress() },
	"disk_full":        wasFilled,
	"disk_low":         wasFilled,
	"no_room":          wasFilled,
	"no_snapshots":     wasFilled,
	"function_crashes": func(w *advisedWorld, _ asking, _ *site) bool { return w.wasFlawed != "" },
	"webhook_missing":  func(_ *advisedWorld, _ asking, s *site) bool { return s.routes.lacksWebhook },
	"webhook_fails": func(_ *advisedWorld, _ asking, s *site) bool {
		return s.secret != senderSecret
	},
	"webhook_refused": func(w *advisedWorld, _ asking, _ *site) bool { return w.routeFails },
	"hosts_differ": func(w *advisedWorld, _ asking, _ *site) bool {
		return slices.ContainsFunc(w.members(), func(s *site) bool { return s.routes.shop != "" })
	},
	"routes_unserved": func(_ *advisedWorld, _ asking, s *site) bool {
		return s.routes.isClosed || s.routes.shop == "none"
	},
	"wrong_certificate": func(w *advisedWorld, y asking, s *site) bool {
		return s.hasBadTLS()
	},
	"certificate_ends": func(_ *advisedWorld, _ asking, s *site) bool {
		return time.Until(s.expires) < year/2
	},
	"clock_skew": func(w *advisedWorld, _ asking, _ *site) bool {
		return slices.ContainsFunc(w.known(), func(s *site) bool { return s.clock != 0 })
	},
}

func wasFilled(_ *advisedWorld, _ asking, s *site) bool { return s.wasFilled }

// passing are the findings that any fault or remedy may cause for a while, on any node.
var passing = []string{
	"no_leader", "machine_no_leader", "starting", "lagging", "not_ready", "not_promoted",
	"change_pending", "replica_fails", "replica_replaced", "survey_failed", "move_stuck",
	"drop_stuck", "unknown_replica", "calls_paused", "calls_fail", "machine_no_quorum", "not_asked",
	"issuer_keys_stale", "call_fails",
}

func isAboutLink(cause string) bool { return cause == "partition" || cause == "one_way" }

// isSilent reports whether a node cannot answer one who asks in some way, or its leader.
func (w *advisedWorld) isSilent(y asking, s *site) bool {
	switch {
	case s.Node == nil:
		return true
	case y.isHTTP:
		return w.isCut(y.endpoints[0].ID, s.ID) || w.hasBadLink(s) && y.endpoints[0].isHarmed
	}
	return w.isCut(0, s.ID)
}

// judge checks that a finding is true.
func (w *advisedWorld) judge(y asking, f diagnose.Finding) {
	w.judgeDeletions(f)
	isTrue := true
	switch claim := claims[f.Cause]; {
	case len(f.Remedies) == 0:
		w.violate(ruleCured, "%s has no remedy", f.Cause)
	case w.fork != nil && forkClaims[f.Cause] != nil:
		isTrue = forkClaims[f.Cause](w, f)
	case claim != nil:
		isTrue = !slices.ContainsFunc(f.Nodes, func(id core.NodeID) bool {
			return !claim(w, y, w.sites[id])
		})
	case f.Cause == "unreadable":
		isTrue = y.data.isEmpty
	case isAboutLink(f.Cause):
		isTrue = w.isCut(f.Nodes[0], f.Nodes[1])
	default:
		isTrue = slices.Contains(passing, f.Cause)
	}
	for _, name := range f.Machines {
		isTrue = isTrue && (slices.Contains(w.machines, name) || f.Cause == "unknown_replica")
	}
	if !isTrue {
		w.violate(ruleTrue, "%s %v: %s %q", f.Cause, f.Nodes, f.Text, f.Evidence)
	}
}

// judgeDeletions checks all remedies of a finding, not only the one that the operator follows: none
// may delete the only copy of a write without saying so.
func (w *advisedWorld) judgeDeletions(f diagnose.Finding) {
	for _, r := range f.Remedies {
		for _, step := range r.Steps {
			if step.Act != "delete_data" || r.Loses != nil {
				continue
			}
			for _, id := range step.Nodes {
				if sole := w.onlyOn(w.sites[id]); sole != nil {
					w.violate(ruleKept, "%s advises to delete the data of node %d, with the only copy of %v",
						f.Cause, id, sole)
				}
			}
		}
	}
}

// onlyOn returns the machines with an acknowledged write that only the disk of one host has.
func (w *advisedWorld) onlyOn(s *site) (machines []string) {
	for _, o := range w.known() {
		w.observe(o)
	}
	for _, name := range w.machines {
		if slices.ContainsFunc(w.written[name], func(e write) bool {
			return e.index <= s.holds[name] && !slices.ContainsFunc(w.known(), func(o *site) bool {
				return o != s && e.index <= o.holds[name]
			})
		}) {
			machines = append(machines, name)
		}
	}
	return machines
}

// judgeSilence checks that no fault is left that a report without findings would have to name.
// Faults that no report covers are then ended.
func (w *advisedWorld) judgeSilence() {
	if w.hasCrashed {
		w.violate(ruleCured, "nothing is said to be wrong, but a function of %s crashes", w.flawed)
	}
	w.flawed = "" // if it was, a restore has replaced the script
	for _, s := range w.members() {
		isReached := !w.isCut(0, s.ID)
		if s.Node == nil || isReached && (s.hasBadTLS() || s.lacksService || s.isFilled) ||
			isReached && !s.isLearner && s.isAtOtherAddress() && len(w.members()) > 1 { // else none dials
			w.violate(ruleCured, "nothing is said to be wrong, but node %d is %+v", s.ID, s)
		}
	}
	for _, s := range w.known() {
		if s.isRemoved { // no member knows it
			w.end(s)
			s.isRetired = true
		} else if w.authority != nil {
			w.renew(s)
			w.trust(s)
		}
		s.freeSpace()
		if s.lacksService {
			s.lacksService = false
			w.reboot(s)
			w.Pass(settleTime)
		}
	}
	w.synchronize(nil)
	w.repairServices(nil)
	if w.cuts != nil {
		w.setCuts(nil)
		w.Pass(settleTime)
	}
}
