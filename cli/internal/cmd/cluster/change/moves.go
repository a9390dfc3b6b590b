package change

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// stallTime is the time without the end of a move after which the command names those under way.
const stallTime = 30 * time.Second

// options are the options of both commands.
type options struct {
	connect.Options
	node core.NodeID // the node to drain; zero: rebalance
	plan bool
}

// NewMoves returns the commands that move the replicas of machines between nodes: cluster rebalance
// and cluster drain.
func NewMoves(env connect.Env) []*cli.Command {
	flags := func(cancel string) []cli.Flag {
		return append(connect.DirectoryFlags(0), connect.PlanFlag(),
			&cli.BoolFlag{Name: "cancel", Usage: cancel, DisableDefaultText: true})
	}
	return []*cli.Command{{
		Name: "rebalance", Usage: "spread the machines evenly over the nodes",
		Description: "Moves replicas and leaders of machines until they are spread over the zones\n" +
			"and the nodes use equal shares of their memory, and waits for the moves. The machines\n" +
			"stay available. If the command is interrupted, the moves continue; run it again to wait\n" +
			"for them. With --cancel, --wait is 30s by default.\n\n" +
			"  tidelock cluster rebalance --plan\n" +
			"  tidelock cluster rebalance\n" +
			"  tidelock cluster rebalance --cancel",
		Flags:  flags("cancel all moves; replicas that have moved stay"),
		Action: connect.Action(env, 0, 0, action),
	}, {
		Name: "drain", Usage: "move the machines off a node", ArgsUsage: "NODE",
		Description: "Moves all replicas off a node that is to stay a member, and waits for\n" +
			"the moves. The node gets no new replicas until --cancel. It keeps the machine default,\n" +
			"which every member has. If the command is interrupted, the moves continue. With\n" +
			"--cancel, --wait is 30s by default.\n\n" +
			"  tidelock cluster drain 4 --plan\n" +
			"  tidelock cluster drain 4\n" +
			"  tidelock cluster drain 4 --cancel",
		Flags:  flags("cancel all moves, and allow replicas on the node again"),
		Action: connect.Action(env, 1, 1, action),
	}}
}

// Drain moves all replicas off a node, and shows the progress.
func Drain(ctx context.Context, o connect.Options, c *client.Client, node core.NodeID) error {
	w := watcher{meter: progress.New(o.Err), err: o.Err}
	moves, err := c.Drain(ctx, node, client.MoveOptions{Progress: w.show})
	w.meter.Clear()
	if err == nil {
		o.WarnOfServices(ctx, c, moves)
	}
	return err
}

func action(c *cli.Context, common connect.Options) (err error) {
	o := options{Options: common, plan: c.Bool("plan")}
	if c.NArg() == 1 {
		if o.node, err = connect.ParseNode(c.Command.Name, c.Args().First()); err != nil {
			return err
		}
	}
	if err := common.CheckNodeNames(c.Context, c.Args().Slice()); err != nil {
		return err
	}
	switch {
	case !c.Bool("cancel"):
		return o.Administer(c, o.move)
	case o.plan:
		return exit.Usagef("--cancel excludes --plan")
	}
	if !c.IsSet("wait") { // a move is often cancelled because it is stuck, and may stay so
		var cancel context.CancelFunc
		c.Context, cancel = context.WithTimeout(c.Context, stallTime)
		defer cancel()
	}
	return o.Administer(c, o.cancel)
}

// cancel ends the moves, and waits until those under way have returned.
func (o options) cancel(ctx context.Context, c *client.Client) (connect.Result, error) {
	err := c.CancelMoves(ctx, o.node)
	if errors.Is(err, client.ErrUnfinished) {
		err = fmt.Errorf("%w; a cancelled move is undone by itself once its machine has a majority; "+
			"see tidelock cluster why", err)
	}
	return cancelled{true, o.node}, err
}

// movesOutcome is the result in JSON.
type movesOutcome struct {
	Plan    bool        `json:"plan,omitempty"` // nothing was changed
	Node    core.NodeID `json:"node,omitempty"` // the drained node
	Moves   []move      `json:"moves"`
	Remains []string    `json:"remains,omitempty"` // what the node still has
}

// move is a directory.Move with the name of its machine.
type move struct {
	Machine string      `json:"machine"`
	From    core.NodeID `json:"from,omitempty"` // zero: only the leader changes
	To      core.NodeID `json:"to,omitempty"`
	Leader  core.NodeID `json:"leader"`
}

