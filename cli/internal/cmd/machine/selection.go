package machine

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// minSummarized is the number of matching machines from which on a terminal gets a summary.
	minSummarized = 10
	// maxSummarized bounds the scripts in the summary, and the lines about feature levels.
	maxSummarized = 5
)

func newList(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list the machines", ArgsUsage: "[PATTERN]",
		Description: "Prints a row for each machine, or for those that match all filters. PATTERN is\n" +
			"a name, or its beginning and a *. STATE is creating, ready, moving, leaderless,\n" +
			"dropping, or unknown if a running node that may lead it could not be asked.\n" +
			"Only --state unrestored shows the machines that a restored cluster still lacks.\n" +
			"REPLICAS are the nodes on which it is placed. Nodes that are down, cut off or drained\n" +
			"are listed below the table. On a terminal, a long list ends with the number of machines\n" +
			"that run each version.\n\n" +
			"  tidelock machine list\n" +
			"  tidelock machine list 'tenant-*' --sort size --limit 10\n" +
			"  tidelock machine list --script shop --version '<3'\n" +
			"  tidelock machine list --state leaderless,degraded --output json",
		Flags: append(connect.AnyNodeFlags(), selectionFlags()...),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, o connect.Options) error {
			selection, err := parseSelection(c, o.JSON)
			if err != nil {
				return err
			}
			all, _, err := read(c.Context, o)
			states := strings.Split(c.String("state"), ",")
			if !slices.Contains(states, unrestored) {
				all = all.existing(o.Streams)
			}
			l := all.selected(selection)
			if o.JSON && err == nil {
				return connect.PrintJSON(o.Out, l.shown)
			}
			l.hasSummary = c.Bool("summary") ||
				!c.IsSet("summary") && len(l.matched) >= minSummarized && program.IsTerminal(o.Out)
			l.hasSilent = slices.Contains(states, "degraded")
			return o.Print(l, err)
		}),
	}
}

// selectionFlags have the names of diagnose.SelectionParameters.
func selectionFlags() []cli.Flag {
	text := func(name, usage string) *cli.StringFlag {
		return &cli.StringFlag{Name: name, Usage: usage}
	}
	return []cli.Flag{
		text("state", "only machines in one of these `STATES`, separated by commas; degraded "+
			"selects those with a replica that does not answer"),
		args.NodeID(text("node", "only machines with a replica on the node with this `ID`")),
		text("script", "only machines whose script has this `NAME`"),
		text("version", "only machines whose script has this `VERSION`, such as 3, '<3' or '!=3'"),
		text("hash", "only machines whose script has a hash that begins with these `DIGITS`"),
		&cli.StringFlag{
			Name: "sort", DefaultText: "name; in JSON, the bytes of the name",
			Usage: "`ORDER`: name, size (largest first), version (oldest first), state (worst first) " +
				"or leader",
		},
		&cli.BoolFlag{Name: "reverse", Usage: "reverse the order"},
		text("limit", "print only the first `N` machines"),
		&cli.BoolFlag{
			Name: "summary", DefaultText: "for a long list on a terminal",
			Usage: "end the table with the number of machines that run each version",
		},
	}
}

// parseSelection reads the argument and the flags. The error is exit.ErrUsage.
func parseSelection(c *cli.Context, isJSON bool) (diagnose.Selection, error) {
	for _, name := range diagnose.SelectionParameters { // as after an unset variable of a shell
		if c.IsSet(name) && c.String(name) == "" {
			return diagnose.Selection{}, exit.Usagef("--%s must not be empty", name)
		}
	}
	if c.NArg() > 0 && c.Args().First() == "" {
		return diagnose.Selection{}, exit.Usagef("the pattern must not be empty")
	}
	if pattern := c.Args().First(); pattern != "" && (access.Machines{pattern}).Check() != nil {
		return diagnose.Selection{}, exit.Usagef("the pattern must be a name of lower-case letters, "+
			"digits, - and _, or its beginning and a *, got %.80q%s", pattern,
			connect.QuotingHint(pattern))
	}
	s, err := diagnose.ParseSelection(func(name string) string {
		switch {
		case name == "name":
			return c.Args().First()
		case name == "sort" && !isJSON:
			return cmp.Or(c.String(name), "name")
		}
		return c.String(name)
	})
	if err == nil {
		return s, nil
	}
	return s, exit.Usagef("--%v", err)
}

// listing is the result of list. Its JSON form is that of shown.
type listing struct {
	all, shown list
	matched    []diagnose.Listed // shown, before the limit
	hasSummary bool
	hasSilent  bool // the table has a column for the replicas that do not answer
}

