package monitor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/tidelock-raft/tidelock/core"
)

// closeTime is how long Close waits for the collector.
const closeTime = 2 * time.Second

// Traces configures the export of traces. The variables OTEL_EXPORTER_OTLP_* set headers and
// certificates.
type Traces struct {
	// Endpoint is the URL of a collector that accepts OTLP over HTTP. The default path is
	// /v1/traces. Empty: no traces.
	Endpoint string
	// Ratio is the fraction of untraced requests that start a trace, from 0 to 1.
	Ratio float64
}

// Validate returns an error that begins with the name of an invalid field, in lower case.
func (t Traces) Validate() error {
	u, err := url.Parse(t.Endpoint)
	switch {
	case !(t.Ratio >= 0 && t.Ratio <= 1):
		return fmt.Errorf("ratio is %v, want 0 to 1", t.Ratio)
	case t.Endpoint == "":
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return fmt.Errorf("endpoint is %q, want http://HOST:PORT or https://HOST:PORT",
			redactText(t.Endpoint))
	case u.User != nil || u.RawQuery != "":
		return errors.New("endpoint has a user or parameters; put credentials in " +
			"OTEL_EXPORTER_OTLP_HEADERS")
	}
	return nil
}

// tracer makes spans and sends them in the background. It drops spans if the collector is too slow.
type tracer struct {
	trace.Tracer
	provider *sdk.TracerProvider
	spans    *prometheus.CounterVec
	ratio    float64
	log      *slog.Logger
}

func newTracer(c Config, spans *prometheus.CounterVec) (*tracer, error) {
	ctx := context.Background()
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(c.Traces.Endpoint)}
	if u, err := url.Parse(c.Traces.Endpoint); err == nil && len(u.Path) <= 1 {
		options = append(options, otlptracehttp.WithURLPath("/v1/traces"))
	}
	attributes := []attribute.KeyValue{attribute.String("service.version", c.Version)}
	if c.Node == 0 {
		attributes = append(attributes, attribute.String("service.name", "tidelock-gateway"))
	} else {
		attributes = append(attributes, attribute.String("service.name", "tidelock"),
			attribute.String("service.instance.id", fmt.Sprint("node", c.Node)))
	}
	self, err := resource.New(ctx, resource.WithAttributes(attributes...), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("read OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	otlp, err := otlptracehttp.New(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("export traces: %w", err)
	}
	e := &exporter{
		SpanExporter: otlp, log: c.Log,
		sent: spans.WithLabelValues("sent"), failed: spans.WithLabelValues("failed"),
	}
	p := sdk.NewTracerProvider(sdk.WithResource(self), sdk.WithBatcher(e),
		sdk.WithSampler(sdk.AlwaysSample())) // choose decides, without an allocation
	own := p.Tracer("github.com/tidelock-raft/tidelock")
	return &tracer{own, p, spans, c.Traces.Ratio, c.Log}, nil
}

// choose reports whether a request is traced. If it has a trace, its client has decided.
func (t *tracer) choose(r *core.Request) bool {
	if r.Trace != nil {
		return r.Trace.Sampled
	}
	return rand.Float64() < t.ratio
}

func (t *tracer) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Warn("the last traces were not sent", "err", err)
	}
}

// exporter counts spans, and logs the first of a series of errors.
type exporter struct {
	sdk.SpanExporter
	log          *slog.Logger
	sent, failed prometheus.Counter
	isFailing    atomic.Bool
}

// ExportSpans returns no error, because the library would print each one.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	err := e.SpanExporter.ExportSpans(ctx, spans)
	wasFailing := e.isFailing.Swap(err != nil)
	if err == nil {
		e.sent.Add(float64(len(spans)))
		return nil
	}
	if !wasFailing {
		e.log.Warn("traces cannot be sent, and are dropped", "err", err)
	}
	e.failed.Add(float64(len(spans)))
	return nil
}
