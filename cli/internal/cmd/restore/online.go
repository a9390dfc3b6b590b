package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// This file restores all machines beside a waiting node:
//
//  1. It waits until no other host restores, and surveys the nodes as init does.
//  2. It copies and verifies every machine, and writes the directory of node 1 (stage.go). The node
//     holds no state yet, so a replay has the memory of the host. An error changes nothing.
//  3. One rename gives that directory to the node, with the copies and a record (record.go). A
//     repetition continues from here, whatever has become of the source.
//  4. When the cluster has formed, it restores the copies through that node (login.go).

const (
	// defaultTimeout is the default of --timeout. Two nodes have to receive the state in that time.
	defaultTimeout = 10 * time.Minute
	// announceTime bounds the wait for all members to announce themselves to the directory.
	announceTime = 10 * time.Second
	// pollPause is the time between two questions to the cluster.
	pollPause = 200 * time.Millisecond
)

// online is a restore beside a running node.
type online struct {
	Options // with a complete Config, whose Dir is the data path
	flags   *cli.Context
	env     connect.Env
	timeout time.Duration
}

// runOnline restores all machines. complete is o.Config.Complete().
func runOnline(c *cli.Context, env connect.Env, o Options, complete server.Config) error {
	ctx, r := c.Context, online{o, c, env, c.Duration("timeout")}
	r.Config = complete
	if r.timeout <= 0 {
		return exit.Usagef("--timeout must be positive, got %v", r.timeout)
	}
	founding, err := server.OpenRestore(ctx, o.Config, r.timeout, func(reason string) {
		quote.Fprintf(o.Err, "waiting: %s\n", reason)
	})
	if err == nil {
		defer founding.Close()
		defer useForTemporaryFiles(r.Dir)()
		err = r.run(ctx, founding)
	}
	switch {
	case errors.Is(err, server.ErrClusterExists):
		return exit.Usagef("%w. To restore beside that cluster, give the new nodes a --discover of "+
			"their own, and run tidelock cluster remove for each that has joined. If that cluster is a "+
			"mistake, as after an init, %s; then restore. If it has made scheduled backups, a URL "+
			"without a file may now select those backups: check with restore --plan", err, emptyNodes)
	case errors.Is(err, context.DeadlineExceeded):
		return exit.WithCode(err, exit.Unavailable)
	}
	return node.ExitError(err)
}

// useForTemporaryFiles makes a directory the default of TMPDIR until undo is called. /tmp is often
// in memory, which a replay and the node need.
func useForTemporaryFiles(dir string) (undo func()) {
	const variable = "TMPDIR"
	if os.Getenv(variable) != "" || os.Setenv(variable, dir) != nil {
		return func() {}
	}
	return func() { _ = os.Unsetenv(variable) } // the name is valid
}

func (r online) run(ctx context.Context, founding *server.Restore) error {
	if !founding.HasFounded() {
		err := founding.Found(ctx, func(dir, temporary string) error {
			return r.stage(ctx, dir, temporary)
		})
		if err != nil {
			return err
		}
	} else if err := r.checkSameSource(ctx, founding.Dir()); err != nil {
		return err
	}
	rec, err := readRecord(founding.Dir())
	if err != nil {
		return err
	}
	if rec.Finished.IsZero() {
		quote.Fprintf(r.Err, "machine %s is restored as of %s; waiting for the cluster to form\n",
			core.DefaultMachine, moment.Format(rec.Time))
	} else {
		quote.Fprintf(r.Err, "this restore has finished at %s, and nothing is restored again. To "+
			"give up what was written since, %s\n", rec.Finished.Format(time.RFC3339), rec.anew())
	}
	members, err := founding.AwaitFormed(ctx)
	if err != nil {
		return err
	}
	result := restored{
		Cluster: r.Cluster, Members: members, Machines: []string{core.DefaultMachine}, Index: rec.Index,
		Time: moment.Format(rec.Time), Digest: strconv.FormatUint(rec.Digest, 10),
	}
	if len(rec.Machines)+len(rec.Lacks) > 0 {
		err = r.withLogin(ctx, rec.dir, func(o connect.Options, to *client.Client) error {
			named, err := r.restoreNamed(ctx, o, to, rec, members)
			result.Machines = append(result.Machines, named...)
			return err
		})
	}
	if err == nil {
		err = rec.finish()
	}
	fmt.Fprint(r.Err, rec.Notes)
	if err == nil && rec.Doubt != "" {
		err = fmt.Errorf("the %d known machines are restored, but others may have been created after "+
			"the backup: %s", len(result.Machines), rec.Doubt)
	}
	if err != nil {
		return err
	}
	r.noteClosed(ctx, rec.dir)
	return connect.Options{Env: r.env, JSON: r.JSON}.Print(result, nil)
}

