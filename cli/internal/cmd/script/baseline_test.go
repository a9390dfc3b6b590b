package script

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// wantVersions checks the exit code, and the number of machines that run each of some versions.
func (f tenants) wantVersions(got connecttest.Outcome, code exit.Code, want map[int]int) {
	f.t.Helper()
	for version, machines := range want {
		n := strings.Count(got.Out, fmt.Sprintf(`"version":%d`, version))
		if got.Code != code || n != machines {
			f.t.Fatalf("got code %d and version %d on %d machines, want %d and %d\n%.900s\n%s",
				got.Code, version, n, code, machines, got.Out, got.Err)
		}
	}
}

func TestPushStopsIfOneMachineNowAlwaysCrashes(t *testing.T) {
	const odd = `if tenant == 20 then error("odd") end `
	for name, c := range map[string]struct{ fixed, last string }{
		"a short past":           {"", odd},
		"others crash as before": {sometimesCrashes, odd + sometimesCrashes},
		"another always crashes": {`assert(tenant ~= 5)`, odd + `assert(tenant ~= 5)`},
	} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, 20, c.fixed, everyTenant, time.Second, func(f tenants) {
				f.wantVersions(f.deploy(shop(2, alwaysCrashes)), exit.Unhealthy, map[int]int{2: 3})
				f.wantVersions(f.deploy(shop(3, c.fixed)), exit.OK, map[int]int{3: 21})
				if c.fixed == sometimesCrashes { // two crashes in a row are common there
					f.deploy(shop(4, c.last))
					pause(f.t.Context(), 10*time.Second)
				}
				for range 2 {
					got := f.deploy(shop(4, c.last))
					f.wantVersions(got, exit.Unhealthy, map[int]int{2: 0})
					wantText(f.t, got.Out, `"state":"unhealthy"`, 1)
					wantText(f.t, got.Out, "--on-machine t-20", 1)
				}
				f.wantVersions(f.deploy(shop(4, c.last), "--except=t-20"), exit.OK, map[int]int{4: 20})
			})
		})
	}
}

func TestFailedFixReachesNoFurtherMachine(t *testing.T) {
	for name, c := range map[string]struct {
		n, reached int
		bug        string
	}{
		"always":            {20, 3, alwaysCrashes},
		"now and then":      {21, 9, sometimesCrashes},
		"most machines had": {11, 9, sometimesCrashes},
	} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, c.n, "", everyTenant, time.Second, func(f tenants) {
				want := map[int]int{1: c.n + 1 - c.reached}
				for _, version := range []int{2, 3, 3, 4} {
					got := f.deploy(shop(version, c.bug))
					f.wantVersions(got, exit.Unhealthy, want)
					if strings.Contains(got.Err, "to go back") || version == 4 {
						wantText(f.t, got.Err, "to go back, run: tidelock script rollback --to 1 ", 1)
						wantText(f.t, got.Err, "has not finished", min(version-2, 1))
					}
					pause(f.t.Context(), 10*time.Second)
				}
				f.wantVersions(f.deploy(shop(5, "")), exit.OK, map[int]int{5: c.n + 1})
			})
		})
	}
}

func TestOldCrashesDoNotStopAPushAfterAnUnfinishedOne(t *testing.T) {
	for _, old := range []string{sometimesCrashes, `assert(tenant ~= 5)`} {
		for _, except := range []string{"t-1*,t-template", "t-7", "t-template"} {
			withTraffic(t, 20, old, everyTenant, time.Second, func(f tenants) {
				f.must(f.deploy(shop(2, old), "--except="+except))
				f.wantVersions(f.deploy(shop(3, old)), exit.OK, map[int]int{3: 21})
			})
		}
	}
}

func TestOldCrashesDoNotStopAPushIfOnlyIdleMachinesLag(t *testing.T) {
	withTraffic(t, 20, sometimesCrashes, func(i int) bool { return i < 10 }, time.Second/4,
		func(f tenants) {
			for version := 2; version <= 3; version++ {
				f.must(f.deploy(shop(version, sometimesCrashes), "--except=t-10,t-11,t-12,t-template"))
				pause(f.t.Context(), 25*time.Second)
			}
			f.wantVersions(f.deploy(shop(4, sometimesCrashes)), exit.OK, map[int]int{4: 21})
		})
}

func TestOneCrashOfAQuietMachineDelaysOneWaveAndIsNamed(t *testing.T) {
	withTraffic(t, 40, "", func(i int) bool { return i <= 3 }, time.Second/8, func(f tenants) {
		f.at("t-4", "@push", func(do func() error) error {
			defer f.Call("t-4", "put") // it crashes
			return do()
		})
		began := time.Now()
		got := f.deploy(shop(2, "assert(n)"))
		f.wantReached(got, exit.OK, 41)
		wantText(f.t, got.Err, "had script errors in all calls on t-4; these calls are too few", 1)
		if took, want := time.Since(began), (4+maxLooks-1)*defaultObserve; took != want {
			f.t.Errorf("the push took %v of virtual time, want %v", took, want)
		}
	})
}

func TestStoppedPushThatIsOneWayAdvisesGoingForward(t *testing.T) {
	with := func(source, fields string) string {
		return strings.Replace(source, "migrations = {}", fields, 1)
	}
	for fields, isForward := range map[string]bool{
		scales:                             false,
		oneWay(`migrate = function() end`): true,
	} {
		withTraffic(t, 6, "", everyTenant, time.Second, func(f tenants) {
			got := f.deploy(with(shop(2, alwaysCrashes), fields))
			f.wantReached(got, exit.Unhealthy, 3)
			if strings.Contains(got.Err, "mended one with the same migrations") != isForward ||
				strings.Contains(got.Err, "to go back") == isForward {
				f.t.Errorf("with %s: got %s", fields, got.Err)
			}
			f.wantVersions(f.deploy(with(shop(3, ""), fields)), exit.OK, map[int]int{3: 7})
		})
	}
}
