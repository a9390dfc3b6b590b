package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Options are the options of a change.
type Options struct {
	connect.Options
	Change core.Change
}

// verb is one of the commands.
type verb struct {
	op         core.ChangeOp
	usage      string
	addressed  bool // the arguments are a node and an address, not a list of nodes
	text       string
	additional []cli.Flag
}

var verbs = []verb{
	{core.ChangeAdd, "add a node", true,
		"Adds a node. It receives the log and becomes a voter once it has caught up, or stays a\n" +
			"learner with --learner. Ids of removed nodes cannot be used again. The command prints\n" +
			"how to start the node. The node may be running already. With --wait, a --timeout that\n" +
			"you give also limits the wait.\n\n" +
			"  tidelock cluster add 4 10.0.0.4:9004\n" +
			"  tidelock cluster add 4 10.0.0.4:9004 --learner",
		[]cli.Flag{&cli.BoolFlag{Name: "learner", Usage: "keep the node as a non-voting learner"},
			&cli.BoolFlag{Name: "wait", Usage: "show progress until the node has caught up"}}},
	{core.ChangePromote, "promote learners to voters", false,
		"Promotes learners to voters once they have caught up. With --force it does so\n" +
			"immediately, provided that the disks of a majority are known.\n\n" +
			"  tidelock cluster promote 4", nil},
	{core.ChangeDemote, "demote voters to learners", false,
		"Demotes voters to learners, which hold all data but do not count towards a majority.\n\n" +
			"  tidelock cluster demote 3", nil},
	{core.ChangeRemove, "remove nodes permanently", false,
		"Removes nodes, which may then be stopped. A leader transfers leadership first. To\n" +
			"replace a node, add the new one before you remove the old one. A node that has left\n" +
			"already is no error.\n\n" +
			"The replicas of a running node are moved first. A machine with more replicas than\n" +
			"nodes remain gets fewer, but at least three. A --timeout on the command line also\n" +
			"limits the wait. The replicas of a node that is down are rebuilt afterwards.\n\n" +
			"  tidelock cluster remove 3 --plan\n" +
			"  tidelock cluster remove 4 5", nil},
	{core.ChangeAddress, "change the address of a node", true,
		"Changes the address of a member, and its transport if the nodes run several.\n\n" +
			"  tidelock cluster address 3 10.0.0.9:9003\n" +
			"  tidelock cluster address 3 10.0.0.9:9103", nil},
}

// New returns the commands that change the membership of a cluster: add, promote, demote, remove
// and address.
func New(env connect.Env) []*cli.Command {
	commands := make([]*cli.Command, len(verbs))
	for i := range verbs {
		commands[i] = verbs[i].command(env)
	}
	return commands
}

func (v *verb) command(env connect.Env) *cli.Command {
	arguments, least, most := "NODE…", 1, core.MaxMembers
	if v.addressed {
		arguments, least, most = "NODE ADDRESS", 2, 2
	}
	return &cli.Command{
		Name: string(v.op), Usage: v.usage, Description: v.text, ArgsUsage: arguments,
		Flags: append(append(connect.Flags(), v.additional...),
			connect.PlanFlag(),
			&cli.BoolFlag{Name: "force", Usage: "accept a risk; a change that would stop the cluster " +
				"is still refused"}),
		Action: connect.Action(env, least, most, func(c *cli.Context, common connect.Options) error {
			steps, err := v.steps(c)
			if err == nil && v.op != core.ChangeAdd {
				err = common.CheckNodeNames(c.Context, c.Args().Slice())
			}
			if err != nil {
				return err
			}
			waiting, cancel := connect.Within(c.Context, common.WaitLimit(c))
			defer cancel()
			o := Options{common, core.Change{Steps: steps, Force: c.Bool("force"), Plan: c.Bool("plan")}}
			out, err := run(c.Context, waiting, o)
			if err := common.Print(out, err); err != nil || out.Plan || !c.Bool("wait") {
				return err
			}
			if err := awaitMember(waiting, common, out.added, out.Index); err != nil {
				return common.Report(err, 0)
			}
			fmt.Fprintf(common.Err, "node %d is running, and has caught up\n", out.added)
			return nil
		}),
	}
}

