package gateway

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/gateway/accesslog"
	"meridian/gateway/record"
)

// logged is an in-memory access log.
type logged struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(p)
}

// lines returns the lines written so far.
func (l *logged) lines(t *testing.T) (out []map[string]any) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for sc := bufio.NewScanner(bytes.NewReader(l.all.Bytes())); sc.Scan(); {
		var line map[string]any
		if err := json.Unmarshal(sc.Bytes(), &line); err != nil {
			t.Fatalf("%v in %q", err, sc.Text())
		}
		out = append(out, line)
	}
	return out
}

// TestAccessLog checks that a line has all details of a request and of the backend
// that served it, but not the query string.
func TestAccessLog(t *testing.T) {
	var log logged
	p := newRelayPair(t, roundTrip(func(r *http.Request) (*http.Response, error) {
		*record.Of(r.Context()) = record.Record{
			API: "orders", Operation: "get", Backend: "one", Address: netip.MustParseAddrPort("192.0.2.1:80"), Attempts: 2, Breaker: "two is open",
			BackendTime: 1500 * time.Microsecond,
		}
		return mirror{}.RoundTrip(r)
	}), mirror{}, func(off, on *Options) { off.AccessLog, off.Location, on.AccessLog = &log, "west", &log })
	p.route.set(Route{})
	req, err := http.NewRequest(http.MethodPost, p.url()+"/a%2Fb?secret=1", strings.NewReader("hello"))
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "api.contoso.com"
	req.Header.Set("X-Request-Id", "id-1")
	req.Header.Set("Traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	_, text := do(t, h1(t), req)
	eventually(t, "it is logged", func() bool { return len(log.lines(t)) == 1 })
	want := map[string]any{
		"request_id": "id-1", "trace_id": "0af7651916cd43dd8448eb211c80319c", "location": "west", "outcome": "here", "status": 200.0, "client": "127.0.0.1",
		"method": "POST", "scheme": "http", "host": "api.contoso.com", "path": "/a%2Fb", "protocol": "HTTP/1.1", "api": "orders", "operation": "get", "backend": "one",
		"address": "192.0.2.1:80", "attempts": 2.0, "breaker": "two is open", "backend_ms": 1.5, "bytes_in": 5.0, "bytes_out": float64(len(text)),
	}
	got := log.lines(t)[0]
	if diff := cmp.Diff(want, got, cmpopts.IgnoreMapEntries(func(k string, _ any) bool { return k == "time" || k == "total_ms" })); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if at, err := time.Parse(time.RFC3339, got["time"].(string)); err != nil || time.Since(at) > time.Minute {
		t.Errorf("got time %v", got["time"])
	}
	p.route.set(p.away)
	get(t, h1(t), p.url())
	p.route.set(routeFor(noMatch))
	get(t, h1(t), p.url())
	get(t, h1(t), p.url()+StatusPath)
	eventually(t, "all are logged", func() bool { return len(log.lines(t)) == 4 })
	outcomes := map[any]map[string]any{}
	for _, line := range log.lines(t) {
		outcomes[line["outcome"]] = line
	}
	if in, out := outcomes["relayed_in"], outcomes["relayed"]; in["relayed_from"] != "off-1" || out["relayed_to"] != "b" || in["request_id"] != out["request_id"] || in["trace_id"] != out["trace_id"] {
		t.Errorf("got %v and %v, want both ends of a relay under one id and trace", in, out)
	}
	if no := outcomes["refused"]; no["reason"] != "no_match" || no["status"] != 503.0 {
		t.Errorf("got %v", no)
	}
	n := metric(t, p.off, "api_requests_total", "orders", "2xx", "west")
	in, out := metric(t, p.off, "received_bytes_total", "orders", "west"), metric(t, p.off, "sent_bytes_total", "orders", "west")
	if n != 1 || in != 5 || out != len(text) {
		t.Errorf("got %d requests, %d bytes in and %d out", n, in, out)
	}
}

// TestAccessLogBlocks checks that a blocked output delays neither requests nor
// Shutdown, and that dropped lines are counted.
func TestAccessLogBlocks(t *testing.T) {
	r, w := io.Pipe()
	g := start(t, Options{Router: routeFunc(here), Local: mirror{}, AccessLog: w, Limits: Limits{LogRate: 1 << 30}})
	client := h1(t)
	for range accesslog.MaxQueued + 200 {
		get(t, client, "http://"+g.Addrs()[0].String())
	}
	if got := g.Counts().LogDropped; got == 0 {
		t.Error("nothing was dropped")
	}
	dropped := g.Counts().LogDropped
	lines := make(chan int)
	go func() {
		n := 0
		for sc := bufio.NewScanner(r); sc.Scan(); {
			n++
		}
		lines <- n
	}()
	if err := g.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	w.Close()
	if n := <-lines; uint64(n)+g.Counts().LogDropped != accesslog.MaxQueued+200 {
		t.Errorf("got %d lines and %d dropped (%d before), want %d in all", n, g.Counts().LogDropped, dropped, accesslog.MaxQueued+200)
	}
}
