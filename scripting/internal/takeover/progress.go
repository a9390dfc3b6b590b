package takeover

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// ProgressOf returns the builds and conversions of a state. failure describes one that has stopped.
func ProgressOf(v *state.View, failure func(script.Conversion) string) (p deploy.Progress) {
	names := v.Names()
	workOn := func(collection, next string) deploy.Work {
		number := slices.Index(names, collection)
		done, _ := v.Place(state.Order{Number: number}, next)
		return deploy.Work{Collection: collection, Rows: int64(v.Len(number)), Done: int64(done)}
	}
	builds, _ := BuildsIn(v) // Restore has checked them
	for _, b := range builds {
		p.Builds = append(p.Builds, deploy.Build{
			Work: workOn(b.collection, b.next), Order: b.name, Target: b.target, IsComplete: b.IsComplete(),
		})
	}
	for at, name := range names {
		name, ok := strings.CutSuffix(name, script.Converting)
		if !ok || !slices.Contains(names, name) {
			continue
		}
		if c, ok := script.New().ConversionIn(v, at); ok {
			one := deploy.Conversion{Work: workOn(name, c.Next)}
			if IsStopped(v, slices.Index(names, name), c) {
				one.Key, one.Failure = script.ShownKey(c.Next), failure(c)
			}
			p.Conversions = append(p.Conversions, one)
		}
	}
	return p
}

// ReplyWithProgress answers with ProgressOf, and both lists also if they are empty.
func ReplyWithProgress(v *state.View, failure func(script.Conversion) string) core.Result {
	p := ProgressOf(v, failure)
	return requests.ReplyWith(map[string]any{
		"builds":      append([]deploy.Build{}, p.Builds...),
		"conversions": append([]deploy.Conversion{}, p.Conversions...),
	})
}
