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
	answer := map[string]any{"builds": []any{}, "conversions": []any{}}
	v.addProgress(answer)
	return reply(answer)
}

// addProgress adds the builds and conversions to an answer.
func (v *view) addProgress(answer map[string]any) {
	names := v.v.Names()
	add := func(kind, collection, next string, about map[string]any) {
		number := slices.Index(names, collection)
		about["collection"], about["rows"] = collection, v.v.Len(number)
		about["done"], _ = v.v.Place(state.Order{Number: number}, next)
		list, _ := answer[kind].([]any)
		answer[kind] = append(list, about)
	}
	builds, _ := buildsIn(v.v) // Restore has checked them
	for _, b := range builds {
		add("builds", b.collection, b.next, map[string]any{
			"order": b.name, "target": b.target, "complete": b.next == state.BehindRank,
		})
	}
	for at, name := range names {
		name, ok := strings.CutSuffix(name, script.Converting)
		if !ok || !slices.Contains(names, name) {
			continue
		}
		if c, ok := script.New().ConversionIn(v.v, at); ok {
			about := map[string]any{}
			if isStopped(v.v, slices.Index(names, name), c) {
				about["key"], about["failure"] = script.ShownKey(c.Next), c.Failure
			}
			add("conversions", name, c.Next, about)
		}
	}
}
