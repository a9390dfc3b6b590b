package scripting

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The zone rules of a machine are libraries.BaseRelease, which is frozen with version 9 of the
// language, and the rows of script.ZonesName, which replace zones or add some. So they follow from
// the state alone. No command removes a zone: stored data and earlier scripts may name it.

// maxRelease bounds the name of a release in a command, in bytes.
const maxRelease = 16

// zoneRules is a copy of the rows of script.ZonesName.
type zoneRules struct {
	release string
	index   core.Index        // of the entry that brought them; zero: none has
	stored  map[string]string // the encoded rules of each zone that has a row
}

// zoneRulesIn returns the rules of a state.
func zoneRulesIn(v *state.View) zoneRules {
	z := zoneRules{release: libraries.BaseRelease, stored: map[string]string{}}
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

// checkRestoredZones returns an error unless a command can have stored the rules of a state, and
// they have the zones of the schedules.
func checkRestoredZones(s *script.Script, space *state.Space) error {
	z := zoneRulesIn(space.Live())
	if !libraries.IsRelease(z.release) || len(z.stored) > libraries.MaxZones {
		return fmt.Errorf("%w: %d zones of the release %.20q", state.ErrFormat, len(z.stored), z.release)
	}
	for name, encoded := range z.stored {
		if err := libraries.CheckZone(name, encoded); err != nil {
			return fmt.Errorf("%w: %w", state.ErrFormat, err)
		}
	}
	if _, err := unknownZone(s, z); err != nil {
		return fmt.Errorf("%w: %w", state.ErrFormat, err)
	}
	return nil
}

// Release returns the name of the release that the rules are from.
func (z zoneRules) Release() string { return z.release }

// Index returns the index of the entry that brought the rules, or zero.
func (z zoneRules) Index() core.Index { return z.index }

// of returns the rules for a version of the library time.
func (z zoneRules) of(version int) libraries.Zones {
	stored := func(name string) string { return z.stored[name] }
	return libraries.Zones{Version: version, Stored: stored}
}

// all returns the encoded rules of each zone.
func (z zoneRules) all() map[string]string {
	all := map[string]string{}
	for _, name := range libraries.BaseZones() {
		all[name] = libraries.BaseZone(name)
	}
	maps.Copy(all, z.stored)
	return all
}

func hasZoneRules(m *Machine) bool { return m.writer.Rules.ZoneRules }

// updateZones executes the command @timezones.
func updateZones(m *Machine, e *core.Entry, a *arguments) (core.Result, error) {
	release, packed := a.text(maxRelease), a.text(libraries.MaxZoneRules)
	allowsOlder := a.next(value.Bool).Bool
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	was := zoneRulesIn(m.live)
	zones, err := libraries.UnpackZones(packed)
	switch {
	case err != nil:
		return script.Failed(BadArguments, names.TimeZones+": "+err.Error()), nil
	case !libraries.IsRelease(release):
		return script.Failed(BadArguments, names.TimeZones+": the release is not a name such as "+
			libraries.BaseRelease), nil
	case libraries.IsOlderRelease(release, was.Release()) && !allowsOlder:
		return script.Failed(Version, fmt.Sprintf("the zone rules of %s are older than those of %s, "+
			"which are in force; --allow-older installs them", release, was.Release())), nil
	}
	changed, kept, count := compareZones(was.all(), zones)
	if count > libraries.MaxZones {
		return script.Failed(Refused, fmt.Sprintf("the machine would have %d zones, want at most %d",
			count, libraries.MaxZones)), nil
	}
	answer := replyWithFrozen(m.writer, map[string]any{
		"release": release, "previous": was.Release(), "changed": changed, "kept": kept,
	})
	if len(changed) == 0 && release == was.Release() {
		return answer, nil
	}
	if failure := storeZones(&m.active, release, e.Index, zones, changed); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	m.zoneUse.publish(&m.active, m.installed.Load().Text)
	now := e.Time / 1e6
	err = m.effects.Replan(now, func(c *effects.Schedule, after int64) (int64, error) {
		if c.Version == 1 || !slices.Contains(changed, any(c.Zone)) {
			return 0, nil
		}
		return moveTime(c, was.of(c.Version), script.ZonesIn(m.live, c.Version), after, now)
	})
	if err != nil {
		return core.Result{}, fmt.Errorf("move the schedules at index %d: %w", e.Index, err)
	}
	return answer, nil
}

// compareZones returns the names of the zones that an update changes or adds, and of those that it
// lacks, both ascending; and the number of zones after it.
func compareZones(old, update map[string]string) (changed, kept []any, count int) {
	all := maps.Clone(old)
	maps.Copy(all, update)
	changed, kept = []any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if encoded, ok := update[name]; !ok {
			kept = append(kept, name)
		} else if encoded != old[name] {
			changed = append(changed, name)
		}
	}
	return changed, kept, len(all)
}

