package retained_test

import (
	"fmt"
	"log"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/retained"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Read lists what a stopped node has retained. Here the node has never run.
func ExampleRead() {
	kept, damage := retained.Read(retained.Config{
		FS: vfs.OS(), Dir: nodedir.Retained("data/node1"), Store: memory.New(),
	})
	if damage != nil {
		log.Fatal(damage)
	}
	fmt.Println(len(kept.Ranges(core.DefaultGroup, core.State{})), "snapshots are retained")
	// Output: 0 snapshots are retained
}
