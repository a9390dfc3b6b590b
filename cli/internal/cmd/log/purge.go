package log

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// purgeWait is the default of --wait, and maxPurgeWait its limit, which is that of the nodes.
	purgeWait    = 5 * time.Minute
	maxPurgeWait = time.Hour
	// maxPurging is the number of machines that are purged at a time.
	maxPurging = 8
)

var errNotPurged = errors.New("not all replicas are purged")

// purger has the options of log purge.
type purger struct {
	connect.Options
	all, confirm bool
	wait         time.Duration
}

func newPurge(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "purge", Usage: "remove the past of a machine from the disks now",
		Description: "Has each replica of a machine take a snapshot, and remove all earlier entries\n" +
			"and snapshots from its files. Rows that were deleted or overwritten are then gone, and\n" +
			"nothing before now can be undone. It reaches neither backups nor the disks of former\n" +
			"members. Without --confirm, it only prints what it would remove. The exit code is 1\n" +
			"unless all replicas have done it; the command can be repeated.\n\n" +
			"  tidelock log purge\n" +
			"  tidelock log purge --on-machine shop --confirm\n" +
			"  tidelock log purge --all --confirm",
		Flags: append(connect.AnyNodeFlags(), connect.MachineFlag(),
			&cli.BoolFlag{Name: "all", DisableDefaultText: true, Usage: "purge all machines"},
			&cli.BoolFlag{Name: "confirm", DisableDefaultText: true, Usage: "remove it for good"},
			&cli.DurationFlag{Name: "wait", Value: purgeWait,
				Usage: "maximum `TIME` to wait for the replicas of a machine"}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			p := purger{o, c.Bool("all"), c.Bool("confirm"), c.Duration("wait")}
			switch {
			case p.all && program.Said(c, "on-machine"):
				return exit.Usagef("--all and --on-machine both choose the machines; use only one of them")
			case p.wait < time.Millisecond || p.wait > maxPurgeWait:
				return exit.Usagef("--wait must be from 1ms to %v, got %v", maxPurgeWait, p.wait)
			}
			return p.run(c.Context)
		}),
	}
}

func (p purger) run(ctx context.Context) error {
	machines, err := p.machines(ctx)
	if err != nil {
		return p.Report(err, 0)
	}
	result := purged{Confirmed: p.confirm, Machines: machines}
	var running sync.WaitGroup
	slots := make(chan struct{}, maxPurging)
	for i, m := range machines {
		if m.Error != "" {
			continue
		}
		slots <- struct{}{}
		running.Go(func() { // ends with its requests
			defer func() { <-slots }()
			result.Machines[i] = p.purge(ctx, m.Name)
		})
	}
	running.Wait()
	if err := result.refusal(); err != nil {
		return p.Report(err, 0)
	}
	result.Done = p.confirm && result.failures() == 0
	if !p.JSON {
		fmt.Fprintln(p.Err, "note: a purge does not reach the disks of former members")
	}
	result.printRest(p.Err)
	result.printRemoval(p.Err)
	if err := p.Print(result, nil); err != nil || result.Done || !p.confirm {
		return err
	}
	return exit.Reported(errNotPurged)
}

// machines returns the machines to purge. One that is being created or dropped has an error: its
// data is on the disks, and its replicas cannot be asked.
func (p purger) machines(ctx context.Context) ([]purgedMachine, error) {
	if !p.all {
		return []purgedMachine{{Name: cmp.Or(p.OnMachine, core.DefaultMachine)}}, nil
	}
	list := []purgedMachine{{Name: core.DefaultMachine}}
	err := p.WithDirectory(func(c *client.Client) error {
		d, err := c.Machines(ctx)
		if err != nil {
			return fmt.Errorf("list the machines: %w", err)
		}
		for _, g := range d.Groups {
			m := purgedMachine{Name: g.Name, Replicas: []purgedReplica{}}
			if g.State != directory.Ready {
				m.Error = fmt.Sprintf("its state is %s; see tidelock machine list", g.State)
			}
			list = append(list, m)
		}
		return nil
	})
	slices.SortFunc(list[1:], func(a, b purgedMachine) int { return cmp.Compare(a.Name, b.Name) })
	return list, err
}