// storeZones writes a release and its changed zones, and commits. After a failure the state is as
// before.
func storeZones(
	a *active, release string, index core.Index, zones map[string]string, changed []any,
) *core.Failure {
	room, collections := a.room(), a.space.Names()
	if !slices.Contains(collections, script.ZonesName) {
		collections = append(collections, script.ZonesName)
	}
	undo, err := a.space.Arrange(collections)
	if err != nil {
		return script.Failed(Refused, err.Error()).Failure
	}
	at := slices.Index(collections, script.ZonesName)
	head := value.AppendString(value.AppendArray(nil, 2), release)
	a.space.Set(at, state.StringKey(nil, ""), value.AppendNumber(head, float64(index)))
	for _, zone := range changed {
		var val []byte
		name := zone.(string)
		if zones[name] != libraries.BaseZone(name) {
			val = value.AppendString(nil, zones[name])
		}
		a.space.Set(at, state.StringKey(nil, name), val)
	}
	failure := a.exceeds(room)
	if failure != nil {
		a.space.Rollback(0)
		undo()
	}
	a.space.Commit()
	a.live = a.space.Live()
	return failure
}

// followZoneRules moves the timer of each schedule to which the running script only gives other
// zone rules, because it has another version of the library time.
func followZoneRules(a *active, now int64) error {
	return a.effects.Replan(now, func(c *effects.Schedule, after int64) (int64, error) {
		for _, next := range a.writer.Schedules {
			if next.Command == c.Command && next.Cron == c.Cron && next.Zone == c.Zone &&
				next.Version != c.Version {
				from := script.ZonesIn(a.live, c.Version)
				c.Version = next.Version
				return moveTime(c, from, script.ZonesIn(a.live, c.Version), after, now)
			}
		}
		return 0, nil
	})
}

// moveTime is an effects.Move from one set of rules to another.
func moveTime(c *effects.Schedule, from, to libraries.Zones, after, now int64) (int64, error) {
	due, err := from.Next(c.Cron, after, c.Zone)
	if err != nil {
		return 0, err
	}
	return from.Move(to, c.Cron, c.Zone, due, now)
}

// unknownZone returns the first schedule of a script whose zone the rules lack, with the error.
func unknownZone(s *script.Script, rules zoneRules) (effects.Schedule, error) {
	for _, c := range s.Schedules {
		if err := rules.of(c.Version).Check(c.Zone); err != nil {
			return c, fmt.Errorf("schedules.%s: %w", c.Command, err)
		}
	}
	return effects.Schedule{}, nil
}

// timeZones answers the query @timezones.
func (v *view) timeZones(a *arguments) core.Result {
	wantsUpdate := a.Left() == 1 && a.next(value.Bool).Bool
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	if err := v.acquire(); err != nil {
		return script.Failed(Error, err.Error())
	}
	z := zoneRulesIn(v.v)
	answer := map[string]any{"release": z.Release(), "index": uint64(z.Index()), "zones": len(z.all())}
	if wantsUpdate && z.Index() != 0 {
		answer["update"] = string(z.update())
	}
	return replyWithFrozen(v.s, answer)
}

// update returns the command that gives these rules to a machine with libraries.BaseRelease.
func (z zoneRules) update() []byte {
	zones := map[string]string{"UTC": libraries.BaseZone("UTC")} // a command has at least one zone
	maps.Copy(zones, z.stored)
	command := value.AppendString(value.AppendArray(nil, 4), names.TimeZones)
	command = value.AppendString(value.AppendString(command, z.release), libraries.PackZones(zones))
	return value.AppendBool(command, libraries.IsOlderRelease(z.release, libraries.BaseRelease))
}

// replyWithFrozen is requests.Reply, with the release that a script has in place of the machine's,
// if any.
func replyWithFrozen(s *script.Script, answer map[string]any) core.Result {
	if hasFrozenZones(s) {
		answer["frozen"] = libraries.FrozenRelease
	}
	return reply(answer)
}

// hasFrozenZones reports whether a script has only the rules of version 1 of the library time.
func hasFrozenZones(s *script.Script) bool { return !s.Rules.ZoneRules || s.TimeZones.Version == 1 }

// noteRelease describes the command @timezones for the audit trail.
func noteRelease(_ string, a *arguments) string { return "timezones update " + a.text(maxRelease) }
