package tracing

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/testing/envtest"
)

func TestMain(m *testing.M) {
	envtest.Clear()
	os.Exit(m.Run())
}

// setEnv sets variables that are given as NAME=value, without the prefix OTEL_.
func setEnv(t *testing.T, variables string) {
	for variable := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv("OTEL_"+name, value)
	}
}

// startCollector returns options for a collector that passes its requests to handle.
func startCollector(t *testing.T, handle http.HandlerFunc) Options {
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return Options{Endpoint: &url.URL{Scheme: "http", Host: s.Listener.Addr().String()}, Logger: slog.New(slog.DiscardHandler)}
}

func newTracer(t *testing.T, o Options) *Tracer {
	t.Helper()
	tracer, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tracer.Shutdown(t.Context()) })
	return tracer
}

func record(tracer *Tracer, attrs map[string]any) {
	_, end := tracer.Start(http.Header{}, time.Now())
	end("GET", false, attrs)
}

func TestEnabled(t *testing.T) {
	const endpoint = "EXPORTER_OTLP_ENDPOINT=http://collector.test "
	for variables, want := range map[string]bool{
		"SERVICE_NAME=a":                  false,
		endpoint:                          true,
		endpoint + "SDK_DISABLED=false":   true,
		endpoint + "SDK_DISABLED=True":    false,
		endpoint + "TRACES_EXPORTER=otlp": true,
		endpoint + "TRACES_EXPORTER=none": false,
		"EXPORTER_OTLP_TRACES_ENDPOINT=http://collector.test/v1/traces": true,
	} {
		t.Run(variables, func(t *testing.T) {
			if setEnv(t, variables); (Options{}).Enabled() != want {
				t.Errorf("got %t, want %t", !want, want)
			}
		})
	}
}

func TestInvalidEnvironment(t *testing.T) {
	collector := startCollector(t, http.NotFound)
	endpoint := "EXPORTER_OTLP_ENDPOINT=" + collector.Endpoint.String()
	for variables, want := range map[string]string{
		"EXPORTER_OTLP_ENDPOINT=collector.test:4318":         "must be a URL",
		"EXPORTER_OTLP_ENDPOINT=http://a:hunter2@b.test:x":   "must be a URL",
		endpoint + " EXPORTER_OTLP_TRACES_PROTOCOL=thrift":   `"thrift", but must be`,
		endpoint + " RESOURCE_ATTRIBUTES=deployment.missing": "OTEL_RESOURCE_ATTRIBUTES",
	} {
		t.Run(want, func(t *testing.T) {
			setEnv(t, variables)
			_, err := New(Options{Logger: collector.Logger})
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s: got %v, want %q without the password", variables, err, want)
			}
		})
	}
}

func TestSampling(t *testing.T) {
	const parent, never = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-", "TRACES_SAMPLER=parentbased_always_off"
	o := startCollector(t, func(http.ResponseWriter, *http.Request) {})
	for _, tt := range []struct {
		variables, parent string
		want              bool
	}{
		{"", "", true}, {"", parent + "01", true}, {"", parent + "00", false}, {never, "", false}, {never, parent + "01", true},
	} {
		t.Run("", func(t *testing.T) {
			setEnv(t, tt.variables)
			next, end := newTracer(t, o).Start(http.Header{"Traceparent": {tt.parent}}, time.Now())
			sampled, continued := strings.ContainsAny(next[54:], "13"), next[:36] == parent[:36]
			if sampled != tt.want || (end != nil) != tt.want || continued != (tt.parent != "") {
				t.Errorf("%+v: got %s, and recording is %t", tt, next, end != nil)
			}
		})
	}
}

// TestExport checks that a client's text can neither fill the memory nor make a batch invalid.
func TestExport(t *testing.T) {
	setEnv(t, "EXPORTER_OTLP_HEADERS=x-key=k SERVICE_NAME=storefront")
	received := make(chan string, 1)
	tracer := newTracer(t, startCollector(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- r.URL.Path + " " + r.Header.Get("X-Key") + " " + string(body)
	}))
	record(tracer, map[string]any{"invalid": "\xff", "long": strings.Repeat("x", 1<<16), "empty": ""})
	if err := tracer.provider.ForceFlush(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := <-received
	described := strings.HasPrefix(got, "/v1/traces k ") && strings.Contains(got, "storefront")
	if !described || strings.Contains(got, "empty") || len(got) > 2*maxText {
		t.Errorf("got %.3000q", got)
	}
}

// TestSilentCollector fills the queue while a collector accepts connections but never responds.
func TestSilentCollector(t *testing.T) {
	for _, protocol := range []string{"http/protobuf", "grpc"} {
		t.Run(protocol, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			setEnv(t, "EXPORTER_OTLP_TIMEOUT=600000 BSP_EXPORT_TIMEOUT=600000 EXPORTER_OTLP_PROTOCOL="+protocol)
			tracer := newTracer(t, Options{
				Endpoint: &url.URL{Scheme: "http", Host: l.Addr().String()}, Logger: slog.New(slog.DiscardHandler),
			})
			begin := time.Now()
			for range 5000 {
				record(tracer, map[string]any{})
			}
			if err := tracer.Shutdown(context.Background()); err != nil || time.Since(begin) > 15*time.Second {
				t.Errorf("got %v after %v, want no error after about %v", err, time.Since(begin), flushTimeout)
			}
		})
	}
}

type syncBuffer struct {
	sync.Mutex
	text bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.Lock()
	defer b.Unlock()
	return b.text.Write(p)
}

func TestFailuresAreLoggedOnce(t *testing.T) {
	setEnv(t, "BSP_MAX_EXPORT_BATCH_SIZE=1")
	var log syncBuffer
	o := startCollector(t, http.NotFound)
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	tracer := newTracer(t, o)
	for range 20 {
		record(tracer, map[string]any{})
	}
	_ = tracer.provider.ForceFlush(t.Context())
	log.Lock()
	defer log.Unlock()
	if got := log.text.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "exporting traces failed") {
		t.Errorf("got %q, want one warning", got)
	}
}
