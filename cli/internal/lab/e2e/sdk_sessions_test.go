//go:build sdk

package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

const expiredSession = "Unknown session_expired"

// eachEntrance runs a test with each client, at a node and at a gateway, on a new machine.
func eachEntrance(t *testing.T, test func(a app, d *driver, machine string)) {
	a := startApp(t, programs, 1)
	for name, url := range map[string]string{"node": a.urls[0], "gateway": a.startGateway(t)} {
		t.Run(name, func(t *testing.T) {
			eachClient(t, func(t *testing.T, client string) {
				machine := name + "-" + client
				a.says(t, "machine create "+machine+" --script "+appScript(t), exit.OK, "OK")
				test(app{a.Cluster, []string{url}}, newDriver(t, client), machine)
			})
		})
	}
}

// replace drops a machine, and creates it again without its state.
func (a app) replace(t *testing.T, machine string) {
	a.says(t, "machine drop "+machine+" --confirm "+machine, exit.OK, "OK")
	a.says(t, "machine create "+machine+" --script "+appScript(t), exit.OK, "OK")
}

// backUp saves a machine, and returns a function that puts the backup in its place.
func (a app) backUp(t *testing.T, machine string) (restore func()) {
	file := filepath.Join(t.TempDir(), "backup")
	a.says(t, "cluster snapshot save "+file+" --on-machine "+machine, exit.OK, "OK")
	return func() {
		a.says(t, "machine drop "+machine+" --confirm "+machine, exit.OK, "OK")
		a.says(t, "machine restore "+machine+" "+file, exit.OK, "OK")
	}
}

// index returns the index that the client of a task has for the machine of the task.
func (d *driver) index(k task) int {
	d.t.Helper()
	k.Verb = "index"
	index, err := strconv.Atoi(d.start(k).next())
	if err != nil {
		d.t.Fatal(err)
	}
	d.expect(".")
	return index
}

// TestSDKWritesOnceAfterItsSessionWasClosed, also if the client may not retry.
func TestSDKWritesOnceAfterItsSessionWasClosed(t *testing.T) {
	eachEntrance(t, func(a app, d *driver, machine string) {
		var last atomic.Pointer[heldRequest]
		proxy := startProxy(d.t, func(w http.ResponseWriter, r heldRequest) {
			if _, ok := r.session(); ok {
				last.Store(&r)
			}
			r.pass(w, a.urls[0])
		})
		add := a.add("n").on(machine).at(proxy).using("timeout", 0)
		for count := range 5 {
			d.want(add, fmt.Sprint(count+1))
			if s, _ := last.Load().session(); !s.close(a.urls[0]) {
				d.t.Fatalf("%s was not closed", s.path)
			}
			last.Load().sendCopy(a.urls[0])
		}
		d.want(a.count("n").on(machine), "5")
	})
}

// TestSDKNeverRenumbersAnAppliedCommand, whose session ends between two copies of its request.
func TestSDKNeverRenumbersAnAppliedCommand(t *testing.T) {
	eachEntrance(t, func(a app, d *driver, machine string) {
		for name, end := range map[string]func(usedSession){
			"closed":   func(s usedSession) { s.close(a.urls[0]) },
			"restored": func(usedSession) { a.backUp(d.t, machine)() },
		} {
			var hasEnded atomic.Bool
			proxy := startProxy(d.t, func(w http.ResponseWriter, r heldRequest) {
				if s, ok := r.session(); ok && !hasEnded.Swap(true) {
					r.sendCopy(a.urls[0])
					end(s)
				}
				r.pass(w, a.urls[0])
			})
			add := a.add(name).on(machine).at(proxy).using("attempt", 60)
			key := d.want(add, expiredSession)
			d.want(add.with("key", key), expiredSession)
			d.want(add.at(a.urls...).with("key", key), expiredSession) // by another client
			d.want(add, "2")
		}
	})
}

// TestSDKForgetsAMachineThatOthersReplace or restore, whichever call comes first.
func TestSDKForgetsAMachineThatOthersReplace(t *testing.T) {
	const writes = 50 // take the index beyond that of a new machine
	eachEntrance(t, func(a app, d *driver, machine string) {
		add, stale := a.add("n").on(machine), a.count("n").on(machine).with("read", "stale")
		for name, reset := range map[string]func(){
			"restored": a.backUp(d.t, machine), "replaced": func() { a.replace(d.t, machine) },
		} {
			for _, readsFirst := range []bool{false, true} {
				d.want(a.crowd("n", 1, writes).on(machine), fmt.Sprint(writes))
				old := d.index(add)
				reset()
				if readsFirst {
					d.want(stale.with("at_least", old), "0")
				}
				d.want(add, "1")
				index := d.index(add)
				if index == 0 || index >= old {
					d.t.Fatalf("%s: got the index %d, want a new one below %d", name, index, old)
				}
				d.want(stale.with("at_least", index), "1")
			}
		}
	})
}