// steps converts the arguments to steps.
func (v *verb) steps(c *cli.Context) ([]core.ChangeStep, error) {
	words, address := c.Args().Slice(), ""
	if v.addressed {
		words, address = words[:1], words[1]
		if err := core.Addr(address).Check(); err != nil {
			return nil, exit.Usagef("%s: %q %w", v.op, address, err)
		}
		if len(address) > core.MaxAddrBytes {
			return nil, exit.Usagef("%s: %q is not host:port of at most %d bytes", v.op, address,
				core.MaxAddrBytes)
		}
	}
	var steps []core.ChangeStep
	for _, word := range words {
		id, err := connect.ParseNode(string(v.op), word)
		if err != nil {
			return nil, err
		}
		steps = append(steps, core.ChangeStep{
			Op: v.op, Node: id, Addr: core.Addr(address), Learner: c.Bool("learner"),
		})
	}
	return steps, nil
}

// run sends the change to the leader. After an addition, the outcome has the command that starts
// the new node. moving bounds the moves that precede a removal.
func run(ctx, moving context.Context, o Options) (outcome, error) {
	s, err := o.Open()
	if err != nil {
		return outcome{}, err
	}
	defer s.Close()
	if err := checkTransport(ctx, o); err != nil {
		return outcome{}, err
	}
	if err := checkCutOff(ctx, o); err != nil {
		return outcome{}, err
	}
	absent := absentAmong(ctx, s, o.Change)
	report, reply, err := s.Change(ctx, withSuccessor(ctx, s, o.Change))
	if mayNeedMoves(o.Change, err) {
		report, reply, err = moveAndRemove(ctx, moving, o, s, err)
	}
	if err != nil {
		return outcome{}, err
	}
	out := outcome{
		Index: reply.Index, ChangeReport: report, Plan: o.Change.Plan, leader: reply.Leader,
	}
	if reply.Leader != 0 {
		out.Leader = exit.Node(reply.Leader)
	}
	switch step := o.Change.Steps[0]; step.Op {
	case core.ChangeRemove:
		for _, id := range absent {
			quote.Fprintf(o.Err, "note: node %d had left already\n", id)
		}
		if o.Change.Force {
			warnOfMachines(ctx, o, report.Members)
		}
	case core.ChangeDemote:
		warnOfPromotion(ctx, o)
	case core.ChangeAddress:
		warnOfSilence(o, step, report.Members)
	case core.ChangeAdd:
		status, err := glance(ctx, s)
		if err != nil {
			return outcome{}, err
		}
		out.Start, out.added = start(step, report.Members, &status), step.Node
		out.certName = certName(step.Node, &status)
		for _, b := range blanks(&status) {
			out.Notes = append(out.Notes, b.note)
		}
		out.isRunning = !o.Change.Plan && !o.JSON && isRunning(ctx, s, step.Node)
		if status.Discovery != nil {
			out.Notes = append(out.Notes, discoveryNote(status.Discovery, step.Node))
		}
	}
	return out, nil
}

// checkTransport refuses an address whose transport its node does not run, or another that answers
// cannot dial, unless --force is set.
func checkTransport(ctx context.Context, o Options) error {
	step := o.Change.Steps[0] // a change with an address has one step
	name, _ := step.Addr.Split()
	if name == "" || o.Change.Force {
		return nil
	}
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(nodes, func(n diagnose.Node) bool {
		return !n.RunsTransport(name) && (n.ID == step.Node || !n.DialsTransport(name))
	})
	if at < 0 {
		return nil
	}
	n := nodes[at]
	needed := n.Status.Transport + "," + name
	if n.DialsTransport(name) {
		needed = name
	}
	return &core.Failure{Code: codeUnsafe, Message: fmt.Sprintf("node %d runs transport %s, but the "+
		"address needs %s; start the node with --transport %s first", n.ID, n.Status.Transport, name,
		needed)}
}
