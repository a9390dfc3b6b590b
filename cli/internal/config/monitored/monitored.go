// Package monitored has the flags for traces that a node and a gateway share, and makes their
// monitor from the flags.
package monitored

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/build"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
)

// Flags returns the flags for traces.
func Flags() []cli.Flag {
	return []cli.Flag{&cli.StringFlag{
		Name: "trace-endpoint", EnvVars: []string{"RAFT_TRACE_ENDPOINT"}, DefaultText: "no traces",
		Usage: "`URL` of an OpenTelemetry collector (OTLP over HTTP)",
	}, &cli.StringFlag{
		Name: "trace-ratio", EnvVars: []string{"RAFT_TRACE_RATIO"}, Value: "0.001",
		Usage: "`SHARE` of untraced requests that start a trace, from 0 to 1",
	}}
}

// Traces reads the flags. Errors are exit.ErrUsage.
func Traces(c *cli.Context) (t monitor.Traces, err error) {
	t.Endpoint = strings.TrimSpace(c.String("trace-endpoint"))
	ratio := c.String("trace-ratio")
	if t.Ratio, err = strconv.ParseFloat(strings.TrimSpace(ratio), 64); err != nil {
		return t, exit.Usagef("--trace-ratio is %q, want a number from 0 to 1, such as 0.01", ratio)
	}
	if err := t.Validate(); err != nil {
		return t, exit.Usagef("--trace-%v", err)
	}
	return t, nil
}

// New returns the monitor of a node, or of a gateway if id is zero. The log has to write to tail.
func New(
	c *cli.Context, id core.NodeID, log *slog.Logger, tail *monitor.Tail,
) (*monitor.Monitor, error) {
	traces, err := Traces(c)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		if value := fmt.Sprint(c.Value(name)); c.IsSet(name) && value != "" {
			settings[name] = value
		}
	}
	return monitor.New(monitor.Config{
		Node: id, Version: build.Version(), Traces: traces, Settings: settings, Tail: tail, Log: log,
		KeepsRecent: true,
	})
}
