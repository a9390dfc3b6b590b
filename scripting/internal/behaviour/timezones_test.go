package behaviour

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

const (
	tokyo    = "Asia/Tokyo" // 9 hours ahead of UTC
	oneHour  = 3600
	withTime = `local time = library("time", 2)`
)

// office returns a script that opens at 9:00 in a zone. head are its first statements.
func office(version int, head, zone string) Source {
	return Source{Name: "office.lua", Text: fmt.Appendf(nil, `local time %s
local runs = state.map("runs")
local function offset(zone) return time.date(0, zone).offset / 3600000 end
return { name = "office", version = %d,
  commands = { offset = offset },
  queries = { ahead = offset, runs = function() return runs:keys() end },
  internal = { open = function(due) runs:set(due, true) end },
  schedules = { open = { "0 9 * * *", zone = %q } } }`, head, version, zone)}
}

// newRules returns the command for a release whose zones have constant offsets.
func newRules(t *testing.T, release string, allowsOlder bool, offsets map[string]int32) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := zoneinfo.WriteFixed(dir, release, offsets); err != nil {
		t.Fatal(err)
	}
	s, err := zoneinfo.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	command, err := s.EncodeUpdate(allowsOlder)
	return must(t, command, err)
}

func tokyoAt(t *testing.T, release string, hours int32) []byte {
	return newRules(t, release, false, map[string]int32{tokyo: hours * oneHour})
}

// passUntil makes a time that of the next entry.
func (l *living) passUntil(text string) {
	l.t.Helper()
	at, err := time.Parse(time.DateTime, text)
	if err != nil || at.UnixMilli() <= l.now() {
		l.t.Fatalf("%s has passed, or %v", text, err)
	}
	l.index += core.Index(at.UnixMilli() - l.now() - 1)
}

func (l *living) wantDue(want string) {
	l.t.Helper()
	due, _ := l.NextTimer()
	if got := time.UnixMilli(due).UTC().Format(time.DateTime); got != want {
		l.t.Errorf("the next timer is due at %s, want %s", got, want)
	}
	l.wantTimers(1, 0)
}

func TestZoneRulesAreStateThatOutlivesScripts(t *testing.T) {
	l := installedIn(t, office(1, withTime, tokyo), 9)
	l.wantAnswer(libraries.BaseRelease, names.TimeZones)
	before, _ := l.View()
	defer before.Release()
	digest := l.Digest()
	l.do(tokyoAt(t, "2030a", 7))
	if got := shown1(t, before.Query(encode(t, "ahead", tokyo))); got != "9" || l.Digest() == digest {
		t.Errorf("an earlier view has the offset %s, want 9; or the digest has not changed", got)
	}
	for _, step := range []func(){
		func() {},
		l.restart,
		func() { l.do(l.pushNewest(office(2, "", tokyo))); l.restart(); l.do(rollbackOf(t, l.Machine)) },
		func() { l.do(l.pushNewest(office(2, `state.map("first") `+withTime, tokyo))) },
	} {
		step()
		l.want(encode(t, "offset", tokyo), "7")
		l.wantAnswer("7", "ahead", tokyo)
		l.wantAnswer("5.5", "ahead", "Asia/Kolkata")
		l.wantAnswer("2030a", names.TimeZones)
	}
}

func TestWrongZoneRulesLeaveNoTrace(t *testing.T) {
	l := installedIn(t, office(1, "", tokyo), 9)
	l.wantNoTrace(tokyoAt(t, "2026e", 7), "version: the zone rules of 2026e are older")
	valid := libraries.PackZones(map[string]string{tokyo: libraries.BaseZone("UTC")})
	many := map[string]string{}
	for i := range libraries.MaxZones {
		many[fmt.Sprint("A", i)] = libraries.BaseZone("UTC")
	}
	for want, args := range map[string][]any{
		"bad_arguments: @timezones: arguments are missing": {"2030a", valid},
		"bad_arguments: @timezones: the release is not":    {"new", valid, true},
		"bad_arguments: @timezones: there are no zones":    {"2030a", "", true},
		"bad_arguments: @timezones: the rules are not in":  {"2030a", valid[:len(valid)-1], true},
		"bad_arguments: @timezones: zone A: the rules are": {
			"2030a", libraries.PackZones(map[string]string{"A": "\x02"}), true},
		"refused: the machine would have 2598 zones": {"2030a", libraries.PackZones(many), true},
	} {
		l.wantNoTrace(encode(t, names.TimeZones, args...), want)
	}
	l.limitTo(10)
	l.wantNoTrace(tokyoAt(t, "2030a", 7), Full)
	l.SetMaxSize("", 0)
	l.do(newRules(t, "2026e", true, map[string]int32{tokyo: 0}))
	l.wantAnswer("2026e", names.TimeZones)
	l.wantNoTrace(newRules(t, "2026e", false, map[string]int32{tokyo: 0}), "{")
}

func TestEarlierLanguageHasNoZoneRules(t *testing.T) {
	l := installedIn(t, office(1, "", tokyo), 8)
	l.wantNoTrace(tokyoAt(t, "2030a", 7), "unknown_command")
	data, err := EncodePushIn(office(2, withTime, tokyo), scriptOf(l).Hash, 8)
	l.wantNoTrace(must(t, data, err), "refused: office.lua:1: the library time v2 is not built in")
}

