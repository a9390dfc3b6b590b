package advice

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// gateTries is how often the operator asks a gate before turning to the other findings.
const gateTries = 3

// nodeByNode repeats each gate among some steps, with the step after it, for each node of that.
func nodeByNode(steps []diagnose.Step) (list []diagnose.Step) {
	for i, s := range steps {
		if i == 0 || steps[i-1].Act != "await_safe" || len(s.Nodes) < 2 {
			list = append(list, s)
			continue
		}
		for k, id := range s.Nodes {
			if k > 0 {
				list = append(list, steps[i-1])
			}
			one := s
			one.Nodes = []core.NodeID{id}
			list = append(list, one)
		}
	}
	return list
}

// awaitSafe waits for the gate of a planned stop.
func awaitSafe(o *operator, step diagnose.Step) error {
	passes := passesStatus
	if step.Command[1] == "ready" {
		passes = passesSafez
	}
	for range gateTries {
		if passes(o, step) {
			return nil
		}
		o.Pass(settleTime)
	}
	o.isHeldUp = true
	return errors.New("the gate does not pass")
}

// passesSafez sends the request of tidelock ready --safe, which cannot use the network in memory.
func passesSafez(o *operator, _ diagnose.Step) bool {
	return slices.ContainsFunc(o.running(), func(h *host) bool {
		request, err := http.NewRequest("GET", "http://"+h.API+"/safez", nil)
		o.Check(err)
		status, _, _ := send(o.Secure(o.console.dial), request) // zero after an error
		return status == http.StatusOK
	})
}

// passesStatus runs cluster status. It overlooks the errors that other parts answer for, because
// the operator must not cure those.
func passesStatus(o *operator, step diagnose.Step) bool {
	text, err := runPasted(o, append(paste(o, step), "--output", "json"))
	var s diagnose.Overview
	if json.Unmarshal([]byte(text), &s) != nil || s.Leader == 0 || len(s.Fragile) > 0 {
		return false
	}
	needsOnlyTolerance := strings.Contains(step.Text, "do not stop a voter")
	return err == nil || needsOnlyTolerance ||
		diagnose.Healthy(slices.DeleteFunc(s.Findings, o.isOfOthers))
}