// noteClosed names the way in if the node of a data directory is closed.
func (r online) noteClosed(ctx context.Context, dir string) {
	_ = r.connection(nil).WithDirectory(func(to *client.Client) error { // its log says it too
		if s, _ := to.Status(ctx, r.localAPI()); s.Closed {
			quote.Fprintf(r.Err, "the backup has no access control, so the nodes serve no client until "+
				"you turn it on; next: tidelock access recover %s\n", quote.Path(dir))
		}
		return nil
	})
}

// open opens the source of the command.
func (r online) open(ctx context.Context) (*resolve.Cluster, error) {
	at, err := source.Parse(r.flags, r.env, r.File, nil)
	if err != nil {
		return nil, err
	}
	if r.ResetTime && !at.IsZero() {
		return nil, errResetsMoment()
	}
	return resolve.Open(ctx, r.Streams, r.File, at, resolve.Options{
		Replay: moment.Options{Machine: r.plugin},
	})
}

// restoreNamed restores the machines that the cluster still lacks. It returns those of the backup
// that exist, once they serve.
func (r online) restoreNamed(
	ctx context.Context, o connect.Options, to *client.Client, rec *record,
	members []core.DiscoveredNode,
) ([]string, error) {
	d, err := awaitAnnounced(ctx, to, members)
	if err != nil {
		return nil, err
	}
	owed := slices.DeleteFunc(rec.sources(), func(m resolve.Machine) bool {
		isOwed := d.Awaited(m.Name) != nil || !rec.IsListed
		return !rec.Finished.IsZero() || !isOwed // it is restored, or dropped since, or given up
	})
	nodes := max(len(d.Nodes), len(members))
	choices := machine.Choices{ResetTime: r.ResetTime, LoseKeys: r.losesKeys}
	if err := machine.RestoreAll(ctx, o, to, d, owed, nodes, choices); err != nil {
		if len(rec.Lacks) == 0 { // otherwise a repetition would fail again
			fmt.Fprintln(r.Err, "when all nodes run, repeat the command: it continues the restore")
		}
		return nil, err
	}
	serving, silent, err := r.awaitServing(ctx, to, rec)
	if err == nil && len(silent) > 0 {
		err = exit.Mark(fmt.Errorf("the machines are restored, but %s do not serve; tidelock cluster "+
			"why says why", datadir.Some(silent)), client.ErrUnavailable)
	}
	return serving, err
}

// awaitAnnounced returns the directory once it has all members, which can then get replicas.
func awaitAnnounced(
	ctx context.Context, to *client.Client, members []core.DiscoveredNode,
) (d *directory.Directory, _ error) {
	err := poll(ctx, announceTime, func() (_ bool, err error) {
		if d, err = to.Machines(ctx); err != nil {
			return false, err
		}
		return !d.IsEnabled() || !slices.ContainsFunc(members, func(m core.DiscoveredNode) bool {
			n, isKnown := d.Node(m.Node)
			return !isKnown || n.Down
		}), nil
	})
	return d, err
}

// awaitServing waits until each machine of a record that exists has a leader.
func (r online) awaitServing(
	ctx context.Context, to *client.Client, rec *record,
) (serving, silent []string, _ error) {
	err := poll(ctx, r.timeout, func() (bool, error) {
		d, err := to.Machines(ctx)
		if err != nil {
			return false, err
		}
		census, err := to.Survey(ctx)
		if err != nil {
			return false, err
		}
		isLed := map[core.GroupID]bool{}
		for _, n := range census.Nodes {
			for _, replica := range n.Replicas {
				if replica.Role == "leader" && replica.Unready == "" {
					isLed[replica.Group] = true
				}
			}
		}
		serving, silent = nil, nil
		for _, m := range rec.sources() {
			switch g := d.Live(m.Name); {
			case g == nil:
			case g.State == directory.Ready && isLed[g.ID]:
				serving = append(serving, m.Name)
			default:
				silent = append(silent, m.Name)
			}
		}
		return len(silent) == 0, nil
	})
	return serving, silent, err
}

// poll repeats a check until it passes, fails, or has taken a time. The last is no error.
func poll(ctx context.Context, limit time.Duration, check func() (bool, error)) error {
	for began := time.Now(); ; {
		if isDone, err := check(); isDone || err != nil || time.Since(began) >= limit {
			return err
		}
		if err := sleep.For(ctx, pollPause); err != nil {
			return err
		}
	}
}

// restored is the result of runOnline in JSON. Index, Time and Digest are those of the default
// machine in the backup.
type restored struct {
	Cluster  string                `json:"cluster"`
	Members  []core.DiscoveredNode `json:"members"`
	Machines []string              `json:"machines"`
	Index    core.Index            `json:"index"`
	Time     string                `json:"time"`
	Digest   string                `json:"digest"`
}

// Text implements connect.Result.
func (r restored) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK cluster=%s nodes=%d machines=%d index=%d time=%s digest=%s\n",
		r.Cluster, len(r.Members), len(r.Machines), r.Index, r.Time, r.Digest)
	return err
}
