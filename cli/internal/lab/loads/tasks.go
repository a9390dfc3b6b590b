package loads

import (
	"net/netip"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// lockHolders is the number of clients that want the lock.
const lockHolders = 3

// tasks is locks, commands that wait, and imports.
func tasks() []whole.Part {
	var locks, jobs *whole.Machine
	var hosts [lockHolders]netip.Addr
	return []whole.Part{{
		Name: "tasks", Kind: whole.Work, Odds: 20,
		OnlyBecause: "lock, import and a command that waits choose their own protocols",
		Needs:       []whole.Trait{whole.Kept, whole.ExactClocks},
		Prepare: func(w *whole.World) {
			jobs = w.PlaceNamed(rules.JobsMachine, rules.JobsScript())
			locks = &whole.Machine{Name: core.DefaultMachine} // old-level leaves it as kv
			if !w.Has("old-level") {
				locks = w.Place("tasks", rules.KVShelf.Script())
			}
		},
		Start: func(w *whole.World) whole.Load {
			var holders []rules.Dialer
			for i := range hosts {
				hosts[i] = w.NewIP()
				process := w.Network.Start(hosts[i])
				w.Cleanup(process.Kill)
				holders = append(holders, w.Secure(process.Dial))
			}
			w.Create(locks)
			clients := rules.StartTasks(w.Create(jobs), w.Truth, locks.Name, holders)
			w.Cleanup(clients.Stop)
			return whole.Load{
				Tell: clients.Tell, Finish: func() []rules.Verdict { return clients.Finish().Check() },
			}
		},
		Strikes: []whole.Strike{{
			Name: "unplug holders of the lock", Weight: 10,
			Begin: func(w *whole.World) bool { return unplugHolders(w, hosts) },
		}},
	}}
}

// unplugHolders unplugs all clients of the lock but one.
func unplugHolders(w *whole.World, hosts [lockHolders]netip.Addr) bool {
	w.Truth.IsVague = true
	w.Tell("unplug holders of the lock")
	for _, i := range w.Rand.Perm(lockHolders)[1:] {
		w.Unplug(hosts[i])
	}
	w.Pass(w.Between(0, 3*time.Second))
	return true
}
