package scripting

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// The reserved queries that accompany a push in steps.
const (
	progressQuery = "@progress" // nothing
	trialQuery    = "@trial"    // file, text, language, cursor; no text: for a rollback
)

// EncodeProgress makes the query that describes the work that runs in steps. It returns a map
// with the arrays builds and conversions. Their elements are maps of
// collection, rows and done, the number of rows that the steps have passed. A build also has order,
// target (the hash of the script that needs it) and complete. A conversion that has stopped has key
// and failure.
func EncodeProgress() ([]byte, error) { return EncodeCall(progressQuery) }

// progress answers progressQuery.
func (v *view) progress(a *arguments) core.Result {
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	return reply(progressOf(v.v, shownFailure))
}

// progressOf returns the builds and conversions of a state. failure describes one that has stopped.
func progressOf(v *state.View, failure func(script.Conversion) string) map[string]any {
	answer := map[string]any{"builds": []any{}, "conversions": []any{}}
	addProgress(answer, v, failure)
	return answer
}

// addProgress is progressOf for an answer that has other fields. It adds no empty lists.
func addProgress(answer map[string]any, v *state.View, failure func(script.Conversion) string) {
	names := v.Names()
	add := func(kind, collection, next string, about map[string]any) {
		number := slices.Index(names, collection)
		about["collection"], about["rows"] = collection, v.Len(number)
		about["done"], _ = v.Place(state.Order{Number: number}, next)
		list, _ := answer[kind].([]any)
		answer[kind] = append(list, about)
	}
	builds, _ := buildsIn(v) // Restore has checked them
	for _, b := range builds {
		add("builds", b.collection, b.next, map[string]any{
			"order": b.name, "target": b.target, "complete": b.IsComplete(),
		})
	}
	for at, name := range names {
		name, ok := strings.CutSuffix(name, script.Converting)
		if !ok || !slices.Contains(names, name) {
			continue
		}
		if c, ok := script.New().ConversionIn(v, at); ok {
			about := map[string]any{}
			if isStopped(v, slices.Index(names, name), c) {
				about["key"], about["failure"] = script.ShownKey(c.Next), failure(c)
			}
			add("conversions", name, c.Next, about)
		}
	}
}