func TestVersion1KeepsItsZoneRules(t *testing.T) {
	src := office(1, `local time = library("time", 1)`, tokyo)
	l := installedIn(t, src, 9)
	if got := l.do(tokyoAt(t, "2030a", 7)); !strings.Contains(got, `"frozen":"2025c"`) {
		t.Errorf("got %s, want the release that the script keeps", got)
	}
	l.wantAnswer("9", "ahead", tokyo)
	l.wantAnswer(libraries.FrozenRelease, names.TimeZones)
	l.wantDue("2023-11-15 00:00:00")
	if found := Check(src); len(found) != 1 || !found[0].Warning ||
		!strings.Contains(found[0].Error(), "office.lua:1: version 1 of the library time keeps") {
		t.Errorf("got %v, want a warning", found)
	}
	if found := CheckIn(src, 8); len(found) > 0 {
		t.Errorf("got %v in a language without version 2", found)
	}
}

func TestScheduleNeitherLosesNorRepeatsARunWithNewRules(t *testing.T) {
	l := installedIn(t, office(1, "", tokyo), 9)
	l.passUntil("2023-11-14 23:30:00") // 8:30, and 9:30 by the new rules
	l.do(tokyoAt(t, "2030a", 10))
	l.wantDue("2023-11-14 23:00:00")
	l.restart()
	l.want(Fire(), "1")
	l.wantDue("2023-11-15 23:00:00")
	l.do(tokyoAt(t, "2030b", 8)) // it is 7:30 again
	l.wantDue("2023-11-16 01:00:00")
	l.fireNext()
	l.wantDue("2023-11-17 01:00:00")
}

func TestScheduleKeepsItsLocalTimeInAnotherLanguage(t *testing.T) {
	l := installedIn(t, office(1, "", "America/Vancouver"), 8)
	l.passUntil("2027-01-11 18:00:00")
	l.do(Fire())
	l.passUntil("2027-01-12 16:30:00")
	upgrade, err := EncodeUpgrade(scriptOf(l).Hash, 9)
	l.do(must(t, upgrade, err))
	l.wantDue("2027-01-12 16:00:00")
	l.want(Fire(), "1")
	l.do(rollbackOf(t, l.Machine))
	l.wantDue("2027-01-13 17:00:00")
}

func TestScheduleMayUseAZoneOfNewerRules(t *testing.T) {
	const zone = "Asia/Newtown"
	src, l := office(2, "", zone), installedIn(t, office(1, "", tokyo), 9)
	const message = `schedules.open: unknown zone "Asia/Newtown"`
	l.wantNoTrace(l.pushNewest(src), "refused: "+message)
	if found := Check(src); len(found) != 1 || found[0].Warning || found[0].Line != 4 {
		t.Errorf("Check: got %v, want an error in line 4", found)
	}
	_, err := New(src, Config{Language: 9})
	if _, ok := errors.AsType[*ScriptError](err); !ok || !errors.Is(err, zoneinfo.ErrUnknownZone) {
		t.Errorf("New: got %v, want %s", err, message)
	}
	host := t.TempDir()
	t.Setenv("ZONEINFO", host)
	if _, err := NewEmpty(src, Config{}); err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("NewEmpty: got %v, want %s", err, message)
	}
	if err := zoneinfo.WriteFixed(host, "2030a", map[string]int32{zone: 0}); err != nil {
		t.Fatal(err)
	}
	newLiving(t, src)

	l.do(newRules(t, "2030a", false, map[string]int32{zone: 2 * oneHour}))
	l.do(l.pushNewest(src))
	l.do(tokyoAt(t, "2030b", 7)) // it lacks the zone
	l.restart()
	l.wantDue("2023-11-15 07:00:00")
}

func TestLoadingIgnoresTheZoneRulesOfTheState(t *testing.T) {
	src := office(1, withTime+` local loaded = time.date(0, "Asia/Tokyo")
		time = { date = function() return loaded end }`, "UTC")
	l := installedIn(t, src, 9)
	l.do(tokyoAt(t, "2030a", 7))
	l.restart()
	l.wantAnswer("9", "ahead", tokyo)
	if found := Check(src); len(found) != 1 || !strings.Contains(found[0].Message, "while it loads") {
		t.Errorf("got %v, want a warning", found)
	}
}

func TestFollowedQueryRunsAgainWithNewZoneRules(t *testing.T) {
	l := installedIn(t, office(1, withTime, "UTC"), 9)
	call := encode(t, "ahead", tokyo)
	first, _ := DecodeValue(l.Query(encode(t, names.Follow, call, "")).Value)
	tag := first.([]any)[0]
	l.wantAnswer("null", names.Follow, call, tag)
	l.do(tokyoAt(t, "2030a", 7))
	l.wantAnswer("7]", names.Follow, call, tag)
}

func TestTrialOfConversionHasTheZoneRules(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	l.do(tokyoAt(t, "2030a", 7))
	next := ledger(2, "", oneWay(converting(`error(time.format(0, "Asia/Tokyo"))`)))
	l.wantAnswer("+07:00", trialQuery, next.Name, withTime+string(next.Text), NewestLanguage, "")
}

func TestStatusHasTheZonesInUse(t *testing.T) {
	l := installedIn(t, office(1, withTime+` local home = 'Europe/Berlin'`, tokyo), 9)
	l.ask("ahead", "Asia/Kolkata")
	l.ask("ahead", "Asia/Nowhere")
	before := l.TimeZones()
	l.do(tokyoAt(t, "2030a", 7))
	after := l.TimeZones()
	if got := slices.Sorted(maps.Keys(after.InUse)); after.Release != "2030a" || after.IsFrozen ||
		!slices.Equal(got, []string{"Asia/Kolkata", tokyo, "Europe/Berlin"}) ||
		after.InUse[tokyo] == before.InUse[tokyo] ||
		after.InUse["Asia/Kolkata"] != before.InUse["Asia/Kolkata"] {
		t.Errorf("got %+v after %+v", after, before)
	}
	l.do(l.pushNewest(office(2, withTime, "UTC")))
	if got := l.TimeZones(); got != nil {
		t.Errorf("got %+v for a script without zones", got)
	}
}
