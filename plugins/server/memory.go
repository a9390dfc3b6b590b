package server

import (
	"log/slog"
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// memoryLimit is that of the process, in bytes. It is divided among the queues and tables of a
// node. With the budget of the clients, they take less than all of it. These budgets reserve
// nothing. They follow GOMEMLIMIT too, whereas package space refuses growth only by a hard limit.
type memoryLimit int64

func findMemory() memoryLimit { return memoryLimit(garbage.FindLimit().Bytes) }

// part returns 1/n of the limit, within bounds.
func (m memoryLimit) part(n, least, most int64) int {
	return int(min(max(int64(m)/n, least), most))
}

// queueBytes limits the queued requests, and the queued messages. core/node keeps half as much of
// large results.
func (m memoryLimit) queueBytes() int { return m.part(8, 1, 256<<20) }

// uncommittedBytes limits the proposals of a leader.
func (m memoryLimit) uncommittedBytes() int { return m.part(16, 16<<20, 64<<20) }

// applyBytes limits the entries that are being applied, and those in memory that wait for it.
func (m memoryLimit) applyBytes() int { return m.part(64, 8<<20, 64<<20) }

// shrunkKeptBytes is more than one machine may keep.
const shrunkKeptBytes = 320 << 20

// keptBytes limits the idempotency keys of all machines, and the replies of their sessions. Shrunk
// tables have the same limit on every computer.
func (m memoryLimit) keptBytes(shrink int) int {
	if shrink > 1 {
		return shrunkKeptBytes / shrink
	}
	return m.part(8, 32<<20, math.MaxInt>>8)
}

// logMemory logs the memory limit of the process, if it is below the memory of the computer.
func logMemory(log *slog.Logger) {
	if l := garbage.FindLimit(); l.By != "" && l.By != garbage.Machine {
		log.Info("memory is limited", "bytes", l.Bytes, "by", l.By)
	}
}

// memory returns what the keeper needs to guard the memory of the node.
func (p *parts) memory() space.Memory {
	m := space.Memory{
		Gauge:   space.FixedGauge(p.config.Development.Memory),
		Reclaim: func(g core.GroupID) { p.node.Reclaim(g) },
	}
	if p.config.Development.Memory == nil {
		m.Gauge = space.ProcessGauge(p.budget.Used)
	}
	return m
}