// existing leaves out the machines that are not restored yet, because scripts take each row for a
// machine that exists. On a terminal, it prints their number.
func (l list) existing(s program.Streams) list {
	rest := slices.DeleteFunc(slices.Clone(l), func(m machine) bool { return m.State == unrestored })
	if n := len(l) - len(rest); n > 0 && program.IsTerminal(s.Out) {
		fmt.Fprintf(s.Err, "machines that are not restored yet: %d; --state unrestored lists them\n", n)
	}
	return rest
}

func (l list) selected(s diagnose.Selection) listing {
	shown, matched := diagnose.Select(s, l, machine.listed)
	return listing{all: l, shown: shown, matched: matched}
}

func (m machine) listed() diagnose.Listed {
	return diagnose.Listed{
		Name: m.Name, State: m.State, Replicas: slices.Concat(m.Replicas, m.MovingFrom),
		Leader: m.Leader, Script: m.ScriptID, Size: m.Size,
		IsDegraded: m.withoutDead().silent() != "",
	}
}

// silent names the replicas that make a machine degraded, such as "node 3 unreachable".
func (m machine) silent() string {
	var parts []string
	for _, r := range m.Nodes {
		if slices.Contains(m.Replicas, r.Node) && slices.Contains(silentRoles, r.Role) {
			parts = append(parts, fmt.Sprintf("node %d %s", r.Node, r.Role))
		}
	}
	return strings.Join(parts, ", ")
}

// silentRoles are the values of replica.Role without a status.
var silentRoles = []string{"unreachable", "missing", "failed"}

// Text implements connect.Result.
func (l listing) Text(w io.Writer) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	endRow := func(silent string) {
		if l.hasSilent {
			fmt.Fprint(table, "\t", silent)
		}
		fmt.Fprintln(table)
	}
	fmt.Fprint(table, "NAME\tSTATE\tLEADER\tREPLICAS\tSCRIPT\tSIZE")
	endRow("DEGRADED")
	for _, m := range l.shown {
		m = m.withoutDead()
		quote.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s", m.Name, m.State, m.leader(), m.placement(),
			cmp.Or(m.Script, "-"), m.size())
		endRow(cmp.Or(m.silent(), "-"))
	}
	_ = table.Flush() // a strings.Builder takes everything
	if l.hasSummary {
		quote.Fprintf(&b, "%s\n", l.summary())
	}
	l.printLevels(&b)
	l.all[0].withoutDead().printNodes(&b) // the default machine is on every node
	_, err := io.WriteString(w, b.String())
	return err
}

// summary returns the number and size of the matching machines, and how many run each script.
func (l listing) summary() string {
	var size int64
	for _, m := range l.matched {
		size += m.Size
	}
	text := fmt.Sprintf("%d of %d machines", len(l.matched), len(l.all))
	if len(l.matched) == len(l.all) && len(l.all) > 1 {
		text = fmt.Sprintf("%d machines", len(l.all))
	}
	if len(l.shown) < len(l.matched) {
		text += fmt.Sprintf(" (%d shown)", len(l.shown))
	}
	if len(l.matched) == 0 {
		return text
	}
	scripts, sources := diagnose.CountScripts(l.matched), map[string]int{}
	version := func(s diagnose.ScriptCount) string { return fmt.Sprintf("%s v%d", s.Name, s.Version) }
	for _, s := range scripts {
		sources[version(s)]++
	}
	var parts []string
	others := len(l.matched)
	for _, s := range scripts[:min(len(scripts), maxSummarized)] {
		part := fmt.Sprintf("%d on %s", s.Machines, version(s))
		if sources[version(s)] > 1 {
			part += " sha256:" + s.Hash
		}
		parts, others = append(parts, part), others-s.Machines
	}
	if others > 0 {
		parts = append(parts, fmt.Sprintf("%d on other or unknown scripts", others))
	}
	return fmt.Sprintf("%s, %s: %s", text, humanize.IBytes(uint64(size)),
		strings.Join(parts, ", "))
}

// printLevels names the machines that are below the feature level of the cluster.
func (l listing) printLevels(w io.Writer) {
	n := 0
	for _, m := range l.shown {
		if m.State == "creating" || m.State == "dropping" || m.FeatureLevel == 0 ||
			m.FeatureLevel >= l.all[0].FeatureLevel {
			continue
		}
		n++
		if n <= maxSummarized {
			quote.Fprintf(w, "machine %s is still at feature level %d; it follows the cluster once "+
				"it has a leader\n", m.Name, m.FeatureLevel)
		}
	}
	if n > maxSummarized {
		fmt.Fprintf(w, "in all, %d machines are below the feature level of the cluster\n", n)
	}
}
