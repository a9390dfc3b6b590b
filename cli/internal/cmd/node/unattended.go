package node

import (
	"context"
	"io"
	"log/slog"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/monitored"
	"github.com/tidelock-raft/tidelock/cli/internal/process/logqueue"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// run runs the node. The log and the final error go through a queue, so that a slow reader of the
// log never blocks the node.
func (o Options) run(c *cli.Context) error {
	s, err := load(c)
	if err != nil {
		return err
	}
	queue := logqueue.New(o.Err, logqueue.Notice(func(w io.Writer) *slog.Logger {
		log, _ := newLogger(w, "warn", c.String("log-format")) // config reports an invalid format
		return log
	}))
	defer queue.Close(logqueue.LastLines)
	tail := new(monitor.Tail)
	o.Err = io.MultiWriter(tail, queue)
	config, err := o.config(s)
	if err == nil {
		s.warnIfAlone(config)
		s.warnOfUnused(config)
		limitMemory(c, config.Log)
		setProcs(c.Int("procs"), config)
		err = o.runMonitored(c, config, tail)
	}
	if err == nil {
		return nil
	}
	err = exit.Restartable(s.explain(err))
	program.Report(queue, c, err)
	return exit.Reported(err)
}

// runMonitored runs the node with metrics and, if the flags ask for them, traces.
func (o Options) runMonitored(c *cli.Context, config server.Config, tail *monitor.Tail) error {
	m, err := monitored.New(c, config.ID, config.Log, tail)
	if err != nil {
		return err
	}
	defer m.Close()
	config.Monitor = m
	return ExitError(o.Run(c.Context, config))
}

// unattended runs a node in a process of its own, possibly without a terminal. Only SIGINT and
// SIGTERM stop the node. SIGHUP makes it read its certificates. Libraries that use the default
// logger write to the log of the node.
func unattended(ctx context.Context, c server.Config) error {
	slog.SetDefault(c.Log)
	logqueue.IgnoreSignals()
	c.Reload = program.Hangups()
	defer garbage.Tend(1)()
	return supervised(ctx, c)
}
