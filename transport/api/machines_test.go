package api

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// anyHost has a machine for every name.
type anyHost struct{ core.Service }

func (anyHost) OnMachine(_ context.Context, name string) (core.MachineService, error) {
	return lasting{name: name}, nil
}

// lasting is a machine that is never dropped.
type lasting struct {
	core.MachineService
	name string
}

func (lasting) Dropped() <-chan struct{} { return nil }

func TestMachinesAreKeptWhileUsedAndAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := NewMachines(anyHost{}, nil)
		defer ms.Close()
		use := func(name string) *Machine {
			t.Helper()
			m, err := ms.Use(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		var used []*Machine
		for i := range maxMachines {
			used = append(used, use(fmt.Sprint("m", i)))
		}
		if _, err := ms.Use(t.Context(), "more"); !errors.Is(err, core.ErrBusy) {
			t.Errorf("one too many: got %v", err)
		}
		for _, m := range used[1:] {
			m.Release()
		}
		use("more").Release()
		<-time.After(3 * machineIdleTime)
		if use("m0") != used[0] || used[0].Streams.ctx.Err() != nil {
			t.Error("a machine in use was released")
		}
		if len(ms.kept) != 1 || used[1].Streams.ctx.Err() == nil {
			t.Errorf("%d machines are kept, want 1", len(ms.kept))
		}
		if use(core.DefaultMachine) != ms.Default() {
			t.Error("default is not the service itself")
		}
	})
}
