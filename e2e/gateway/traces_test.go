//go:build linux

package gateway

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// receivedSpan is a span with the attributes of its resource added to its own.
type receivedSpan struct {
	*tracepb.Span
	attrs map[string]string
}

// otlpReceiver accepts OTLP over HTTP and gRPC at one URL.
type otlpReceiver struct {
	collectorpb.UnimplementedTraceServiceServer
	url   string
	mu    sync.Mutex
	spans []receivedSpan
}

func startOTLPReceiver(t *testing.T) *otlpReceiver {
	o, rpc, mux := &otlpReceiver{}, grpc.NewServer(), http.NewServeMux()
	collectorpb.RegisterTraceServiceServer(rpc, o)
	mux.Handle("/", rpc)
	mux.HandleFunc("POST /v1/traces", func(w http.ResponseWriter, r *http.Request) {
		var batch collectorpb.ExportTraceServiceRequest
		if body, err := io.ReadAll(r.Body); err != nil || proto.Unmarshal(body, &batch) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		_, _ = o.Export(r.Context(), &batch)
	})
	s := httptest.NewUnstartedServer(mux)
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	o.url = s.URL
	return o
}

func (o *otlpReceiver) Export(
	_ context.Context, batch *collectorpb.ExportTraceServiceRequest,
) (*collectorpb.ExportTraceServiceResponse, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, source := range batch.ResourceSpans {
		for _, scope := range source.ScopeSpans {
			for _, span := range scope.Spans {
				attrs := map[string]string{}
				for _, a := range slices.Concat(source.Resource.Attributes, span.Attributes) {
					attrs[a.Key] = a.Value.GetStringValue()
					if n, ok := a.Value.Value.(*commonpb.AnyValue_IntValue); ok {
						attrs[a.Key] = fmt.Sprint(n.IntValue)
					}
				}
				o.spans = append(o.spans, receivedSpan{span, attrs})
			}
		}
	}
	return &collectorpb.ExportTraceServiceResponse{}, nil
}

func (o *otlpReceiver) all() []receivedSpan {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.spans)
}

// tree describes the spans under a parent, one line each, with the values of some attributes.
func (o *otlpReceiver) tree(traceID, parent, indent string) (lines []string) {
	for _, s := range o.all() {
		if hex.EncodeToString(s.TraceId) != traceID || hex.EncodeToString(s.ParentSpanId) != parent {
			continue
		}
		words := []string{s.attrs["service.name"] + ":", s.Name, s.TraceState}
		for name := range strings.FieldsSeq(`url.path http.response.status_code meridian.request_id meridian.location
			meridian.relayed_to meridian.relay_reason meridian.backend meridian.attempts meridian.reason`) {
			words = append(words, s.attrs[name])
		}
		if s.Status.GetCode() == tracepb.Status_STATUS_CODE_ERROR {
			words = append(words, "failed")
		}
		lines = append(lines, indent+strings.Join(strings.Fields(strings.Join(words, " ")), " "))
		lines = append(lines, o.tree(traceID, hex.EncodeToString(s.SpanId), indent+"  ")...)
	}
	return lines
}

// tracer returns the tracer of an application that exports to the receiver.
func (o *otlpReceiver) tracer(t *testing.T, service string) trace.Tracer {
	t.Helper()
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL(o.url+"/v1/traces"))
	if err != nil {
		t.Fatal(err)
	}
	named := resource.NewSchemaless(attribute.String("service.name", service))
	return sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter), sdktrace.WithResource(named)).Tracer("test")
}

const tracesDocument = `
backends: [{name: app, url: %[1]q}]
apis:
  - {name: shop, path: /shop, backend: app, forwardAuth: {url: "%[1]s/verify"}}
  - {name: cached, path: /cached, backend: app, cache: {defaultTtl: 1h}}
  - {name: office, path: /office, backend: app, allow: [10.0.0.0/8]}
  - {name: closed, path: /closed, backend: app, forwardAuth: {url: "%[1]s/broken"}}
`

