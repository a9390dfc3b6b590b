package language

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// timeName is the library whose functions take zone rules besides their arguments.
const timeName = "time"

// linkTime returns a version of the library time that computes with the rules of the machine.
func (k *linker) linkTime(s *interpreter, f *lua.Frame, version int) core.Library {
	if version > 1 && len(s.Names()) >= state.MaxCollections {
		f.Raisef("more than %d collections", state.MaxCollections)
	}
	s.TimeZones.Version = max(s.TimeZones.Version, version)
	file, rest, _ := strings.Cut(f.Where(), ":")
	line, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(rest), ":"))
	warn := func(name, format string, args ...any) {
		k.timeWarnings[version-1] = bundle.Warn(name, file, line, fmt.Sprintf(format, args...))
	}
	if version == 1 && s.Rules.ZoneRules {
		warn("old-zones", "version 1 of the library time keeps the zone rules of %s, which are out of "+
			"date; write library(\"time\", 2)", libraries.FrozenRelease)
	}
	stored := func(zone string) string { return s.Script.StoredZone(zone) }
	return libraries.Zones{Version: version, Stored: stored, OnUse: func(zone string) {
		if used := s.TimeZones.Used; used != nil {
			used.LoadOrStore(zone, nil)
		}
		if version > 1 && s.vm.Loading() {
			warn("zone-at-load", "the script computes with the zone %s while it loads, where the rules "+
				"are always those of %s; do that in a function", zone, libraries.BaseRelease)
		}
	}}.Library()
}

// warnings returns the probable mistakes in the use of the library time.
func (k *linker) warnings() (all []*bundle.ScriptError) {
	for _, w := range k.timeWarnings {
		if w != nil {
			all = append(all, w)
		}
	}
	return all
}

// checkSchedule returns an error for a wrong expression or zone. With version 2 the machine checks
// the zone, because loading must not depend on its state.
func checkSchedule(c effects.Schedule) error {
	if c.Version > 1 && libraries.IsZoneName(c.Zone) {
		c.Zone = ""
	}
	_, err := libraries.Zones{Version: c.Version}.Next(c.Cron, scheduleProbe, c.Zone)
	return err
}
