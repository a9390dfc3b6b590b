package machine

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// dropPatience is the time between two looks for nodes that hold up a drop.
const dropPatience = 2 * time.Second

// dropper is the part of client.Client that drop needs.
type dropper interface {
	DropMachine(ctx context.Context, name string) error
	Machines(ctx context.Context) (*directory.Directory, error)
}

// drop drops a machine. If that waits for nodes that are down, it warns once how to end the wait.
func drop(ctx context.Context, warnings io.Writer, to dropper, name string) error {
	watching, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { // stop ends it
		defer close(done)
		watchDrop(watching, warnings, to, name)
	}()
	defer func() { stop(); <-done }()
	return to.DropMachine(ctx, name)
}

// watchDrop returns when it has warned, or when ctx ends.
func watchDrop(ctx context.Context, warnings io.Writer, to dropper, name string) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(dropPatience):
		}
		d, err := to.Machines(ctx)
		if err != nil { // DropMachine reports a cluster that does not answer
			continue
		}
		if down := awaitedNodes(d, name); down != nil {
			quote.Fprintf(warnings, "warning: the drop waits for nodes that are down; start them, or if "+
				"they are gone for good, run raft-client cluster remove %s\n",
				strings.ReplaceAll(joined(down), ",", " "))
			return
		}
	}
}

// awaitedNodes returns the nodes that are down, and keep a dropped machine able to serve.
func awaitedNodes(d *directory.Directory, name string) (down []core.NodeID) {
	for _, n := range d.Nodes {
		for _, g := range d.Only(name).Groups {
			_, isRemoved := g.Removal(n.ID)
			if n.Down && isRemoved && g.State == directory.Dropped && g.MayServe() {
				down = append(down, n.ID)
				break
			}
		}
	}
	return down
}