// startTracedCluster starts a gateway that relays requests and has the collector in its node file, and one that
// serves them and is configured for gRPC by its environment.
func startTracedCluster(t *testing.T, collector *otlpReceiver) *harness.Cluster {
	t.Helper()
	backend := collector.tracer(t, "backend")
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/broken" {
			panic(http.ErrAbortHandler)
		}
		if r.Header["Traceparent"] != nil {
			_, span := backend.Start(propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header)), r.URL.Path)
			span.End()
		}
	}))
	t.Cleanup(app.Close)
	c := harness.NewCluster(t, harness.ClusterOptions{
		Regions: 2, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(tracesDocument, app.URL),
	})
	first, second := c.Regions[0], c.Regions[1]
	section := fmt.Sprintf("gateway: {tracing: {endpoint: %q}, accessLog: {file: access.log}, ", collector.url)
	hosttest.Write(t, first.Dir, "node.yaml", strings.Replace(c.NodeFile(first), "gateway: {", section, 1))
	first.Start(t, "env", "OTEL_BSP_SCHEDULE_DELAY=20")
	second.Start(t, "env", "OTEL_BSP_SCHEDULE_DELAY=20", "OTEL_SERVICE_NAME=edge",
		"OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "OTEL_EXPORTER_OTLP_ENDPOINT="+collector.url)
	first.Ready(t)
	second.Ready(t)
	c.Settled(t, c.Regions...)
	first.AwaitApplied(t, first.MustSetDisabled(t, first.ID, true), 2)
	hosttest.Eventually(t, harness.ConvergeTime, "the gateway relaying", func() (bool, string) {
		got := ruleResult(t, sendToRules(t, first, "/shop", nil), "")
		return strings.HasPrefix(got, "200"), got
	})
	return c
}

func TestTraces(t *testing.T) {
	harness.Parallel(t)
	collector := startOTLPReceiver(t)
	c, client := startTracedCluster(t, collector), collector.tracer(t, "client")
	first := c.Regions[0]
	const unsampled = "0af7651916cd43dd8448eb211c80319c"
	ruleResult(t, sendToRules(t, first, "/shop", nil, "Traceparent", "00-"+unsampled+"-b7ad6b7169203331-00"), "")
	for _, tt := range []struct {
		path, status, served string
		calls                []string
	}{
		{"/shop/cart", "200", "shop a=1 /shop/cart 200 id-1 westeurope app 1", []string{"/verify", "/cart"}},
		{"/cached/a", "200", "cached a=1 /cached/a 200 id-1 westeurope app 1", []string{"/a"}},
		{"/cached/a", "200", "cached a=1 /cached/a 200 id-1 westeurope", nil},
		{"/office", "403", "office a=1 /office 403 id-1 westeurope", nil},
		{"/closed", "502", "closed a=1 /closed 502 id-1 westeurope forward_auth failed", nil},
	} {
		ctx, span := client.Start(t.Context(), "click")
		h := propagation.MapCarrier{}
		propagation.TraceContext{}.Inject(ctx, h)
		ruleResult(t, sendToRules(t, first, tt.path+"?code=hunter2", nil,
			"Traceparent", h["traceparent"], "Tracestate", "a=1", "X-Request-Id", "id-1"), "")
		span.End()
		relayed := fmt.Sprintf("  meridian: GET a=1 %s %s id-1 westus2 westeurope location_disabled", tt.path, tt.status)
		if tt.status == "502" {
			relayed += " failed"
		}
		want := []string{"client: click", relayed, "    edge: GET " + tt.served}
		for _, path := range tt.calls {
			want = append(want, "      backend: "+path+" a=1")
		}
		hosttest.Eventually(t, harness.ConvergeTime, "the trace of "+tt.path, func() (bool, string) {
			diff := cmp.Diff(want, collector.tree(span.SpanContext().TraceID().String(), "", ""))
			return diff == "", diff
		})
	}
	checkNewTrace(t, collector, first)
	for _, s := range collector.all() {
		isHealthCheck := strings.HasPrefix(s.attrs["url.path"], "/status")
		if hex.EncodeToString(s.TraceId) == unsampled || isHealthCheck || strings.Contains(s.String(), "hunter2") {
			t.Errorf("got the span %v, want none that is unsampled, of a health check or with a query", s)
		}
	}
}

// checkNewTrace follows the request ID of an error to the trace that the gateway has started, and to the access log.
func checkNewTrace(t *testing.T, collector *otlpReceiver, r *harness.Region) {
	t.Helper()
	id := strings.TrimPrefix(ruleResult(t, sendToRules(t, r, "/office", nil), "X-Request-Id"), "403 ")
	hosttest.Eventually(t, harness.ConvergeTime, "the trace of the request "+id+" being logged", func() (bool, string) {
		log, _ := os.ReadFile(r.Path("access.log"))
		return slices.ContainsFunc(collector.all(), func(s receivedSpan) bool {
			traceID := hex.EncodeToString(s.TraceId)
			logged := strings.Contains(string(log), fmt.Sprintf(`"request_id":%q,"trace_id":%q`, id, traceID))
			return logged && s.attrs["meridian.request_id"] == id && len(collector.tree(traceID, "", "")) == 2
		}), string(log)
	})
}
