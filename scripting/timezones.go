package scripting

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// maxRelease bounds the name of a release in a command, in bytes.
const maxRelease = 16

func hasZoneRules(m *Machine) bool { return m.state.Writer.Rules.ZoneRules }

// updateZones executes the command @timezones.
func updateZones(m *Machine, e *core.Entry, a *requests.Arguments) (core.Result, error) {
	release, packed := a.Text(maxRelease), a.Text(libraries.MaxZoneRules)
	allowsOlder := a.Next(value.Bool).Bool
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	was := stored.ZoneRulesIn(m.state.Live)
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
	changed, kept, count := compareZones(was.All(), zones)
	if count > libraries.MaxZones {
		return script.Failed(Refused, fmt.Sprintf("the machine would have %d zones, want at most %d",
			count, libraries.MaxZones)), nil
	}
	answer := stored.ReplyWithFrozen(m.state.Writer, map[string]any{
		"release": release, "previous": was.Release(), "changed": changed, "kept": kept,
	})
	if len(changed) == 0 && release == was.Release() {
		return answer, nil
	}
	if failure := storeZones(&m.state, release, e.Index, zones, changed); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	m.zoneUse.publish(&m.state, m.installed.Load().Text)
	now := e.Time / 1e6
	err = m.state.Effects.Replan(now, func(c *effects.Schedule, after int64) (int64, error) {
		if c.Version == 1 || !slices.Contains(changed, any(c.Zone)) {
			return 0, nil
		}
		return moveTime(c, was.Of(c.Version), script.ZonesIn(m.state.Live, c.Version), after, now)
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
	a *current.State, release string, index core.Index, zones map[string]string, changed []any,
) *core.Failure {
	room, collections := a.Room(), a.Space.Names()
	if !slices.Contains(collections, script.ZonesName) {
		collections = append(collections, script.ZonesName)
	}
	undo, err := a.Space.Arrange(collections)
	if err != nil {
		return script.Failed(Refused, err.Error()).Failure
	}
	at := slices.Index(collections, script.ZonesName)
	head := value.AppendString(value.AppendArray(nil, 2), release)
	a.Space.Set(at, state.StringKey(nil, ""), value.AppendNumber(head, float64(index)))
	for _, zone := range changed {
		var val []byte
		name := zone.(string)
		if zones[name] != libraries.BaseZone(name) {
			val = value.AppendString(nil, zones[name])
		}
		a.Space.Set(at, state.StringKey(nil, name), val)
	}
	failure := a.Exceeds(room)
	if failure != nil {
		a.Space.Rollback(0)
		undo()
	}
	a.Space.Commit()
	a.Live = a.Space.Live()
	return failure
}

// followZoneRules moves the timer of each schedule to which the running script only gives other
// zone rules, because it has another version of the library time.
func followZoneRules(a *current.State, now int64) error {
	return a.Effects.Replan(now, func(c *effects.Schedule, after int64) (int64, error) {
		for _, next := range a.Writer.Schedules {
			if next.Command == c.Command && next.Cron == c.Cron && next.Zone == c.Zone &&
				next.Version != c.Version {
				from := script.ZonesIn(a.Live, c.Version)
				c.Version = next.Version
				return moveTime(c, from, script.ZonesIn(a.Live, c.Version), after, now)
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

// noteRelease describes the command @timezones for the audit trail.
func noteRelease(_ string, a *requests.Arguments) string {
	return "timezones update " + a.Text(maxRelease)
}

// zoneUse tells other goroutines which zones the running script uses, and by which rules. It is not
// replicated.
type zoneUse struct{ current atomic.Pointer[usedZones] }

type usedZones struct {
	release string
	rules   libraries.Zones
	names   *sync.Map // see script.TimeZones.Used
}

// TimeZones describes the zone rules of the running script, or returns nil if that uses no zone but
// UTC. It may be called from any goroutine.
func (u *zoneUse) TimeZones() *core.TimeZoneStatus {
	now := u.current.Load()
	if now == nil {
		return nil
	}
	digests := map[string]string{}
	for name := range now.names.Range {
		digests[name.(string)] = now.rules.Digest(name.(string))
	}
	if len(digests) == 0 {
		return nil
	}
	return &core.TimeZoneStatus{Release: now.release, IsFrozen: now.rules.Version == 1, InUse: digests}
}

// publish is called when the script or the rules have changed. The zones of schedules count as
// used, and so do those that the text of a script with the library time has in quotes.
func (u *zoneUse) publish(a *current.State, text []byte) {
	s := a.Writer
	if s.TimeZones.Version == 0 && len(s.Schedules) == 0 {
		u.current.Store(nil)
		return
	}
	z := stored.ZoneRulesIn(a.Live)
	now := &usedZones{z.Release(), z.Of(2), s.TimeZones.Used}
	if stored.HasFrozenZones(s) {
		now.release, now.rules = libraries.FrozenRelease, z.Of(1)
	}
	finder := now.rules
	finder.OnUse = func(name string) { now.names.Store(name, nil) }
	for _, c := range s.Schedules {
		_ = finder.Check(c.Zone) // it is known
	}
	if s.TimeZones.Version > 0 {
		for word := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '"' || r == '\'' }) {
			if libraries.IsZoneName(script.Text(word)) {
				_ = finder.Check(script.Text(word)) // most are no zones
			}
		}
	}
	u.current.Store(now)
}

// zoneError is the error of a local script with a schedule whose zone the program lacks.
type zoneError struct {
	*ScriptError
	zone string
}

func (e *zoneError) Unwrap() []error { return []error{e.ScriptError, zoneinfo.ErrUnknownZone} }

// checkLocalZones returns an error if a new machine would lack the zone of a schedule.
func checkLocalZones(file string, s *script.Script) *zoneError {
	c, err := stored.UnknownZone(s, stored.ZoneRules{})
	if err == nil {
		return nil
	}
	return &zoneError{&ScriptError{File: file, Line: s.TimeZones.Line, Message: err.Error()}, c.Zone}
}

// isOnHost reports whether this host knows the zone. The log may then have brought its rules.
func (e *zoneError) isOnHost() bool {
	host, err := zoneinfo.Host()
	return err == nil && host.Digest(e.zone) != ""
}
