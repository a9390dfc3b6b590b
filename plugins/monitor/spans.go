package monitor

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxTextBytes limits the texts of a span.
const maxTextBytes = 128

// maxSpanFunctions limits the functions of a batch that its span names.
const maxSpanFunctions = 16

// Forwarded implements node.Observer. It continues the trace of a follower on the leader.
func (m *Monitor) Forwarded(t core.Trace, arrived core.Instant, r core.Reply) {
	if m.tracer == nil {
		return
	}
	now := m.clock.Now()
	origin := m.clock.Wall() - int64(now)
	span := m.tracer.startBelow(&t, "forwarded command", at(origin, arrived))
	// The entry may belong to a group other than the timeline's, which then has an older one.
	if appended, ok := m.timeline.end(node.StageQueue, r.Index); ok && appended >= arrived {
		m.traceStages(span, r.Index, origin, arrived, now)
	}
	endSpan(span, &r, at(origin, now))
}

// at returns the time of day of an instant. origin is the Unix time of instant zero.
func at(origin int64, i core.Instant) trace.SpanEventOption {
	return trace.WithTimestamp(time.Unix(0, origin+int64(i)))
}

// startRequest starts the span of a request, and makes it the request's trace.
func (t *tracer) startRequest(r *core.Request, k kind, start trace.SpanStartOption) trace.Span {
	span := t.startBelow(r.Trace, kindNames[k], start)
	span.SetAttributes(attribute.Int("tidelock.request.size", len(r.Data)))
	if name := nameOf(r); len(name) > 0 {
		span.SetAttributes(attribute.String("tidelock.name", clip(string(name))))
	}
	if functions := functionsOf(r); functions != nil {
		span.SetAttributes(attribute.StringSlice("tidelock.functions", functions))
	}
	id, own := span.SpanContext().TraceID(), span.SpanContext().SpanID()
	r.Trace = &core.Trace{
		High: binary.BigEndian.Uint64(id[:8]), Low: binary.BigEndian.Uint64(id[8:]),
		Span: binary.BigEndian.Uint64(own[:]), Sampled: true,
	}
	return span
}

// startBelow starts a span below one of another process, or a new trace if parent is nil.
func (t *tracer) startBelow(
	parent *core.Trace, name string, start trace.SpanStartOption,
) trace.Span {
	ctx := context.Background()
	if parent != nil {
		c := trace.SpanContextConfig{TraceFlags: trace.FlagsSampled}
		binary.BigEndian.PutUint64(c.TraceID[:8], parent.High)
		binary.BigEndian.PutUint64(c.TraceID[8:], parent.Low)
		binary.BigEndian.PutUint64(c.SpanID[:], parent.Span)
		ctx = trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(c))
	}
	_, span := t.Start(ctx, name, start, trace.WithSpanKind(trace.SpanKindServer))
	return span
}

// traceStages adds a span for each stage of an entry that is being answered.
func (m *Monitor) traceStages(
	parent trace.Span, index core.Index, origin int64, began, now core.Instant,
) {
	ctx := trace.ContextWithSpan(context.Background(), parent)
	for s := range node.Stage(node.Stages) {
		ended, ok := now, true
		if s != node.StageApply {
			ended, ok = m.timeline.end(s, index)
		}
		if !ok {
			return
		}
		_, span := m.tracer.Start(ctx, s.String(), at(origin, began))
		began = min(max(ended, began), now)
		span.End(at(origin, began))
	}
}

// endSpan ends the span of a request. It leaves out results and messages, which may contain user
// data.
func endSpan(span trace.Span, r *core.Reply, end trace.SpanEndOption) {
	span.SetAttributes(attribute.String("tidelock.outcome", outcomeOf(r)),
		attribute.Int64("tidelock.index", int64(r.Index)))
	if f := r.Result.Failure; f != nil {
		span.SetAttributes(attribute.String("error.type", clip(f.Code)))
	}
	if r.Err != nil {
		span.SetStatus(codes.Error, clip(r.Err.Error()))
	}
	span.End(end)
}

// nameOf returns the name of the command or query, if the request is a call of a script.
func nameOf(r *core.Request) []byte {
	call := reserved.CallIn(callOf(r))
	if name, ok := byname.FunctionOf(call); ok {
		return name
	}
	reader := value.NewReader(call)
	if head, err := reader.Next(); err != nil || head.Kind != value.Array {
		return nil
	}
	name, _ := reader.Text()
	return name
}

// functionsOf returns the functions that a request runs, each once, as statistics name them. They
// are those that a user needs a right for, except that a route needs none.
func functionsOf(r *core.Request) (functions []string) {
	call := callOf(r)
	if reserved.IsRoute(call) {
		reader := value.NewReader(call)
		_, _ = reader.Next() // IsRoute has read the head and the name
		_, _ = reader.Next()
		pattern, _ := reader.Next()
		return []string{clip(string(pattern.Bytes))}
	}
	var m *scripting.Machine // these methods read only the call
	action, _ := m.ActionOf(call, !r.Kind.IsCommand())
	for _, a := range append(m.PartsOf(call), action) {
		isFunction := (a.Kind == access.Command || a.Kind == access.Query) && a.Name != ""
		if isFunction && len(functions) < maxSpanFunctions && !slices.Contains(functions, clip(a.Name)) {
			functions = append(functions, strings.Clone(clip(a.Name))) // the span outlives the request
		}
	}
	return functions
}

// callOf returns the data of a request without its session or key.
func callOf(r *core.Request) []byte {
	if r.Kind != core.RequestSession && r.Kind != core.RequestKeyed {
		return r.Data
	}
	_, call, _ := session.Decode(r.Data)
	return call
}

// clip returns a text that OTLP can carry: one invalid string would fail a whole batch of spans.
func clip(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "?")
}
