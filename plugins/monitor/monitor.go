// Package monitor implements the monitoring of a node or gateway: metrics for Prometheus, traces
// for OpenTelemetry, and its newest log lines and its configuration for tidelock diag. A program
// that does not import it needs neither library.
//
// Most metrics are read from the status at each scrape (collect.go). Durations are measured for
// each batch of entries (timeline.go), and for a sample of the requests (requests.go).
//
// Read next: definitions.go, and docs/operate/monitor.md.
package monitor

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Config configures a Monitor. The zero value gives metrics, and no traces.
type Config struct {
	Node    core.NodeID // zero: a gateway
	Version string
	Traces  Traces
	// KeepsRecent makes the monitor sample metrics until Close, for the charts of the page.
	KeepsRecent bool

	Settings map[string]string // the configuration by flag name; may contain secrets
	Tail     *Tail             // the newest lines of the log; default none
	Log      *slog.Logger      // for errors of sending traces; default none
}

// Monitor monitors one incarnation of a node or gateway. It implements server.Monitor.
//
// A node calls Attach first. The other methods may be called from several goroutines.
type Monitor struct {
	config   Config
	registry *prometheus.Registry
	sampled  *prometheus.Registry // for Recent: without the metrics of other machines
	clock    core.Clock
	kinds    [len(kindNames)]kindMetrics
	stages   stageDurations
	timeline *timeline  // of the default machine
	tracer   *tracer    // nil: no traces
	node     *collector // nil: a gateway
	recent   recent
	machines machines

	functions functions
}

// New returns a monitor. Errors: those of Traces.Validate.
func New(c Config) (*Monitor, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	m := &Monitor{
		config: c, registry: prometheus.NewRegistry(), clock: node.NewClock(),
		timeline: newTimeline(keptBatches),
		recent:   recent{indexes: map[string]int{}}, sampled: prometheus.NewRegistry(),
		machines: machines{requests: map[core.GroupID]*requestCounts{}},
	}
	m.register(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.onScrape(func(s scrape) { s.put("build_info", 1, c.Version, runtime.Version()) })
	m.registerKinds()
	err := c.Traces.Validate()
	if err == nil && c.Traces.Endpoint != "" {
		m.tracer, err = newTracer(c, m.counter("trace_spans_total"))
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// Identify sets Config.Node for a node that learns its id from discovery. The node calls it before
// Attach.
func (m *Monitor) Identify(id core.NodeID) error {
	m.config.Node = id
	if m.tracer == nil {
		return nil
	}
	named, err := newTracer(m.config, m.tracer.spans)
	if err == nil {
		m.tracer.close()
		m.tracer = named
	}
	return err
}

// Registry returns the registry of the metrics, to which a program may add its own.
func (m *Monitor) Registry() *prometheus.Registry { return m.registry }

// Attach implements server.Monitor.
func (m *Monitor) Attach(n *node.Node, machine core.StateMachine, status func() core.NodeStatus) {
	m.clock, m.node = n.Clock(), &collector{stats: n.Stats, status: status}
	if lua, ok := machine.(*scripting.Machine); ok {
		m.node.meter = lua.Meter()
		m.functions.add(core.DefaultGroup, lua.Recorder())
	}
	m.onScrape(m.node.collect)
	m.registry.MustRegister(collectFunc(func(s scrape) { m.functions.collect(s, m.machines.nameOf) }))
	m.stages.register(m.histogram("write_stage_duration_seconds"))
}

// CountConnections implements plugins.Monitor. Clients are served from then on, so it also begins
// to take the samples of Recent.
func (m *Monitor) CountConnections(count func() (open, limit int)) {
	if m.config.KeepsRecent {
		defer m.recent.start(m.NodeMetrics)
	}
	m.onScrape(func(s scrape) {
		open, limit := count()
		s.put("client_connections", float64(open))
		s.put("client_connections_limit", float64(limit))
	})
}

// Metrics implements plugins.Monitor.
func (m *Monitor) Metrics() ([]byte, error) { return textOf(m.registry) }

// NodeMetrics is Metrics without those of named machines, of functions and of the program, so its
// cost does not depend on the number of machines.
func (m *Monitor) NodeMetrics() ([]byte, error) { return textOf(m.sampled) }

func textOf(r *prometheus.Registry) ([]byte, error) {
	families, err := r.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather metrics: %w", err)
	}
	var text bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&text, f); err != nil {
			return nil, fmt.Errorf("encode metrics: %w", err)
		}
	}
	return text.Bytes(), nil
}

// Settings implements plugins.Monitor.
func (m *Monitor) Settings() ([]byte, error) {
	text, err := json.MarshalIndent(Redact(m.config.Settings), "", "  ")
	return append(text, '\n'), err
}

// Log implements plugins.Monitor.
func (m *Monitor) Log() ([]byte, error) {
	if m.config.Tail == nil {
		return nil, nil
	}
	return []byte(redactLog(m.config.Tail.String(), m.config.Settings)), nil
}

// Close sends the remaining spans, for at most 2 s.
func (m *Monitor) Close() {
	m.recent.close()
	if m.tracer != nil {
		m.tracer.close()
	}
}
