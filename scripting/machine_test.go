package scripting

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// exportedMethods are those of Machine. Add one only on purpose.
const exportedMethods = `
ActionOf Admit AdmitAt AdmitBesideEarlier AllowSameVersion Apply ApplyAs ApplyWithClaims
AwaitsRoom Close Collections Commands Compact Describe Digest Digests Discard Draws Each
EventBytes Executing ExpectedGrowth Functions GrowingConversion HasPublicCommands HasRoutes
Invariant IsFreeing IsLocal IsLocalOutdated IsLongQuery IsPublic IsStore IsVetting IsWorking
LargeReplies
LastExpiry LastTime Libraries Local LocalIn MemoryUse Meter Migrations Name NeedsCompaction NextDue
NextExpiry NextTimer NextUnscheduled Observe OnDroppedCall OnEvents OnFailedTimer OnLostKeys
OnOutbox OnOwnCall OnTimeout OnTimer Outbox Parameters PartsOf Place Previous Profile Queries
Query QueryAs QueryWithClaims Ready Reclaim Recorder ReportCosts Restore Resume RoomFor
Running ServicesAfter SetBound SetLevel SetMaxSize SetMemoryBound Size Snapshot Spent
StoppedConversions String TakePeak TakeRefusedGrowth Tap TimeZones TimerStatus Unfreed UseClock
UseGroup UseLibraries UsePrinter Version View WaitingConversions WatchGrowth Webhooks`

func TestMachineExportsNothingOfItsParts(t *testing.T) {
	var got []string
	for method := range reflect.TypeFor[*Machine]().Methods() {
		got = append(got, method.Name)
	}
	if want := strings.Fields(exportedMethods); !slices.Equal(got, want) {
		t.Errorf("got the methods\n%s\nwant\n%s", got, want)
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Machine]()) {
		if field.IsExported() {
			t.Errorf("got the exported field %s, want none", field.Name)
		}
	}
}

// TestAliasesKeepTheirMembers checks what make api cannot, because it leaves out internal packages.
func TestAliasesKeepTheirMembers(t *testing.T) {
	for want, v := range map[string]any{
		"Name string, Text []uint8": Source{},
		"Source requests.Source, Language uint32, Libraries []core.LibraryStatus, Mark": Earlier{},
		"Services []string, Loads []script.ServiceLoad, Made core.Index, History core.HistoryID, " +
			"HasMigrated bool": Outbox{},
		"Entry core.Position, ID string, Command string, Failure core.Failure, " +
			"Fate deferred.TimerFate, Retry int64, Consequence": FailedTimer{},
	} {
		var members []string
		for field := range reflect.TypeOf(v).Fields() {
			if field.IsExported() {
				members = append(members, field.Name+" "+field.Type.String())
			}
		}
		for method := range reflect.PointerTo(reflect.TypeOf(v)).Methods() {
			members = append(members, method.Name)
		}
		if got := strings.Join(members, ", "); got != want {
			t.Errorf("%T: got %s, want %s", v, got, want)
		}
	}
}
