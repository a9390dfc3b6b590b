// Package restore is the command that begins a new cluster from a backup. Beside waiting nodes it
// restores all machines (online.go). Otherwise it only creates the data directory of one node.
//
// The command machine restore, which adds a machine to a running cluster, is in package machine.
package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	server.Config
	File string
	JSON bool
	// ResetTime sets a log time that is ahead back to the time at which the backup was made.
	ResetTime bool
	losesKeys bool // see machine.Choices

	plugin    machineplugin.Choice // in place of Config.Machine, which has a default
	isPartial bool                 // go on without missing or damaged machines
	isOldGone bool                 // see goneFlag
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	return NewIn(connect.SystemEnv(s), func(*server.Config) {})
}

// NewIn is New for a program that has its own network, which adjust sets in Config.Discovery.
func NewIn(env connect.Env, adjust func(*server.Config)) *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "start a new cluster from a backup", ArgsUsage: "[FILE|URL|DIR|-]",
		Description: "Takes the place of init: while the nodes wait with --discover, run it on one\n" +
			"host, as the user of its node. It restores every machine from a file, standard\n" +
			"input or the URL of scheduled backups, and prints OK when all serve. If it is\n" +
			"interrupted, repeat it. --at and --before choose an earlier moment.\n\n" +
			"With fixed ids, or without a running node, it only writes the machine default\n" +
			"into an empty data directory, and the cluster needs a new name.\n\n" +
			"  tidelock restore s3://bucket/prefix --config tidelock.ini\n" +
			"  tidelock restore monday.tar --cluster second --id 1 --peers 2,3",
		Flags: append(slices.Concat(node.Flags(), source.Flags()), program.OutputFlag(), &cli.BoolFlag{
			Name: "reset-time", DisableDefaultText: true,
			Usage: "if the log's clock is ahead, reset it to the time of the backup",
		}, &cli.BoolFlag{
			Name: "partial", DisableDefaultText: true,
			Usage: "go on although machines of the backup are missing or damaged",
		}, machine.LoseKeysFlag("named machines"), &cli.BoolFlag{
			Name: goneFlag, DisableDefaultText: true, Category: "identity and peers",
			Usage: "take over the --backup URL of a cluster of another name, which will not run again",
		}, &cli.DurationFlag{
			Name: "timeout", Value: defaultTimeout,
			Usage: "beside waiting nodes: `TIME` to wait for the cluster to form, or to serve",
		}, &cli.BoolFlag{
			Name: "plan", Aliases: []string{"dry-run"}, DisableDefaultText: true,
			EnvVars: []string{"RAFT_PLAN"},
			Usage:   "only test the backup: load every machine, without a cluster",
		}, &cli.DurationFlag{
			Name: "max-age", DefaultText: "any",
			Usage: "with --plan: fail if the state of a machine is older than this `TIME`",
		}),
		Action: func(c *cli.Context) error { return action(c, env, adjust) },
	}
}

func action(c *cli.Context, env connect.Env, adjust func(*server.Config)) error {
	s, least := env.Streams, 1
	if c.IsSet("at") || c.IsSet("before") || c.IsSet("from") {
		least = 0
	}
	local, err := connect.ParseLocal(env, c, least, 1)
	if err != nil {
		return err
	}
	if err := checkMaxAge(c); err != nil {
		return err
	}
	config, err := node.Options{Streams: s}.Config(c)
	if err != nil {
		return err
	}
	adjust(&config)
	plugin := choiceOf(c, config.Machine)
	if c.Bool("plan") {
		return plan(c, local, plugin)
	}
	if config.Backup, err = node.Backup(c); err != nil && c.Bool(goneFlag) {
		return err // otherwise only the nodes need the credentials; see checkURL
	}
	o := Options{Streams: s, Config: config, File: c.Args().First(), JSON: local.JSON}
	o.ResetTime, o.plugin, o.isPartial = c.Bool("reset-time"), plugin, c.Bool("partial")
	o.losesKeys = c.Bool("lose-keys")
	o.isOldGone = c.Bool(goneFlag)
	c.Context = backupurl.WithWarnings(c.Context, s.Err)
	if config.ID == 0 && len(config.Discovery.Names) > 0 {
		err = runInDataPath(c, env, o)
	} else {
		err = runOffline(c, env, o)
	}
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("the restore was interrupted; repeat the command on this host: %w", err)
	}
	return backupurl.ExitError(err)
}

// choiceOf returns what the flags, the environment and the configuration file say about the plugin.
func choiceOf(c *cli.Context, configured server.Plugin) (choice machineplugin.Choice) {
	if c.IsSet("machine") {
		choice.Name = configured.Name
	}
	choice.Options = func(plugin string) map[string]string {
		if plugin == configured.Name {
			return configured.Options
		}
		return pluginflags.Options(plugins.Machine, plugin, func(flag string) (string, bool) {
			return c.String(flag), c.IsSet(flag)
		})
	}
	return choice
}

// runInDataPath restores node 1 of a cluster with discovery, which the others join.
func runInDataPath(c *cli.Context, env connect.Env, o Options) error {
	complete, err := o.Config.Complete()
	if err != nil {
		return node.ExitError(err)
	}
	path := complete.Dir
	if isOnline, err := hasNode(c.Context, path); err != nil {
		return err
	} else if isOnline {
		return runOnline(c, env, o, complete)
	}
	created := missingDirs(path)
	lock, err := lockDataPath(path)
	if err != nil {
		return err
	}
	defer lock.Close()
	o.Config = complete
	o.ID, o.Dir = 1, filepath.Join(path, "node1")
	if err = runOffline(c, env, o); err != nil {
		removeUnused(path, created)
	}
	if errors.Is(err, datadir.ErrSameName) {
		return exit.Usagef("no node waits on the data path %s: start the nodes on all hosts, and give "+
			"this command the same --data or --config as the node on this one", path)
	}
	return err
}

