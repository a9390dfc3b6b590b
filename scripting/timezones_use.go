package scripting

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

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
func (u *zoneUse) publish(a *active, text []byte) {
	s := a.writer
	if s.TimeZones.Version == 0 && len(s.Schedules) == 0 {
		u.current.Store(nil)
		return
	}
	z := zoneRulesIn(a.live)
	now := &usedZones{z.Release(), z.of(2), s.TimeZones.Used}
	if hasFrozenZones(s) {
		now.release, now.rules = libraries.FrozenRelease, z.of(1)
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
	c, err := unknownZone(s, zoneRules{})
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
