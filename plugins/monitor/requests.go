package monitor

import (
	"bytes"
	"errors"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
)

// kind is the value of the label kind.
type kind uint8

const (
	kindCommand kind = iota
	kindQuery
	kindOther
)

var kindNames = [...]string{kindCommand: "command", kindQuery: "query", kindOther: "other"}

// kindOf returns the kind of a request. Streams wait for new entries with reserved queries, whose
// durations say nothing about the node.
func kindOf(r *core.Request) kind {
	switch {
	case r.Kind.IsCommand():
		return kindCommand
	case r.Kind == core.RequestQuery:
		if r.AtLeast == 0 || !bytes.HasPrefix(nameOf(r), []byte("@")) {
			return kindQuery
		}
	}
	return kindOther
}

// outcomes are the results of outcomeOf.
var outcomes = []string{"ok", "failed", "denied", "busy", "not_leader", "unknown", "error"}

func outcomeOf(r *core.Reply) string {
	switch {
	case r.Err == nil && r.Result.Failure == nil:
		return "ok"
	case r.Err == nil && core.IsDenied(r.Result.Failure):
		return "denied"
	case r.Err == nil:
		return "failed"
	case errors.Is(r.Err, core.ErrUnknownOutcome):
		return "unknown"
	case errors.Is(r.Err, core.ErrBusy):
		return "busy"
	case errors.Is(r.Err, core.ErrNotLeader):
		return "not_leader"
	}
	return "error"
}

// measured is a service that counts all requests, and times and traces some. It allocates only for
// traces.
type measured struct {
	core.Service
	monitor *Monitor
	kinds   *[len(kindNames)]kindMetrics
	samples sync.Pool // of *sample
	copies  sync.Pool // of *[]core.Request
}

// kindMetrics are the metrics of one kind of requests.
type kindMetrics struct {
	sampler  sampler
	received prometheus.Counter
	duration prometheus.Observer
	outcomes map[string]prometheus.Counter
}

// Measure implements server.Monitor.
func (m *Monitor) Measure(service core.Service) core.Service {
	s := &measured{Service: service, monitor: m, kinds: &m.kinds}
	s.samples.New = func() any { return new(sample) }
	s.copies.New = func() any { return new([]core.Request) }
	return s
}

func (m *Monitor) registerKinds() {
	received, sampled := m.counter("requests_total"), m.counter("sampled_requests_total")
	duration := m.histogram("request_duration_seconds")
	for i, name := range kindNames {
		k := &m.kinds[i]
		k.received, k.duration = received.WithLabelValues(name), duration.WithLabelValues(name)
		k.outcomes = map[string]prometheus.Counter{}
		for _, outcome := range outcomes {
			k.outcomes[outcome] = sampled.WithLabelValues(name, outcome)
		}
	}
}

// Submit implements core.Service.
func (s *measured) Submit(requests []core.Request) {
	var counts [len(kindNames)]int
	var copied *[]core.Request // because the caller's requests must not change
	for i := range requests {
		k := kindOf(&requests[i])
		counts[k]++
		if requests[i].Group > core.DefaultGroup {
			s.monitor.machines.count(requests[i].Group, k)
		}
		isTimed := s.kinds[k].sampler.choose()
		isTraced := s.monitor.tracer != nil && k != kindOther && s.monitor.tracer.choose(&requests[i])
		if !isTimed && !isTraced {
			continue
		}
		if copied == nil {
			copied = s.copies.Get().(*[]core.Request)
			*copied = append((*copied)[:0], requests...)
			requests = *copied
		}
		s.intercept(&requests[i], k, isTimed, isTraced)
	}
	for k, n := range counts {
		if n > 0 {
			s.kinds[k].received.Add(float64(n))
		}
	}
	s.Service.Submit(requests)
	if copied != nil {
		clear(*copied)
		s.copies.Put(copied)
	}
}

// intercept makes a sample the caller of a request.
func (s *measured) intercept(r *core.Request, k kind, isTimed, isTraced bool) {
	c := s.samples.Get().(*sample)
	*c = sample{service: s, caller: r.Caller, kind: k, isTimed: isTimed, began: s.monitor.clock.Now()}
	r.Caller, c.hasStages = c, r.Group <= core.DefaultGroup
	if isTimed {
		s.kinds[k].sampler.count(c.began)
	}
	if isTraced {
		c.origin = s.monitor.clock.Wall() - int64(c.began)
		c.span = s.monitor.tracer.startRequest(r, k, at(c.origin, c.began))
	}
}

// sample is a request that is timed, traced, or both.
type sample struct {
	service *measured
	caller  core.Caller
	kind    kind
	began   core.Instant
	isTimed bool
	span    trace.Span // nil: not traced
	origin  int64      // see at

	hasStages bool // the timeline has the entries of its group
}

// Replied implements core.Caller.
func (c *sample) Replied(token uint64, r core.Reply) {
	s, caller := c.service, c.caller
	c.finish(s.monitor, &r)
	*c = sample{}
	s.samples.Put(c)
	caller.Replied(token, r)
}

// HasLeft implements core.Leaver.
func (c *sample) HasLeft(token uint64) bool {
	l, ok := c.caller.(core.Leaver)
	return ok && l.HasLeft(token)
}

func (c *sample) finish(m *Monitor, r *core.Reply) {
	now := m.clock.Now()
	isAppended := c.hasStages && c.kind == kindCommand && r.Index > 0 && r.Leader == m.config.Node
	if c.span != nil {
		if isAppended {
			m.traceStages(c.span, r.Index, c.origin, c.began, now)
		}
		endSpan(c.span, r, at(c.origin, now))
	}
	if !c.isTimed {
		return
	}
	k := &c.service.kinds[c.kind]
	k.duration.Observe(seconds(now - c.began))
	k.outcomes[outcomeOf(r)].Inc()
	if isAppended {
		if appended, ok := m.timeline.end(node.StageQueue, r.Index); ok {
			m.stages.observe(node.StageQueue, c.began, appended)
		}
	}
}
