package sim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// stepsCounter counts what happens to machines/application.lua while a build or a conversion is
// half done. It checks nothing.
type stepsCounter struct {
	Bystander
	before map[core.NodeID]halfDone // after the last batch of each host
}

// halfDone says which kinds of work have passed some rows and not all.
type halfDone struct{ build, conversion bool }

func newStepsCounter() Observer { return &stepsCounter{before: map[core.NodeID]halfDone{}} }

func halfDoneAt(h *Host) halfDone {
	if h.w.application == nil || h.Machine == nil || !h.Machine.IsWorking() {
		return halfDone{}
	}
	query, _ := scripting.EncodeProgress() // it has no arguments
	progress := fieldsOf(new(h.Machine.Query(query)))
	has := func(kind string) bool {
		list, _ := progress[kind].([]any)
		for _, element := range list {
			work, _ := element.(map[string]any)
			if done := integer(work["done"]); done > 0 && done < integer(work["rows"]) {
				return true
			}
		}
		return false
	}
	return halfDone{has("builds"), has("conversions")}
}

// Started implements Observer.
func (c *stepsCounter) Started(h *Host) { c.Restored(h) }

// Restored implements Observer.
func (c *stepsCounter) Restored(h *Host) {
	c.before[h.ID] = halfDoneAt(h)
	c.count(h, featureRestoredInBuild, featureRestoredInConversion)
}

// Applied implements Observer. It looks at the first entry of the batch.
func (c *stepsCounter) Applied(h *Host, entries []core.Entry, results []core.Result) {
	if h.w.application == nil || len(entries) == 0 {
		return
	}
	if was := c.before[h.ID]; was != (halfDone{}) && results[0].Failure == nil {
		cancel, _ := scripting.EncodeCancel() // it has no arguments
		switch name := decodeCall(entries[0].Data, "", nil).name; {
		case name == "move":
			c.count(h, featureMovedInBuild, featureMovedInConversion)
		case name == reserved.Push:
			c.count(h, featurePushedInBuild, featurePushedInConversion)
		case name == reserved.Rollback:
			c.count(h, featureRolledBackInBuild, featureRolledBackInConversion)
		case was.build && string(entries[0].Data) == string(cancel):
			h.w.countFeature(featureCancelled)
		}
	}
	c.before[h.ID] = halfDoneAt(h)
}

func (c *stepsCounter) count(h *Host, inBuild, inConversion feature) {
	if c.before[h.ID].build {
		h.w.countFeature(inBuild)
	}
	if c.before[h.ID].conversion {
		h.w.countFeature(inConversion)
	}
}
