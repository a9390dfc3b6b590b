package starttest

import (
	"fmt"
	"sync"
	"syscall"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// effect is what a fault does.
type effect struct {
	name  string
	fails bool // the operation fails; a sync leaves its changes in the page cache only
	kills bool // the process performs no further operation
	cuts  bool // the power is cut, too
}

var effects = []effect{
	{name: "kill", kills: true},
	{name: "power cut", kills: true, cuts: true},
	{name: "error", fails: true},
	{name: "error and kill", fails: true, kills: true},
}

// fault is the fault of one process. The zero value only records the operations.
type fault struct {
	effect
	at int // the number of the operation, among those that change the disk, from 1 on

	mu  sync.Mutex
	ops []vfs.Op // those so far that change the disk
}

func isSync(op vfs.Op) bool { return op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir }

// on returns the disk with the fault.
func (f *fault) on(disk *vfs.Memory) vfs.FS {
	return vfs.NewFaulty(disk, func(op vfs.Op) error {
		if f.kills && f.hasHit() {
			return vfs.ErrCrashed
		}
		if !op.Kind.Changes() || f.record(op) != f.at {
			return nil
		}
		if f.fails && isSync(op) {
			_ = disk.FailSync(op.Path) // fails only for a removed file, whose content is irrelevant
		}
		return syscall.EIO
	})
}

// record returns the number of the operation.
func (f *fault) record(op vfs.Op) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ops = append(f.ops, op)
	return len(f.ops)
}

func (f *fault) hasHit() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at > 0 && len(f.ops) >= f.at
}

// end returns the disk after the end of the process.
func (f *fault) end(disk *vfs.Memory) *vfs.Memory {
	if f.cuts {
		return disk.CrashWith(vfs.Cut{Keep: 0.5, Names: 0.5, Garbage: true})
	}
	return disk.Kill()
}

// alternatives returns a fault for each recorded operation and each effect.
func (f *fault) alternatives() (list []*fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, op := range f.ops {
		for _, e := range effects {
			if isSync(op) || !e.fails || !e.kills { // otherwise it equals a kill
				list = append(list, &fault{effect: e, at: i + 1})
			}
		}
	}
	return list
}

// String prints the effect and the operation.
func (f *fault) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.ops) < f.at {
		return "no fault" // work in the background has changed the number of operations
	}
	return fmt.Sprintf("%s at %v", f.name, f.ops[f.at-1])
}