// purge purges one machine, or without --confirm only describes its replicas.
func (p purger) purge(ctx context.Context, name string) (m purgedMachine) {
	m.Name, m.Replicas = name, []purgedReplica{}
	o := p.OfCluster()
	if name != core.DefaultMachine {
		o = o.OfMachine(name)
	}
	if p.confirm { // before the members are read, so that one that joins later gets no older state
		if m.Index, m.err = commitEmpty(ctx, o); m.err != nil {
			m.Error = m.err.Error()
			return m
		}
	}
	if m.Replicas, m.err = replicasOf(ctx, o); m.err != nil {
		m.Error = m.err.Error()
		return m
	}
	var running sync.WaitGroup
	for i := range m.Replicas {
		if r := &m.Replicas[i]; p.confirm && r.Error == "" {
			running.Go(func() { r.fail(p.ask(ctx, o, r, m.Index)) }) // ends after --wait
		}
	}
	running.Wait()
	m.Replicas = withFormer(m.Replicas)
	return m
}

// withFormer adds the nodes that a machine has left, and that have yet to delete their replicas.
func withFormer(list []purgedReplica) []purgedReplica {
	for _, member := range list {
		for _, id := range member.keepers {
			if !slices.ContainsFunc(list, func(r purgedReplica) bool { return r.Node == id }) {
				const former = "it has not deleted its former replica"
				list = append(list, purgedReplica{Node: id, Error: former, mayBeGone: true})
			}
		}
	}
	return list
}

// commitEmpty commits an empty entry, which follows all acknowledged ones, and returns its index.
func commitEmpty(ctx context.Context, o connect.Options) (core.Index, error) {
	c, err := o.OpenClient()
	if err != nil {
		return 0, err
	}
	defer c.Close()
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestProbe})
	return reply.Index, err
}

// replicasOf describes the members of a machine, whether they answer or not.
func replicasOf(ctx context.Context, o connect.Options) ([]purgedReplica, error) {
	list := []purgedReplica{}
	nodes, err := o.AskAll(ctx)
	if err = cmp.Or(err, diagnose.Reachable(nodes)); err != nil {
		return list, err
	}
	view := diagnose.NewView(nodes)
	for _, r := range view.Replicas {
		if r.Member != nil {
			list = append(list, describeReplica(r))
		}
	}
	if len(list) == 0 {
		return list, errors.New("no reachable node knows the members; see tidelock cluster why")
	}
	return list, nil
}

// ask has one replica purge its log.
func (p purger) ask(
	ctx context.Context, o connect.Options, r *purgedReplica, through core.Index,
) error {
	data, err := json.Marshal(core.LogRequest{Purge: through, WaitMS: p.wait.Milliseconds()})
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	limit := p.wait + p.Timeout
	c, err := o.Connect(client.Config{
		Endpoints: []string{r.endpoint}, Timeout: limit, AttemptTimeout: limit, Cluster: o.Cluster,
	})
	if err != nil {
		return err
	}
	defer c.Close()
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestLog, Data: data, Target: r.endpoint})
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == codeUnknownRequest {
		return errors.New("its version cannot purge; upgrade it")
	}
	if err == nil && reply.Node != r.Node {
		return fmt.Errorf("its address now leads to node %d", reply.Node)
	}
	if err != nil || len(reply.Value) == 0 {
		return err
	}
	if err := json.Unmarshal(reply.Value, &r.keepers); err != nil {
		return fmt.Errorf("decode the reply: %w", err)
	}
	return nil
}

// codeUnknownRequest is the failure of a core.LogRequest that a node cannot decode.
const codeUnknownRequest = "log"
