package node

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os/signal"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/logqueue"
	"github.com/tidelock-raft/tidelock/cli/internal/monitored"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// lastLines is how long a node waits at its end until its log is written.
const lastLines = 2 * time.Second

// run runs the node. The log and the final error go through a queue, so that a slow reader of the
// log never blocks the node.
func (o Options) run(c *cli.Context) error {
	s, err := load(c)
	if err != nil {
		return err
	}
	queue := logqueue.New(o.Err, dropped(c.String("log-format")))
	defer queue.Close(lastLines)
	tail := new(monitor.Tail)
	o.Err = io.MultiWriter(tail, queue)
	config, err := o.config(s)
	if err == nil {
		setProcs(c.Int("procs"), config)
		err = o.runMonitored(c, config, tail)
	}
	if err == nil {
		return nil
	}
	err = s.explain(err)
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

// dropped returns a function that formats the log line for a number of dropped lines.
func dropped(format string) func(lines int) []byte {
	return func(lines int) []byte {
		var line bytes.Buffer
		log, err := newLogger(&line, "warn", format)
		if err != nil { // config reports the invalid format
			return nil
		}
		log.Warn("log lines were dropped: the reader of the log was too slow or gone", "lines", lines)
		return line.Bytes()
	}
}

// unattended runs a node in a process of its own, possibly without a terminal. Only SIGINT and
// SIGTERM stop the node. SIGHUP makes it read its certificates. It ignores:
//
//   - SIGPIPE: the reader of the log has ended.
//   - SIGTTOU: a background job writes to a terminal with the setting tostop.
//
// Libraries that use the default logger write to the log of the node.
func unattended(ctx context.Context, c server.Config) error {
	slog.SetDefault(c.Log)
	signal.Ignore(ignoredSignals...)
	c.Reload = program.Hangups()
	defer garbage.Tend(1)()
	return supervised(ctx, c)
}
