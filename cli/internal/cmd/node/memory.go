package node

import (
	"log/slog"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins"
)

// minMemoryLimit is the least --memory-limit, in bytes. A lower one lacks its unit.
const minMemoryLimit = 64 << 20

// memoryLimit returns the value of --memory-limit, or zero.
func memoryLimit(c *cli.Context) (int64, error) {
	limit, err := bytesOf(c, "memory-limit")
	if err == nil && limit != 0 && limit < minMemoryLimit {
		err = badFlag("memory-limit", " is %v, want at least %v", plugins.Bytes(limit),
			plugins.Bytes(minMemoryLimit))
	}
	return limit, err
}

// limitMemory applies --memory-limit to the process. The flag must be valid.
func limitMemory(c *cli.Context, log *slog.Logger) {
	limit, _ := memoryLimit(c)
	if limit == 0 {
		return
	}
	if found := garbage.FindHardLimit(); limit > found.Bytes {
		log.Warn("--memory-limit exceeds the limit of the system, which may end the node",
			"bytes", limit, "found", found.Bytes, "by", found.By)
	}
	garbage.SetLimit(limit)
}
