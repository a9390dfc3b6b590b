package recover

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxClusterName is the longest --cluster that a node accepts, in bytes.
const maxClusterName = 64

// checkFlags refuses the flags that belong to another way to recover.
func checkFlags(c *cli.Context) error {
	others, text := []string{"addresses", "copy", "describe"}, "needs --all"
	if c.Bool("describe") && c.Bool("all") {
		others = []string{"addresses", "copy", "destroyed", "plan", "confirm"}
		text = "cannot be used with --describe"
	} else if c.Bool("all") {
		others, text = []string{"survivors", "held", "on-machine", "replicas"}, "cannot be used with "+
			"--all"
	}
	isSaid := func(flag string) bool { return program.Said(c, flag) }
	if at := slices.IndexFunc(others, isSaid); at >= 0 {
		return exit.Usagef("recover: --%s %s", others[at], text)
	}
	return nil
}

// allAction runs the command with --all.
func allAction(c *cli.Context, common connect.Options) (err error) {
	if c.Bool("describe") {
		return describe(common, c.Args().Slice())
	}
	common.Target = ""
	o := Options{Options: common}
	r := datadir.AllRequest{Paths: c.Args().Slice(), Copy: c.String("copy"), Stores: common.Stores}
	o.Confirm, r.Confirm = c.String("confirm"), c.String("confirm")
	if o.Destroyed, err = nodes(c.String("destroyed")); err != nil {
		return err
	}
	if r.Addresses, err = parseAddresses(c.String("addresses")); err != nil {
		return err
	}
	switch {
	case c.Bool("plan") == (r.Confirm != ""):
		return errPlanFirst()
	case c.IsSet("copy") && (r.Copy == "" || len(r.Copy) > maxClusterName):
		return exit.Usagef("recover: --copy must be a name of 1 to %d bytes", maxClusterName)
	case r.Copy == "":
		r.Check = func(plan *datadir.AllRecovery) error { return o.checkReplaced(c.Context, plan) }
	}
	done, err := datadir.RecoverAll(r)
	return o.Print(allOutcome{done, compareOffline(c.Context, done.Reaches)}, err)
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

// checkReplaced returns an error if a node of the cluster that is to be replaced still runs, and
// with --confirm also if a member without a directory is not in --destroyed.
func (o Options) checkReplaced(ctx context.Context, r *datadir.AllRecovery) error {
	own := client.Origin{Cluster: r.Origin, History: core.History{ID: r.Former}}
	signs, err := probeAll(ctx, o.Options, own, r.Members)
	if err != nil {
		return err
	}
	for _, s := range signs {
		isLost := slices.Contains(r.Lost, s.Node)
		isFormer := s.History == r.Former
		if s.History == 0 { // another host may have carried out the plan, and started its node
			isFormer = isLost || !r.IsSpread || o.Confirm == ""
		}
		if s.State == stateRunning && isFormer {
			return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("node %d %s: stop all nodes of "+
				"the cluster, or make another one beside it with --copy NAME", s.Node, s.Seen)}
		}
		if isLost && o.Confirm != "" && !slices.Contains(o.Destroyed, s.Node) {
			return exit.Usagef("no directory of node %d is given: give it, or its description; if the "+
				"node will never run again, use --destroyed %s", s.Node, list(r.Lost))
		}
	}
	return nil
}

// allOutcome is the result in JSON.
type allOutcome struct {
	datadir.AllRecovery
	archived
}

