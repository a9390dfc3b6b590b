package script

import (
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// ZonesName is the collection with the zone rules that differ from libraries.BaseRelease. A script
// that loads version 2 of time declares it. Other scripts keep it.
//
//	the name of a zone  ─> its encoded rules, as a string
//	the empty string    ─> [release, index of the entry that brought it]
const ZonesName = "@timezones"

// TimeZones is how a script uses zone rules.
type TimeZones struct {
	Version int // the newest of the library time that it has loaded; zero: none
	Line    int // for an error about the zone of a schedule

	// Used has the names of the zones that any interpreter of the script has found. It is not
	// replicated. It is nil in version 5 of the language, and without a machine.
	Used *sync.Map

	// Trial has the rules if the script is tried on a state that is not arranged for it.
	Trial *state.View

	at int // the number of ZonesName plus 1; zero: not known yet
}

// StoredZone returns the encoded rules of a zone in the state of the current call, or "". There is
// no state while the script loads.
func (s *Script) StoredZone(name string) string {
	z := &s.TimeZones
	switch {
	case z.Trial != nil:
		return ZonesIn(z.Trial, 2).Stored(name)
	case s.View == nil:
		return ""
	case z.at == 0:
		z.at = 1 + slices.Index(s.Names(), ZonesName)
	}
	return storedZone(s.View, z.at-1, name)
}

// ZonesIn returns the rules of a version of the library time in a state.
func ZonesIn(v *state.View, version int) libraries.Zones {
	return libraries.Zones{Version: version, Stored: func(name string) string {
		return storedZone(v, slices.Index(v.Names(), ZonesName), name)
	}}
}

// storedZone is StoredZone for a view. at is the number of ZonesName, or -1.
func storedZone(v *state.View, at int, name string) string {
	if at < 0 || name == "" {
		return ""
	}
	val, _ := v.Get(at, state.StringKey(nil, name))
	return ZoneOfRow(val)
}

// ZoneOfRow returns a copy of the encoded rules in a value of ZonesName.
func ZoneOfRow(val string) string {
	if val == "" {
		return ""
	}
	r := value.NewReader(Raw(val))
	t, _ := r.Next() // what is stored has been checked
	return string(t.Bytes)
}
