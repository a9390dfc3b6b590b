package machine

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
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
	for sleep.For(ctx, dropPatience) == nil {
		d, err := to.Machines(ctx)
		if err != nil { // DropMachine reports a cluster that does not answer
			continue
		}
		if down := awaitedNodes(d, name); down != nil {
			quote.Fprintf(warnings, "warning: the drop waits for nodes that are down; start them, or if "+
				"they are gone for good, run tidelock cluster remove %s\n",
				strings.Join(quote.Each(down), " "))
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

// reportBackups says where the scheduled backups of a dropped machine stay, and repeats what a node
// has logged about them since the drop began.
func reportBackups(
	ctx context.Context, w io.Writer, to *client.Client, name string, began time.Time,
) {
	ctx, cancel := context.WithTimeout(ctx, dropPatience)
	defer cancel()
	wasSlow := time.Since(began) >= dropPatience // else no node has waited in vain
	first, _ := to.Status(ctx, "")               // a user may lack the permission
	if first.Backup == nil {
		return
	}
	quote.Fprintf(w, "the scheduled backups of machine %s stay in %s/machines/%s until you delete "+
		"them\n", name, first.Backup.Destination, name)
	all := []core.NodeStatus{first}
	if wasSlow {
		all = append(all, peerStatuses(ctx, to, &first)...)
	}
	// A status has only the last few lines, so those of other drops may have replaced the right one.
	var hasOthers bool
	for _, s := range all {
		for _, p := range s.Logged {
			isLack := p.Code == core.ProblemArchiveIncomplete &&
				p.AgoMS <= time.Since(began).Milliseconds()
			if isLack && p.Machine == name {
				quote.Fprintf(w, "warning: node %d: %s\n", s.Node, p.Text)
				return
			}
			hasOthers = hasOthers || isLack
		}
	}
	if hasOthers && wasSlow {
		quote.Fprintf(w, "warning: the archive has failed for other dropped machines, and may lack the "+
			"last writes of machine %s too; see the logs of the nodes\n", name)
	}
}

// peerStatuses returns the status of each peer of a node; zero: it does not answer.
func peerStatuses(ctx context.Context, to *client.Client, of *core.NodeStatus) []core.NodeStatus {
	all := make([]core.NodeStatus, len(of.Peers))
	var asking sync.WaitGroup
	for i, peer := range of.Peers {
		asking.Go(func() { all[i], _ = to.Status(ctx, peer.API) }) // ends with ctx
	}
	asking.Wait()
	return all
}
