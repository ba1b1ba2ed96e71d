package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"meridian/internal/loglimit"
	"meridian/internal/text/shorten"
)

const (
	maxText      = 1024        // bytes of an attribute, a tracestate or an error, which bounds the memory of the queue
	flushTimeout = time.Second // how long Shutdown waits for the collector
)

// Options configures a Tracer.
type Options struct {
	Endpoint *url.URL // base URL of the collector; if nil, it comes from the environment
	Node     string
	Version  string
	Logger   *slog.Logger
}

// Enabled reports whether a collector is configured, and the environment does not turn tracing off.
func (o Options) Enabled() bool {
	disabled := strings.EqualFold(env("OTEL_SDK_DISABLED"), "true")
	usesOTLP := strings.Contains(strings.ToLower(cmp.Or(env("OTEL_TRACES_EXPORTER"), "otlp")), "otlp")
	return !disabled && usesOTLP && (o.Endpoint != nil || exporterEnv("ENDPOINT") != "")
}

func env(name string) string { return strings.TrimSpace(os.Getenv(name)) }

// exporterEnv returns a setting of the exporter. The variable for traces takes precedence over the general one.
func exporterEnv(setting string) string {
	return cmp.Or(env("OTEL_EXPORTER_OTLP_TRACES_"+setting), env("OTEL_EXPORTER_OTLP_"+setting))
}

// Tracer implements gateway.Tracer.
type Tracer struct {
	exporter sdktrace.SpanExporter
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
}

// New returns a Tracer without waiting for the collector. o must be Enabled.
// The SDK has one log for the whole process, which New directs to o.Logger.
func New(o Options) (*Tracer, error) {
	var limit loglimit.Limiter
	otel.SetLogger(logr.FromSlogHandler(o.Logger.Handler()))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if skipped, ok := limit.Allow(1, time.Minute); ok {
			o.Logger.Warn("exporting traces failed", "error", shorten.To(err.Error(), maxText), "lines_skipped", skipped)
		}
	}))
	ctx := context.Background()
	described, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "meridian"),
		attribute.String("service.instance.id", o.Node),
		attribute.String("service.version", o.Version),
	), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("reading OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	exporter, err := newExporter(ctx, o.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("setting up tracing: %w", err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(described))
	return &Tracer{exporter, provider, provider.Tracer("meridian/gateway")}, nil
}

func newExporter(ctx context.Context, endpoint *url.URL) (sdktrace.SpanExporter, error) {
	protocol := strings.ToLower(cmp.Or(exporterEnv("PROTOCOL"), "http/protobuf"))
	isHTTP := protocol == "http/protobuf" || protocol == "http/json"
	switch {
	case !isHTTP && protocol != "grpc":
		return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_PROTOCOL is %q, but must be http/protobuf, http/json or grpc", protocol)
	case endpoint != nil && isHTTP:
		return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(endpoint.JoinPath("v1/traces").String()))
	case endpoint != nil:
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(endpoint.String()))
	}
	// The SDK would replace an invalid URL with localhost. The value is not quoted, because it may contain a password.
	if u, err := url.Parse(exporterEnv("ENDPOINT")); err != nil || isHTTP && u.Host == "" {
		return nil, errors.New("OTEL_EXPORTER_OTLP_ENDPOINT or OTEL_EXPORTER_OTLP_TRACES_ENDPOINT must be a URL " +
			"such as http://collector:4318")
	}
	if isHTTP {
		return otlptracehttp.New(ctx)
	}
	return otlptracegrpc.New(ctx)
}

// Start implements gateway.Tracer.
func (t *Tracer) Start(h http.Header, at time.Time) (traceParent string, end func(string, bool, map[string]any)) {
	carrier := propagation.MapCarrier{"traceparent": h.Get("Traceparent")}
	if state := strings.Join(h["Tracestate"], ","); len(state) <= maxText {
		carrier["tracestate"] = strings.Clone(state)
	}
	ctx := propagation.TraceContext{}.Extract(context.Background(), carrier)
	ctx, span := t.tracer.Start(ctx, "HTTP", trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(at))
	propagation.TraceContext{}.Inject(ctx, carrier)
	if !span.IsRecording() {
		return carrier["traceparent"], nil
	}
	agent := h.Get("User-Agent") // the gateway may change h later
	return carrier["traceparent"], func(name string, failed bool, attrs map[string]any) {
		attrs["user_agent.original"] = agent
		span.SetName(name)
		span.SetAttributes(convert(attrs)...)
		if failed {
			span.SetStatus(codes.Error, "")
		}
		span.End()
	}
}

// convert copies strings, because a substring would keep all the headers of its request in memory.
func convert(attrs map[string]any) []attribute.KeyValue {
	out := make([]attribute.KeyValue, 0, len(attrs))
	for key, value := range attrs {
		if n, _ := value.(int); n != 0 {
			out = append(out, attribute.Int(key, n))
		} else if text, _ := value.(string); text != "" {
			out = append(out, attribute.String(key, strings.Clone(shorten.To(text, maxText))))
		}
	}
	return out
}

// Shutdown exports the remaining spans, even if draining the gateway has used up the time of ctx.
// It drops those that the collector does not accept in time, which is not an error of the node.
func (t *Tracer) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		otel.Handle(err)
		_ = t.exporter.Shutdown(ctx) // cancels the export in progress, and returns the same error
	}
	return nil
}
