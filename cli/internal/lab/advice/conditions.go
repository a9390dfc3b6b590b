package advice

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// holds answers a condition truthfully. The operator agrees to every choice.
func holds(o *operator, c *diagnose.Condition, persists bool) bool {
	if c == nil {
		return true
	}
	all := func(is func(*host) bool) bool {
		return !slices.ContainsFunc(c.Nodes, func(id core.NodeID) bool { return !is(o.host(id)) })
	}
	switch c.Name {
	case "persists":
		return persists
	case "refuses":
		return slices.ContainsFunc(o.about(diagnose.Step{Nodes: c.Nodes}), func(h *host) bool {
			return h.exit != nil
		})
	case "disks_lost":
		return all(func(h *host) bool {
			isSeen := h.Node != nil && !h.isUnreached  // one that is cut off may have intact replicas
			isLeftOver := h.isRemoved && h.Node == nil // an earlier remedy reads it, if it has more
			isCertain := h.isEmpty || isSeen
			isLost := h.isHarmed && h.spare == nil && isCertain
			return h.isRetired || isLeftOver || isLost
		})
	case "dir_gone":
		return all(func(h *host) bool { return h.isEmpty })
	case "data_kept":
		return all(func(h *host) bool { return !h.isEmpty && !h.isHarmed })
	case "unasked":
		return !o.way.asks(o.about(diagnose.Step{Nodes: c.Nodes})...)
	case "hosts_gone":
		return all(func(h *host) bool { return h.isRetired })
	}
	return c.Name == "chosen"
}

// isPossible reports whether a remedy does something, and the operator can take all its steps.
func isPossible(o *operator, r diagnose.Remedy) (doesSomething bool) {
	for _, s := range r.Steps {
		some := func(is func(*host) bool) bool { return slices.ContainsFunc(o.about(s), is) }
		switch {
		case acts[s.Act] == nil,
			s.Act == "start_node" && len(r.Steps) == 1 && !some(o.canStart) && !o.missesGateway(),
			// A node that has missed a removal may name a node that was stopped for ever.
			s.Act == "start_node" && s.Nodes != nil &&
				!some(func(h *host) bool { return !h.isRemoved || !h.isDismissed }),
			s.Act == "start_empty" && some(func(h *host) bool { return h.isRetired }),
			s.Act == "put_back" && !some(func(h *host) bool { return h.spare != nil }),
			s.Act == "replace_file" && !some(func(h *host) bool { return h.mend != nil }),
			s.Act == "restore" && slices.ContainsFunc(s.Command, isURL), // tally knows only its own files
			s.Act == "ask_there" && o.missesGateway(),                   // the endpoint is known to be right
			s.Act == "log_in" && o.way.hasToken:
			return false
		}
		doesSomething = doesSomething || s.Act != "look"
	}
	return doesSomething
}

func isURL(word string) bool { return strings.HasPrefix(word, "file://") }

// findLeftover completes a remedy that reads the directory of a removed node which the finding
// cannot name. It reports false unless such a node has the newest copy. Other remedies stay.
func (o *operator) findLeftover(r diagnose.Remedy) (_ diagnose.Remedy, ok bool) {
	at := slices.IndexFunc(r.Steps, func(s diagnose.Step) bool {
		return s.Nodes == nil && slices.Contains(s.Command, "--to-end")
	})
	if at < 0 {
		return r, true
	}
	machine, newest := r.Loses.Machines[0], new(host)
	for _, id := range o.IDs() {
		h := o.host(id)
		isLevelMember := h.holds[machine] == newest.holds[machine] && !h.isRemoved
		if h.holds[machine] > newest.holds[machine] || isLevelMember {
			newest = h
		}
	}
	if !newest.isRemoved {
		return r, false
	}
	nodes := []core.NodeID{newest.ID}
	r.Steps = slices.Insert(slices.Clone(r.Steps), at, diagnose.Step{Act: "stop_node", Nodes: nodes})
	r.Steps[at+1].Nodes = nodes
	return r, true
}

// canStart reports whether a node does not answer, and has its data directory.
func (o *operator) canStart(h *host) bool {
	return !o.answers(h) && !h.isEmpty && !h.isRetired && o.Node(h.ID) != nil
}

// missesGateway reports whether the operator has asked a gateway that does not run.
func (o *operator) missesGateway() bool { return o.way.isAtGateway() && !o.HasGateway() }

// isHarmless reports whether a remedy leaves the members and the data of other loads as they are.
// Such remedies must suffice as long as each machine has a majority of intact replicas.
func isHarmless(f diagnose.Finding, r diagnose.Remedy) bool {
	return r.Loses == nil && !slices.ContainsFunc(r.Steps, func(s diagnose.Step) bool {
		switch s.Act {
		case "run":
			return !slices.Contains([]string{
				"wrong_address", "not_upgraded", "machine_not_upgraded", "machine_full", "calls_fail",
				"call_fails",
			}, f.Cause)
		case "plan", "restore", "start_empty", "retire_node", "delete_data":
			return true
		}
		return false
	})
}

// ofScripts are the findings that the script of any load may cause, by its own work.
var ofScripts = []string{
	"function_crashes", "calls_fail", "call_fails", "calls_held", "calls_forbidden", "timers_held",
	"timers_lost", "conversion_stopped", "script_mismatch", "machine_full", "long_command",
	"webhook_fails", "webhook_refused", "service_shared", "routes_refused", "runs_given_up",
	"times_skipped", "timezones_old", "visitors_unlimited",
}

// isOfOthers reports whether another part answers for a finding. The operator leaves it alone.
func (o *operator) isOfOthers(f diagnose.Finding) bool {
	switch {
	case f.Cause == o.due:
		return false
	case f.Cause == fewReplicas: // see awaitReplicas; a gate cannot wait that long
		return !o.isHeldUp
	case f.Cause == "history_short" && !o.isIntact(): // a new replica may have more by now
		return true
	case f.Cause == "not_upgraded": // other loads may count on their feature level
		return o.hasOtherLoads("writes", "apis")
	case f.Cause == "service_missing" && slices.ContainsFunc(o.about(diagnose.Step{Nodes: f.Nodes}),
		func(h *host) bool { return h.lacksService }):
		return false
	case f.Cause == "disk_low" &&
		slices.ContainsFunc(o.about(diagnose.Step{Nodes: f.Nodes}), (*host).isFilled):
		return false
	case slices.Contains(ofScripts, f.Cause) && o.hasOtherLoads():
		return !slices.ContainsFunc(f.Machines, o.tally.has)
	}
	return o.Explains(f)
}
