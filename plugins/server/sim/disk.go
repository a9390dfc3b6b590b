package sim

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// errInjected is an I/O error as a failing disk returns it.
var errInjected = fmt.Errorf("sim: %w", syscall.EIO)

// errCut is the result of an operation during which the process or the host ended.
var errCut = errors.New("sim: the process ended before the operation did")

func init() {
	register(FaultReadError, class{name: "read error", perMinute: 2, draw: drawErrors,
		operation: erring(vfs.OpRead)})
	register(FaultWriteError, class{name: "write error", perMinute: 2, draw: drawErrors,
		operation: erring(vfs.OpWrite)})
	register(FaultSyncError, class{name: "sync fails once", perMinute: 3, operation: syncOnce})
	register(FaultShort, class{name: "short write", perMinute: 3, draw: drawShort, operation: short})
	register(FaultFull, class{name: "full disk", perMinute: 3, operation: full})
	register(FaultLatency, class{name: "slow disk", perMinute: 3, draw: drawLatency})
	register(FaultCrawl, class{name: "crawling disk", perMinute: 2, minSpan: 12 * Second,
		maxSpan: 30 * Second, draw: drawCrawl})
	register(FaultStall, class{name: "disk stall", perMinute: 2, minSpan: Second, maxSpan: Minute,
		begin: stall})
	register(FaultHang, class{name: "disk hang", perMinute: 1, minSpan: Second, maxSpan: 20 * Second,
		begin: stall, end: func(w *World, a *activeFault) { w.Host(a.Node).restart(StopPower) }})
	register(FaultFlip, class{name: "bit flip on read", perMinute: 2, draw: drawErrors,
		operation: flip})
	register(FaultMisread, class{name: "misdirected read", perMinute: 2, draw: drawErrors,
		operation: misread})
}

// operation is the hook of the disk. It returns the error of the first fault that applies.
func (h *Host) operation(op vfs.Op) error {
	if h.inspecting {
		return nil
	}
	h.lastWrites.note(op)
	if h.DiskFault != nil {
		if err := h.DiskFault(op); err != nil {
			return err
		}
	}
	for _, a := range h.w.active {
		fault := classes[a.Kind].operation
		if fault == nil || a.Node != h.ID || a.spent {
			continue
		}
		if err := fault(h, a, op); err != nil {
			h.w.countFault(a.Kind)
			return err
		}
	}
	return nil
}

func drawErrors(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Rate = 0.001 * math.Pow(500, d.rng.Float64())
}

func erring(kind vfs.OpKind) func(h *Host, a *activeFault, op vfs.Op) error {
	return func(h *Host, a *activeFault, op vfs.Op) error {
		if op.Kind == kind && h.w.disk.Float64() < a.Rate {
			return errInjected
		}
		return nil
	}
}

// syncOnce makes one sync fail as on Linux: the unsynced writes are lost, and later syncs succeed.
func syncOnce(h *Host, a *activeFault, op vfs.Op) error {
	if op.Kind != vfs.OpSync {
		return nil
	}
	a.spent = true
	if err := h.Disk.FailSync(op.Path); err != nil {
		return err
	}
	return errInjected
}

func drawShort(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Number = d.rng.Uint64N(2000)
}

func short(_ *Host, a *activeFault, op vfs.Op) error {
	if op.Kind != vfs.OpWrite {
		return nil
	}
	a.spent = true
	return &vfs.Short{Bytes: int64(a.Number), Err: errInjected}
}

// full refuses operations that need more space. Writes within the length of a file succeed.
func full(h *Host, a *activeFault, op vfs.Op) error {
	switch op.Kind {
	case vfs.OpCreate, vfs.OpPreallocate, vfs.OpMkdir:
		return fmt.Errorf("sim: %w", syscall.ENOSPC)
	case vfs.OpWrite:
		size, err := h.Disk.Size(op.Path)
		if err == nil && op.Offset+op.Length > size {
			return fmt.Errorf("sim: %w", syscall.ENOSPC)
		}
	}
	return nil
}

func drawLatency(d *drawer, f *Fault) {
	drawHost(d, f)
	f.Span = d.span(Millisecond/10, 20*Millisecond)
}

// drawCrawl aims half of the faults at the leader.
func drawCrawl(d *drawer, f *Fault) {
	f.Span = d.span(120*Millisecond, 400*Millisecond)
	if d.rng.IntN(2) == 0 {
		f.Node = d.host()
	}
}

// usesDisk reports whether jobs of the worker use the disk.
func usesDisk(worker node.Worker) bool {
	return worker.Kind != node.WorkerApply && worker.Kind != node.WorkerQuery
}

// stall delays jobs that use the disk until the end of the fault.
func stall(w *World, a *activeFault) {
	w.countFault(a.Kind)
	w.Host(a.Node).stalled = max(w.Host(a.Node).stalled, a.Until)
}

// faultDelay returns the extra duration that faults add to a job.
func (h *Host) faultDelay(worker node.Worker) core.Instant {
	var longer core.Instant
	for _, a := range h.w.active {
		switch {
		case a.Node != h.ID:
		case a.Kind == FaultLatency && usesDisk(worker):
			longer += h.w.Net.exponential(a.Span)
			h.w.countFault(a.Kind)
		case a.Kind == FaultSlowApply && worker.Kind == node.WorkerApply,
			a.Kind == FaultCrawl && worker.Kind == node.WorkerDisk:
			longer += a.Span
			h.w.countFault(a.Kind)
		}
	}
	return longer
}

// flip flips a bit in the result of a read. It spares the recovery of the log, where damage to the
// last batch cannot be distinguished from a torn write.
func flip(h *Host, a *activeFault, op vfs.Op) error {
	if op.Kind == vfs.OpRead && !h.recovering(op) && h.w.disk.Float64() < a.Rate {
		return &vfs.Flip{Bit: h.w.disk.Int64N(max(8*op.Length, 1))}
	}
	return nil
}

func misread(h *Host, a *activeFault, op vfs.Op) error {
	if op.Kind == vfs.OpRead && !h.recovering(op) && op.Offset >= sectorBytes &&
		h.w.disk.Float64() < a.Rate {
		return &vfs.Misdirected{Offset: op.Offset - sectorBytes}
	}
	return nil
}

// recovering reports whether the operation is part of the recovery of the log.
func (h *Host) recovering(op vfs.Op) bool {
	return h.handler == nil && strings.HasPrefix(op.Path, "wal")
}

const sectorBytes = 512
