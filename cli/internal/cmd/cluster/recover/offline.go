package recover

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxClusterName is the longest --cluster that a node accepts, in bytes.
const maxClusterName = 64

// offlineAction parses the flags of a recovery from data directories, and runs it.
func offlineAction(c *cli.Context, common connect.Options) (err error) {
	if err := cmp.Or(refuseFlags(c, "needs --on-machine", "replicas"),
		refuseFlags(c, "is not allowed, because other nodes may know a leader", "target")); err != nil {
		return err
	}
	if c.Bool("describe") {
		if err := refuseFlags(c, "cannot be used with --describe", "addresses", "copy", "destroyed",
			"plan", "confirm"); err != nil {
			return err
		}
		return describe(common, c.Args().Slice())
	}
	common.Target = "" // ignore RAFT_TARGET, too
	o := Options{Options: common, RecoverRequest: datadir.RecoverRequest{
		Paths: c.Args().Slice(), Copy: c.String("copy"), Confirm: c.String("confirm"),
		Stores: common.Stores,
	}}
	if o.Destroyed, err = nodes(c.String("destroyed")); err != nil {
		return err
	}
	if o.RecoverRequest.Addresses, err = parseAddresses(c.String("addresses")); err != nil {
		return err
	}
	switch isName := o.Copy != "" && len(o.Copy) <= maxClusterName; {
	case c.Bool("plan") == (o.Confirm != ""):
		return errPlanFirst()
	case c.IsSet("copy") && !isName:
		return exit.Usagef("recover: --copy must be a name of 1 to %d bytes", maxClusterName)
	}
	return o.Print(run(c.Context, o))
}

// run recovers the data directories, or only returns the plan. Unless it makes a copy, it first
// tries to reach the nodes of the cluster.
func run(ctx context.Context, o Options) (r outcome, err error) {
	o.Check = func(plan *datadir.Recovery) (err error) {
		if !plan.IsCopy {
			r.Signs, err = o.search(ctx, plan)
		}
		return err
	}
	r.Recovery, err = datadir.Recover(o.RecoverRequest)
	if errors.Is(err, vfs.ErrLocked) && o.Copy == "" { // stopping a node that works is bad advice
		err = cmp.Or(o.checkNoLeader(ctx), err)
	}
	r.archived = compareOffline(ctx, r.Reaches)
	return r, err
}

// describe prints the description of a directory.
func describe(o connect.Options, dirs []string) error {
	if len(dirs) != 1 {
		return exit.Usagef("recover: --describe takes one directory, got %d", len(dirs))
	}
	d, err := datadir.Describe(dirs[0], o.Stores)
	if err != nil {
		return err
	}
	return connect.PrintJSON(o.Out, d)
}

// parseAddresses parses --addresses.
func parseAddresses(list string) (map[core.NodeID]core.Addr, error) {
	found := map[core.NodeID]core.Addr{}
	for word := range strings.SplitSeq(list, ",") {
		if list == "" {
			break
		}
		node, address, _ := strings.Cut(strings.TrimSpace(word), "=")
		id, err := connect.ParseNode("recover", node)
		if err != nil {
			return nil, err
		}
		switch {
		case !isDialable(core.Addr(address)):
			return nil, exit.Usagef("recover: --addresses must be id=host:port, with a host that peers "+
				"can reach, got %q", word)
		case found[id] != "":
			return nil, exit.Usagef("recover: duplicate node %d", id)
		}
		found[id] = core.Addr(address)
	}
	return found, nil
}

// isDialable reports whether an address names one host and a port.
func isDialable(a core.Addr) bool {
	_, hostPort := a.Split()
	host, port, err := net.SplitHostPort(string(hostPort))
	n, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && portErr == nil && n > 0 && host != "" && core.CheckHost(host) == nil &&
		!net.ParseIP(host).IsUnspecified()
}
