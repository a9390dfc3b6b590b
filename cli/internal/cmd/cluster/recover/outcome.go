package recover

import (
	"io"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// outcome is the result in JSON.
type outcome struct {
	datadir.Recovery
	Signs []probed `json:"signs,omitempty"` // what was seen of the lost nodes
	archived
}

// Text implements connect.Result.
func (r outcome) Text(w io.Writer) error {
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
		writeMachine(&b, m, r.Done)
	}
	r.writeLosses(&b)
	if r.Level != 0 {
		quote.Fprintf(&b, "upgrade  to feature level %d: earlier versions cannot run the nodes\n",
			r.Level)
	}
	if !r.Done && r.mayBeNeedless() {
		b.WriteString("note     these nodes are a majority: if their directories are intact and " +
			"current, recovery is not necessary; start them\n")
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

// writeLosses writes what the new cluster lacks.
func (r outcome) writeLosses(b *strings.Builder) {
	for _, d := range r.Damaged {
		quote.Fprintf(b, "damaged  the replica of %s on node %d is not used: tidelock cluster why "+
			"--data DIR names the file\n", d.Machine, d.Node)
	}
	for _, name := range r.Missing {
		isIts := func(d datadir.DamagedReplica) bool { return d.Machine == name }
		if slices.ContainsFunc(r.Damaged, isIts) {
			quote.Fprintf(b, "missing  machine %s has no intact replica in these directories: drop "+
				"nothing; once the nodes run, tidelock cluster why says how to save its data\n", name)
			continue
		}
		quote.Fprintf(b, "missing  machine %s has no log in these directories: add one that has it, "+
			"or afterwards drop the machine and restore its backup\n", name)
	}
	if len(r.Missing) > 0 && !r.Done {
		b.WriteString("         first check your backup with tidelock restore BACKUP --plan\n")
	}
	if len(r.Lost) > 0 {
		quote.Fprintf(b, "removed  nodes %s, whose directories are not given; writes that only they "+
			"have are missing\n", list(r.Lost))
	}
	for _, s := range r.Signs {
		quote.Fprintf(b, "seen     node %d is not reachable from here: %s\n", s.Node, s.Seen)
	}
}

// mayBeNeedless reports whether the nodes stay where they are, and are a majority of the voters.
func (r outcome) mayBeNeedless() bool {
	hasMoved := func(n datadir.RecoveredNode) bool { return n.Addr != n.Was }
	voters := core.Membership{Members: r.Members}.With(core.Voter)
	left := slices.DeleteFunc(slices.Clone(voters), func(id core.NodeID) bool {
		return slices.Contains(r.Lost, id)
	})
	return !r.IsCopy && !slices.ContainsFunc(r.Nodes, hasMoved) && 2*len(left) > len(voters)
}

func writeMachine(b *strings.Builder, m datadir.RecoveredMachine, isDone bool) {
	quote.Fprintf(b, "machine  %s continues after entry %v of %s, on nodes %s", m.Name, m.Last,
		time.Unix(0, m.Time).UTC().Format(time.RFC3339), list(m.Kept))
	if len(m.Aside) > 0 {
		quote.Fprintf(b, "; the older logs of nodes %s are set aside", list(m.Aside))
	}
	if len(m.Differs) > 0 {
		quote.Fprintf(b, "\n         nodes %s have other entries, which may be acknowledged writes",
			list(m.Differs))
	}
	if len(m.Uncompared) > 0 {
		quote.Fprintf(b, "\n         nodes %s may have other entries: their logs could not be compared",
			list(m.Uncompared))
	}
	if len(m.Differs)+len(m.Uncompared) > 0 && !isDone {
		b.WriteString("\n         copy their directories first; tidelock log show reads the copies")
	}
	b.WriteString("\n")
}

// movedAPI returns the address for clients, moved like that for peers: to the new host if both had
// the same, and by as many ports. It returns nothing if the address stays, or is unknown.
func movedAPI(n datadir.RecoveredNode) string {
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
func (r outcome) writeSteps(b *strings.Builder) {
	for _, n := range r.Nodes {
		if n.Dir == "" {
			quote.Fprintf(b, "  on the host of node %d, unless it is done there: the same command, with "+
				"its directory\n", n.Node)
		}
	}
	isShort := len(r.Lost) > 0 && !r.IsCopy
	usual := "start each node with its usual command"
	if isShort {
		usual = "take the lost hosts out of the DNS name, and " + usual +
			"; empty nodes then join by themselves"
	}
	hasDiscovery := func(n datadir.RecoveredNode) bool { return n.HasDiscovery }
	switch {
	case r.IsCopy:
		r.writeStarts(b)
	case slices.ContainsFunc(r.Nodes, hasDiscovery):
		quote.Fprintf(b, "  %s\n", usual)
	default:
		r.writeStarts(b)
		if isShort {
			b.WriteString("  tidelock cluster add ID HOST:PORT for each new node, with an id that was " +
				"never used\n")
		}
		quote.Fprintf(b, "  with --discover, instead %s\n", usual)
	}
	if r.IsCopy && slices.ContainsFunc(r.Nodes, func(n datadir.RecoveredNode) bool {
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

// writeStarts writes the commands that start nodes with fixed ids.
func (r outcome) writeStarts(b *strings.Builder) {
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
}
