package whole

import (
	"flag"
	"log/slog"
	"testing"
)

var spaceStore = flag.String("space.store", "wal", "the store on small disks: wal or pebble")

func TestFullDisks(t *testing.T) {
	run := func(t *testing.T, seed uint64, log slog.Handler) Result {
		return RunSpaceSeed(t, seed, *spaceStore, log)
	}
	runSeeds(t, "space STORE="+*spaceStore, 6, run)
}