// runOffline writes the data directory of a node that does not run.
func runOffline(c *cli.Context, env connect.Env, o Options) error {
	r, err := source.Parse(c, env, o.File, nil)
	if err != nil {
		return err
	}
	return runSource(c.Context, o, r)
}

// outcome is the result in JSON.
type outcome struct {
	Node    string     `json:"node"`
	Cluster string     `json:"cluster"`
	Data    string     `json:"data"`
	Index   core.Index `json:"index"`
	Term    core.Term  `json:"term"`
	Members []string   `json:"members"`
	Bytes   int64      `json:"bytes"`
	Digest  string     `json:"digest,omitempty"`
}

// run restores the backup of one machine.
func run(ctx context.Context, o Options, rest others) error {
	c, err := o.Config.Complete()
	if err != nil {
		return node.ExitError(err)
	}
	if c.Join {
		return exit.Usagef("--join: restore starts a new cluster, so there is none to join")
	}
	request := o.request(ctx, c)
	request.Machines, request.Groups, request.At = rest.all(), rest.groups, rest.at
	r, err := datadir.Restore(request)
	if err != nil {
		return node.ExitError(err)
	}
	o.warnOfUsers(r)
	o.warnOfOtherHosts()
	rest.print(o.Err, c, r.Machines, o.ResetTime)
	if !o.JSON {
		o.warn(r)
		_, err = quote.Fprintf(o.Out, "OK node=%d cluster=%s data=%s index=%d term=%d %v digest=%d\n",
			o.ID, c.Cluster, c.Dir, r.Meta.Index, r.Meta.Term, r.Meta.Membership, r.Digest)
		return err
	}
	out := outcome{
		Node: exit.Node(o.ID), Cluster: c.Cluster, Data: c.Dir, Index: r.Meta.Index,
		Term: r.Meta.Term, Bytes: r.Meta.Size,
	}
	if r.Digest != 0 {
		out.Digest = strconv.FormatUint(r.Digest, 10)
	}
	for _, id := range r.Meta.Membership.With(core.Voter) {
		out.Members = append(out.Members, exit.Node(id))
	}
	return connect.PrintJSON(o.Out, out)
}

// request returns the request that writes o.File into the directory of a complete configuration.
// The URL for backups is taken over only once the backup has proved to load.
func (o Options) request(ctx context.Context, c server.Config) datadir.RestoreRequest {
	r := datadir.RestoreRequest{
		File: o.File, Dir: c.Dir, Cluster: c.Cluster, Members: c.Members(), ResetTime: o.ResetTime,
		Store: c.Store.Name, StoreOptions: c.Store.Options, Meter: progress.New(o.Err),
		Machine: o.plugin.Name, MachineOptions: o.plugin.Options,
		Env: plugins.Env{
			Node: c.ID, Cluster: core.ClusterIDOf(c.Cluster), Seed: c.Seed, Log: c.Log,
		},
	}
	if o.isOldGone {
		r.Commit = func() error { return server.Succeed(ctx, c) }
	}
	return r
}

// warnOfUsers says that the backup of another machine than the default one has no users, also
// beside JSON.
func (o Options) warnOfUsers(r datadir.Restored) {
	if r.Of != "" {
		quote.Fprintf(o.Err, "the backup is of machine %s, which is %s here. It has no users, so access "+
			"control is off, and a command that a user repeats with an idempotency key is applied again\n",
			r.Of, core.DefaultMachine)
	}
}

// warnOfOtherHosts says that a cluster with discovery is restored on one host, also beside JSON.
func (o Options) warnOfOtherHosts() {
	if len(o.Discovery.Names) > 0 {
		fmt.Fprintln(o.Err, "restore no other node, because each would begin a cluster of its own. "+
			"Start this node, and the others on empty directories: they join it")
	}
}

// warn says what the operator has yet to do about the new cluster.
func (o Options) warn(r datadir.Restored) {
	if r.HasAccess {
		fmt.Fprintln(o.Err, "users, passwords and tokens are those of the backup; repeat the "+
			"revocations that came after it")
	}
	if r.HasCalls {
		fmt.Fprintln(o.Err, datadir.PausedNote)
	}
	if r.Ahead > 2*core.MaxClockError {
		quote.Fprintf(o.Err, "the time of the log is %v ahead, and remains ahead without --reset-time\n",
			r.Ahead.Round(time.Second))
	}
	if r.SetBack > 2*core.MaxClockError {
		quote.Fprintf(o.Err, "the time of the log is set back by %v, but timers keep their dates. "+
			"When all nodes run, for each schedule in tidelock timers list: tidelock timers "+
			"skip NAME\n", r.SetBack.Round(time.Second))
	}
}

// errResetsMoment returns the refusal of --reset-time for a replay.
func errResetsMoment() error {
	return exit.Usagef("--reset-time cannot be combined with --at, --before or an archived log; " +
		"name the file of one backup, or leave out --reset-time and choose a moment before the " +
		"cluster's clock jumped ahead")
}
