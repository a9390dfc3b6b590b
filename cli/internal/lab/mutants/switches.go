package main

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// switchTests names the tests of the switches of lua.Rules for which flipped's defaults do not
// fail.
var switchTests = map[string]struct {
	early string // fails if the switch is on one version too early
	late  string // fails if it is off in its first version; default: early
}{
	"LargeValues":     {late: "TestLargeValuesAndEventsSurviveASnapshot"},
	"ConvertsOnce":    {early: "TestConvertsOnceFromVersion8On"},
	"EmptyInnerMaps":  {early: "TestEmptyInnerMapsFromVersion8On"},
	"ChecksHidden":    {early: "TestChecksHiddenFromVersion8On"},
	"HeldTimers":      {late: "TestVersion8RepeatsTheRecordedLog"},
	"RefusesNaN":      {early: "TestCheckedNumberRefusesNaN"},
	"ChecksInvariant": {early: "TestPushChecksTheInvariantAfterMigrate"},
	"TrailingSlash":   {early: "TestTrailingSlashNeedsVersion9"},
	"ZoneRules":       {"TestEarlierLanguageHasNoZoneRules", "TestOverdueTimerStaysWithNewZoneRules"},
	"HeaderDigests":   {early: "TestInvalidDigestRefusesTheScript"},
	"EveryRun":        {early: "TestHeldRunsReplaceEachOtherOnlyInVersion8"},
	"KeptJSON":        {late: "TestVersion10RepeatsTheRecordedLog"},
	"Deadlines":       {early: "TestRequestSaysWhereWithinBelongs"},
	"ConvertsApart":   {early: "TestConversionCostsItsReadersNothing"},
	"AnyFirstScript":  {early: "TestFirstScriptNeedsLanguage10"},
	"GuardedQueries":  {early: "TestAllowGuardsQueries"},
	"EnforcedTypes":   {early: "TestDeclaredRowsAreEnforcedFromVersion13"},
	"ExplicitRoutes":  {early: "TestRouteSaysThatItIsPublicAndHowItGetsCookies"},
	"RetriedDeliveries": {
		"TestDeliveryCountsWithAnyStatusInVersion12", "TestDeliveryCountsOnlyWithAStatusBelow300",
	},
	"Additions13":   {early: "TestLeasesNeedVersion13"},
	"StrictEscapes": {early: "TestEscapesThatGiveOtherBytesAreRefused"},
	"DottedModules": {early: "TestModulesOfOtherAuthorsLoad"},
	"Migrations":    {early: "TestOldFieldsLoadUpToVersion12"},
	"KeptNulls":     {late: "TestRewrittenRowKeepsItsNulls"},
}

// flipped returns two mutants for each switch of lua.Rules: on one version too early, and off in
// its first version. By default, a recorded log must notice each.
func flipped() (all []Mutant) {
	for field := range reflect.TypeFor[lua.Rules]().Fields() {
		name, since, tests := field.Name, firstVersionWith(field.Name), switchTests[field.Name]
		early := fmt.Sprintf("TestVersion%dRepeatsTheRecordedLog", since-1)
		late := "TestRecordedLogDependsOnEverySwitch"
		if since == 7 {
			late = "TestVersion7CorrectsTheRecordedLog"
		}
		all = append(all, flip(name, since-1, "version == %d ||", cmp.Or(tests.early, early)),
			flip(name, since, "version != %d &&", cmp.Or(tests.late, tests.early, late)))
	}
	return all
}

// firstVersionWith returns the first version of the language that sets a switch.
func firstVersionWith(name string) uint32 {
	version := uint32(scripting.NewestLanguage)
	for version > 0 && reflect.ValueOf(lua.RulesOf(version-1)).FieldByName(name).Bool() {
		version--
	}
	return version
}

// flip returns the mutant that puts a condition on a version before the value of a switch.
func flip(name string, version uint32, condition, test string) Mutant {
	old, dir := "\t\t"+name+":", behaviour
	if strings.Contains(test, "RecordedLog") {
		dir = "scripting"
	}
	return Mutant{
		Name: fmt.Sprintf("language %d has %s flipped", version, name), File: "scripting/lua/rules.go",
		Old: old, New: old + fmt.Sprintf(condition, version), Test: test, Package: dir,
	}
}
