package guard

import (
	"errors"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSetsOfKinds(t *testing.T) {
	type kinds = []core.RequestKind
	for name, set := range map[string]struct {
		has  func(core.Request) bool
		want kinds
	}{
		"needs the floor": {needsFloor, kinds{core.RequestResync, core.RequestBackup, core.RequestLog}},
		"is left to the directory": {func(r core.Request) bool {
			r.Group = core.DefaultGroup + 1
			return checkOperation(&r) == errPlaced
		}, kinds{core.RequestChange, core.RequestAdmit}},
		"goes to the default group": {func(r core.Request) bool {
			r.Group = core.DefaultGroup + 1
			return !(&call{request: r}).isForOther()
		}, kinds{core.RequestAccess, core.RequestDirectory}},
		"may skip the checks": {func(r core.Request) bool {
			return bareGuard().areAnonymousCalls([]core.Request{r})
		}, kinds{core.RequestCommand, core.RequestQuery, core.RequestSession, core.RequestKeyed}},
	} {
		for i := range 256 {
			k := core.RequestKind(i)
			if got := set.has(core.Request{Kind: k}); got != slices.Contains(set.want, k) {
				t.Errorf("kind %d %s: got %t", k, name, got)
			}
		}
	}
}

func TestEveryKindOfClientsHasARule(t *testing.T) {
	for i := range 256 {
		k := core.RequestKind(i)
		_, err := bareGuard().intentOf(&core.Request{Kind: k})
		if got, want := !errors.Is(err, errKind), k.Valid() && k != core.RequestStamped; got != want {
			t.Errorf("kind %d has a rule: got %t, want %t", k, got, want)
		}
	}
}

// bareGuard returns a Guard that has nothing but a machine without names.
func bareGuard() *Guard { return &Guard{config: Config{Machine: noMachine}} }
