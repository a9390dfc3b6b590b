package stored

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The zone rules of a machine are libraries.BaseRelease, which is frozen with version 9 of the
// language, and the rows of script.ZonesName, which replace zones or add some. So they follow from
// the state alone. No command removes a zone: stored data and earlier scripts may name it.

// ZoneRules is a copy of the rows of script.ZonesName.
type ZoneRules struct {
	release string
	index   core.Index        // of the entry that brought them; zero: none has
	stored  map[string]string // the encoded rules of each zone that has a row
}

// ZoneRulesIn returns the rules of a state.
func ZoneRulesIn(v *state.View) ZoneRules {
	z := ZoneRules{release: libraries.BaseRelease, stored: map[string]string{}}
	at := slices.Index(v.Names(), script.ZonesName)
	if at < 0 {
		return z
	}
	script.Walk(v, at, func(p state.Pair) {
		if name, _, _ := state.SplitKey(p.Key); name != "" {
			z.stored[strings.Clone(name)] = script.ZoneOfRow(p.Val)
			return
		}
		r := value.NewReader(script.Raw(p.Val))
		r.Array()
		release, _ := r.Text()
		index, _ := r.Next()
		z.release, z.index = string(release), core.Index(index.Number)
	})
	return z
}

// CheckZones returns an error if the zone rules of a restored state are malformed, or lack the zone
// of a schedule.
func CheckZones(s *script.Script, space *state.Space) error {
	z := ZoneRulesIn(space.Live())
	if !libraries.IsRelease(z.release) || len(z.stored) > libraries.MaxZones {
		return fmt.Errorf("%w: %d zones of the release %.20q", state.ErrFormat, len(z.stored), z.release)
	}
	for name, encoded := range z.stored {
		if err := libraries.CheckZone(name, encoded); err != nil {
			return fmt.Errorf("%w: %w", state.ErrFormat, err)
		}
	}
	if _, err := UnknownZone(s, z); err != nil {
		return fmt.Errorf("%w: %w", state.ErrFormat, err)
	}
	return nil
}

// Release returns the name of the release that the rules are from.
func (z ZoneRules) Release() string { return z.release }

// Index returns the index of the entry that brought the rules, or zero.
func (z ZoneRules) Index() core.Index { return z.index }

// Of returns the rules for a version of the library time.
func (z ZoneRules) Of(version int) libraries.Zones {
	stored := func(name string) string { return z.stored[name] }
	return libraries.Zones{Version: version, Stored: stored}
}

// All returns the encoded rules of each zone.
func (z ZoneRules) All() map[string]string {
	all := map[string]string{}
	for _, name := range libraries.BaseZones() {
		all[name] = libraries.BaseZone(name)
	}
	maps.Copy(all, z.stored)
	return all
}

// UnknownZone returns the first schedule of a script whose zone the rules lack, with the error.
func UnknownZone(s *script.Script, rules ZoneRules) (effects.Schedule, error) {
	for _, c := range s.Schedules {
		if err := rules.Of(c.Version).Check(c.Zone); err != nil {
			return c, fmt.Errorf("schedules.%s: %w", c.Command, err)
		}
	}
	return effects.Schedule{}, nil
}

// Update returns the command that gives these rules to a machine with libraries.BaseRelease.
func (z ZoneRules) Update() []byte {
	zones := map[string]string{"UTC": libraries.BaseZone("UTC")} // a command has at least one zone
	maps.Copy(zones, z.stored)
	command := value.AppendString(value.AppendArray(nil, 4), names.TimeZones)
	command = value.AppendString(value.AppendString(command, z.release), libraries.PackZones(zones))
	return value.AppendBool(command, libraries.IsOlderRelease(z.release, libraries.BaseRelease))
}

// ReplyWithFrozen is requests.Reply, with the release that a script has in place of the machine's,
// if any.
func ReplyWithFrozen(s *script.Script, answer map[string]any) core.Result {
	if HasFrozenZones(s) {
		answer["frozen"] = libraries.FrozenRelease
	}
	return requests.Reply(answer)
}

// HasFrozenZones reports whether a script has only the rules of version 1 of the library time.
func HasFrozenZones(s *script.Script) bool { return !s.Rules.ZoneRules || s.TimeZones.Version == 1 }
