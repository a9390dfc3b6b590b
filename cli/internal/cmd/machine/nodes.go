package machine

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// parseNodes returns the value of --nodes.
func parseNodes(c *cli.Context) (*[]core.NodeID, error) {
	var ids []core.NodeID
	for word := range strings.SplitSeq(c.String("nodes"), ",") {
		number, err := strconv.ParseUint(strings.TrimSpace(word), 10, 64)
		id := core.NodeID(number)
		if err != nil || id == 0 {
			return nil, exit.Usagef("--nodes: %.80q is not the id of a node, as tidelock cluster "+
				"members shows it", word)
		}
		if slices.Contains(ids, id) {
			return nil, exit.Usagef("--nodes has node %d twice", id)
		}
		ids = append(ids, id)
	}
	switch n := len(ids); {
	case n%2 == 0 || n > directory.MaxReplicas:
		return nil, exit.Usagef("--nodes must list all nodes of the machine, an odd number from 1 to "+
			"%d; got %d", directory.MaxReplicas, n)
	case c.IsSet("replicas") && c.Int("replicas") != n:
		return nil, exit.Usagef("--nodes has %d nodes, and --replicas is %d", n, c.Int("replicas"))
	case n == 1 && !c.IsSet("replicas"):
		return nil, exit.Usagef("--nodes must list all nodes of the machine; to keep only one replica, " +
			"add --replicas 1")
	}
	return &ids, nil
}

// warnOfZones warns if replicas of a machine share a zone, and a node in another could take one.
func warnOfZones(ctx context.Context, o connect.Options, c *client.Client, g *directory.Group) {
	d, err := c.Machines(ctx)
	if err != nil {
		quote.Fprintf(o.Err, "warning: the zones of the nodes were not checked: %v\n", err)
		return
	}
	zones, fullest := map[string][]core.NodeID{}, ""
	for _, id := range g.Replicas {
		if n, _ := d.Node(id); n.Zone != "" {
			if zones[n.Zone] = append(zones[n.Zone], id); len(zones[n.Zone]) > len(zones[fullest]) {
				fullest = n.Zone
			}
		}
	}
	for _, n := range d.Nodes {
		if n.Zone != "" && !n.Down && !n.Draining && !slices.Contains(g.Replicas, n.ID) &&
			len(zones[n.Zone])+1 < len(zones[fullest]) {
			quote.Fprintf(o.Err, "warning: the nodes %s of machine %s are in zone %s, and can fail "+
				"together; node %d is in zone %s\n", joined(zones[fullest]), g.Name, fullest, n.ID, n.Zone)
			return
		}
	}
}
