package server

import (
	"log/slog"
	"math"

	"github.com/tidelock-raft/tidelock/core/garbage"
)

// maxQueueBytes is the default of core/node.
const maxQueueBytes = 256 << 20

// queueBytes returns the maximum size of queued requests, and that of queued messages: an eighth of
// the memory limit, at most maxQueueBytes.
func queueBytes() int { return int(min(garbage.FindLimit().Bytes/8, maxQueueBytes)) }

// minKeptBytes is more than one machine may keep.
const minKeptBytes = 320 << 20

// keptBytes returns the limit for the idempotency keys of all machines, and for the replies of
// their sessions. Shrunk tables have the least limit on every computer.
func keptBytes(shrink int) int {
	if shrink > 1 {
		return minKeptBytes / shrink
	}
	return int(min(max(garbage.FindLimit().Bytes/4, minKeptBytes), math.MaxInt>>8))
}

// logMemory logs the memory limit of the process, if it is below the memory of the computer.
func logMemory(log *slog.Logger) {
	if l := garbage.FindLimit(); l.By != "" && l.By != garbage.Machine {
		log.Info("memory is limited", "bytes", l.Bytes, "by", l.By)
	}
}
