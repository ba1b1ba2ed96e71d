package headers

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// TestStripHops checks that hop-by-hop headers and those that Connection lists are
// removed, except for headers that identify the client.
func TestStripHops(t *testing.T) {
	h := http.Header{
		"Connection": {"close, X-Secret,, authorization ", "X-Forwarded-For, Via, traceparent, content-length, Meridian-Relay"},
		"X-Secret":   {"1"}, "Authorization": {"a"}, "Keep-Alive": {"5"}, "Te": {"gzip;q=0.5, Trailers"}, "Transfer-Encoding": {"chunked"}, "Upgrade": {"h2c"},
		"Http2-Settings": {"AA"}, "Proxy": {"http://evil"}, "Proxy-Authorization": {"a"}, "Proxy-Connection": {"close"}, "Host": {"y"}, "Trailer": {"X"},
		"X-Forwarded-For": {"192.0.2.1"}, "Via": {"1.1 a"}, "Traceparent": {"x"}, "Content-Length": {"3"}, "Meridian-Relay": {"x"}, "Accept": {"*/*"},
	}
	StripHopByHop(h)
	want := http.Header{
		"X-Forwarded-For": {"192.0.2.1"}, "Via": {"1.1 a"}, "Traceparent": {"x"}, "Content-Length": {"3"}, "Meridian-Relay": {"x"}, "Accept": {"*/*"}, "Te": {"trailers"},
	}
	if diff := cmp.Diff(want, h); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// FuzzStripHops checks that whatever Connection lists, headers that identify the
// client remain and hop-by-hop headers do not.
func FuzzStripHops(f *testing.F) {
	f.Add("close, x-forwarded-for, Via, CDN-Loop", "x-secret")
	f.Add("\x00,,;=, Meridian-relay", "meridian-relay")
	f.Fuzz(func(t *testing.T, connection, name string) {
		kept := []string{"X-Forwarded-For", "Forwarded", "Via", "Cdn-Loop", "X-Request-Id", "Traceparent", "Tracestate", "Meridian-Relay", "Content-Length"}
		h := http.Header{"Connection": {connection}, "Transfer-Encoding": {"chunked"}, "Te": {connection}}
		h.Set(name, "1")
		for _, k := range kept {
			h[k] = []string{"1"}
		}
		to := http.Header{}
		CopyEndToEnd(to, h)
		StripHopByHop(h)
		for _, k := range kept {
			if h[k] == nil || to[k] == nil {
				t.Errorf("%q takes off %s", connection, k)
			}
		}
		for name, values := range h {
			if hopByHop(name) && (name != "Te" || values[0] != "trailers") {
				t.Errorf("%s is left", name)
			}
		}
		for name := range to {
			if hopByHop(name) {
				t.Errorf("%s reaches the client", name)
			}
		}
	})
}

// TestScanFindsWhatIsRemoved checks that a caller loses nothing by skipping the work for the kinds
// of header that Scan has not found.
func TestScanFindsWhatIsRemoved(t *testing.T) {
	names := rapid.SampledFrom(strings.Fields(`Accept Connection Te Upgrade Host Proxy Via Traceparent Tracestate
		X-Request-Id Meridian-Probe Meridian_relay Forwarded X-Forwarded-For X_forwarded_host X-Real-Ip X_real_ip`))
	rapid.Check(t, func(t *rapid.T) {
		h := http.Header(rapid.MapOfN(names, rapid.SliceOfN(names, 1, 2), 0, 3).Draw(t, "headers"))
		p, got := Scan(h), h.Clone()
		if !p.HopByHop {
			StripHopByHop(got)
		}
		if !p.Internal && !p.Forwarding {
			StripSpoofable(got, nil, nil)
		}
		if !p.IDs {
			delete(got, TraceParent)
			delete(got, RequestID)
		}
		if diff := cmp.Diff(h, got); diff != "" || p.Via != (h["Via"] != nil) {
			t.Errorf("got %+v for %v, which misses:\n%s", p, h, diff)
		}
	})
}