// Text implements connect.Result.
func (r allOutcome) Text(w io.Writer) error {
	var b strings.Builder
	if !r.Done {
		b.WriteString("nothing was changed; the plan is:\n")
	}
	for _, n := range r.Nodes {
		quote.Fprintf(&b, "node %d   at %s", n.Node, n.Addr)
		if n.Addr != n.Was {
			quote.Fprintf(&b, ", was at %s", n.Was)
		}
		b.WriteString("\n")
	}
	for _, m := range r.Machines {
		writeMachine(&b, m)
	}
	for _, name := range r.Missing {
		quote.Fprintf(&b, "missing  machine %s has no log in these directories: add one that has it, "+
			"or afterwards drop the machine and restore its backup\n", name)
	}
	if len(r.Lost) > 0 {
		quote.Fprintf(&b, "removed  nodes %s, whose directories are not given; what only they have is "+
			"missing\n", list(r.Lost))
	}
	if r.Level != 0 {
		quote.Fprintf(&b, "upgrade  to feature level %d: earlier versions cannot run the nodes\n",
			r.Level)
	}
	r.archived.write(&b)
	switch {
	case r.Done:
		b.WriteString("OK recovered; next steps:\n")
	case len(r.Lost) > 0 && !r.IsCopy:
		quote.Fprintf(&b, "if the removed nodes will never run again, carry this out with --destroyed "+
			"%s --confirm %s instead of --plan; next steps:\n", list(r.Lost), r.Confirm)
	default:
		quote.Fprintf(&b, "carry this out with --confirm %s instead of --plan; next steps:\n", r.Confirm)
	}
	r.writeSteps(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func writeMachine(b *strings.Builder, m datadir.AllMachine) {
	quote.Fprintf(b, "machine  %s continues after entry %v of %s, on nodes %s", m.Name, m.Last,
		time.Unix(0, m.Time).UTC().Format(time.RFC3339), list(m.Kept))
	if len(m.Aside) > 0 {
		quote.Fprintf(b, "; the older logs of nodes %s are set aside", list(m.Aside))
	}
	if len(m.Differs) > 0 {
		quote.Fprintf(b, "\n         nodes %s have other entries, which may be acknowledged writes",
			list(m.Differs))
	}
	b.WriteString("\n")
}

// movedAPI returns the address for clients, moved like that for peers: to the new host if both had
// the same, and by as many ports. It returns nothing if the address stays, or is unknown.
func movedAPI(n datadir.AllNode) string {
	host, port := splitAddr(core.Addr(n.FormerAPI))
	wasHost, wasPort := splitAddr(n.Was)
	newHost, newPort := splitAddr(n.Addr)
	if port == 0 || wasPort == 0 || newPort == 0 {
		return ""
	}
	if host == wasHost {
		host = newHost
	}
	if port += newPort - wasPort; port < 1 || port > math.MaxUint16 {
		port = newPort - (defaults.BasePort - defaults.APIPort)
	}
	if moved := net.JoinHostPort(host, strconv.Itoa(port)); moved != n.FormerAPI && port > 0 {
		return moved
	}
	return ""
}

// splitAddr returns the host and the port of an address, or zero values.
func splitAddr(a core.Addr) (host string, port int) {
	_, hostPort := a.Split()
	host, text, _ := net.SplitHostPort(string(hostPort))
	port, _ = strconv.Atoi(text)
	return host, port
}

// writeSteps writes what the operator does next.
func (r allOutcome) writeSteps(b *strings.Builder) {
	for _, n := range r.Nodes {
		if n.Dir == "" {
			quote.Fprintf(b, "  on the host of node %d, unless it is done there: the same command, with "+
				"its directory\n", n.Node)
		}
	}
	for _, n := range r.Nodes {
		flags := ""
		if n.Dir != "" {
			flags += " --data " + quote.Path(n.Dir)
		}
		if r.Cluster != defaults.Cluster {
			flags += " --cluster " + quote.Shell(r.Cluster)
		}
		if n.Addr != n.Was {
			flags += " --listen " + quote.Shell(string(n.Addr))
		}
		if api := movedAPI(n); api != "" {
			flags += " --api-listen " + quote.Shell(api)
		}
		quote.Fprintf(b, "  tidelock node --id %d%s, otherwise as before; it needs no --peers or "+
			"--join\n", n.Node, flags)
	}
	if !r.IsCopy {
		b.WriteString("  with --discover, start each node with its usual command instead\n")
	}
	if r.IsCopy && slices.ContainsFunc(r.Nodes, func(n datadir.AllNode) bool {
		return n.Addr == n.Was
	}) {
		b.WriteString("  on a host of the original, a copy needs other ports: plan with --addresses\n")
	}
	if r.IsCopy {
		b.WriteString("  give the copy another --backup, or none; its outgoing requests stay paused\n")
	} else {
		b.WriteString("  tidelock calls resume, for each machine that calls services\n")
	}
	b.WriteString("  tidelock cluster why\n")
}
