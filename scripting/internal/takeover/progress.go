package takeover

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// ProgressOf returns the builds and conversions of a state. failure describes one that has stopped.
func ProgressOf(v *state.View, failure func(script.Conversion) string) map[string]any {
	answer := map[string]any{"builds": []any{}, "conversions": []any{}}
	AddProgress(answer, v, failure)
	return answer
}

// AddProgress is ProgressOf for an answer that has other fields. It adds no empty lists.
func AddProgress(answer map[string]any, v *state.View, failure func(script.Conversion) string) {
	names := v.Names()
	placed := func(collection, next string, about map[string]any) any {
		number := slices.Index(names, collection)
		about["collection"], about["rows"] = collection, v.Len(number)
		about["done"], _ = v.Place(state.Order{Number: number}, next)
		return about
	}
	var building, converting []any
	builds, _ := BuildsIn(v) // Restore has checked them
	for _, b := range builds {
		building = append(building, placed(b.collection, b.next, map[string]any{
			"order": b.name, "target": b.target, "complete": b.IsComplete(),
		}))
		answer["builds"] = building
	}
	for at, name := range names {
		name, ok := strings.CutSuffix(name, script.Converting)
		if !ok || !slices.Contains(names, name) {
			continue
		}
		if c, ok := script.New().ConversionIn(v, at); ok {
			about := map[string]any{}
			if IsStopped(v, slices.Index(names, name), c) {
				about["key"], about["failure"] = script.ShownKey(c.Next), failure(c)
			}
			converting = append(converting, placed(name, c.Next, about))
			answer["conversions"] = converting
		}
	}
}