// move plans the moves and, unless only that is asked for, waits for them.
func (o options) move(ctx context.Context, c *client.Client) (connect.Result, error) {
	w := watcher{meter: progress.New(o.Err), err: o.Err}
	asked := client.MoveOptions{Plan: o.plan, Progress: w.show}
	var moves []directory.Move
	var err error
	if o.node == 0 {
		moves, err = c.Rebalance(ctx, asked)
	} else {
		moves, err = c.Drain(ctx, o.node, asked)
	}
	w.meter.Clear()
	if err == nil && w.last == nil {
		w.last, err = c.Machines(ctx)
	}
	if errors.Is(err, client.ErrUnfinished) {
		err = fmt.Errorf("%w; run the command again to wait for them, or with --cancel to end them", err)
	}
	if err != nil {
		return nil, err
	}
	o.WarnOfServices(ctx, c, moves)
	r := movesOutcome{Plan: o.plan, Node: o.node, Moves: []move{}}
	for _, m := range moves {
		if g := w.last.Group(m.Group); g != nil && g.State != directory.Dropped {
			r.Moves = append(r.Moves, move{g.Name, m.From, m.To, m.Leader})
		}
	}
	if o.node != 0 {
		r.Remains = o.remains(ctx, c, w.last)
	}
	return r, nil
}

// remains describes what the drained node still has.
func (o options) remains(ctx context.Context, c *client.Client, d *directory.Directory) []string {
	role := "a member"
	status, _ := c.Status(ctx, "") // without it, the role is not named
	first, _ := status.Group(core.DefaultGroup)
	for _, m := range first.Members {
		if m.ID == o.node && (m.Role == "voter" || m.Role == "learner") {
			role = "a " + m.Role
		}
	}
	if first.Leader == o.node {
		role = "the leader"
	}
	lines := []string{fmt.Sprintf("node %d remains %s of the machine %s; tidelock cluster remove "+
		"%[1]d removes it",
		o.node, role, core.DefaultMachine)}
	if node, _ := d.Node(o.node); node.Down {
		lines = append(lines, fmt.Sprintf("node %d is down; it deletes its replicas when it returns",
			o.node))
	}
	return lines
}

// Text implements connect.Result.
func (r movesOutcome) Text(w io.Writer) error {
	var b strings.Builder
	switch {
	case r.Plan && len(r.Moves) == 0:
		b.WriteString("nothing was changed; no move is needed\n")
	case r.Plan:
		b.WriteString("nothing was changed; the plan is:\n")
	}
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i, m := range r.Moves {
		if i == 0 {
			fmt.Fprintln(table, "MACHINE\tFROM\tTO\tLEADER")
		}
		quote.Fprintf(table, "%s\t%s\t%s\t%d\n", m.Machine, number(m.From), number(m.To), m.Leader)
	}
	_ = table.Flush() // a strings.Builder takes everything
	if !r.Plan {
		fmt.Fprintf(&b, "OK moves=%d\n", len(r.Moves))
	}
	for _, line := range r.Remains {
		quote.Fprintf(&b, "%s\n", line)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func number(id core.NodeID) string {
	if id == 0 {
		return "-"
	}
	return fmt.Sprint(id)
}

// cancelled is the result of --cancel in JSON.
type cancelled struct {
	Cancelled bool        `json:"cancelled"`
	Node      core.NodeID `json:"node,omitempty"` // the node that receives replicas again
}

// Text implements connect.Result.
func (r cancelled) Text(w io.Writer) error {
	text := "OK no move is planned\n"
	if r.Node != 0 {
		text += fmt.Sprintf("node %d can receive replicas again, for example from tidelock cluster "+
			"rebalance\n",
			r.Node)
	}
	_, err := io.WriteString(w, text)
	return err
}

// watcher shows the progress of moves.
type watcher struct {
	meter *progress.Meter
	err   io.Writer
	last  *directory.Directory // nil: none was shown

	left  int       // moves that are planned or under way
	since time.Time // when left last changed; zero: the stall was reported
}

// show implements client.MoveOptions.Progress.
func (w *watcher) show(d *directory.Directory, own []directory.Move) {
	var moving []string
	for _, g := range d.Groups {
		if g.IsMoving() {
			moving = append(moving, g.Name)
		}
	}
	switch left := len(d.Plan) + len(moving); {
	case w.last == nil || left != w.left:
		w.left, w.since = left, time.Now()
	case !w.since.IsZero() && time.Since(w.since) > stallTime:
		w.meter.Clear()
		quote.Fprintf(w.err, "no move has ended for %v; under way: %.200s; see tidelock cluster why\n",
			stallTime, fmt.Sprint(moving))
		w.since = time.Time{}
	}
	step, total := "moving", max(len(own), w.left)
	if own == nil {
		step, total = "waiting for earlier moves", max(d.Planned, w.left)
	}
	w.last = d
	w.meter.Step(step, int64(total), "moves")
	w.meter.Set(int64(total - w.left))
}
