package h1_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/wire/h1"
	"meridian/internal/network/rawio"
	"meridian/internal/testing/longtest"
)

// partDelay is the pause between the parts of a response.
const partDelay = 60 * time.Millisecond

// tlsBackend is a server that a Transport reaches over a TLSSocket.
type tlsBackend struct {
	*h1.Transport
	dials int
	done  chan struct{} // closed when the script has returned
}

// startTLSBackend serves one request normally, and then hands its connection to script when the
// second one has arrived. Requests on other connections get "hello".
func startTLSBackend(t *testing.T, version uint16, o h1.Options, script func(net.Conn)) *tlsBackend {
	t.Helper()
	b := &tlsBackend{done: make(chan struct{})}
	scripted := make(chan bool, 2)
	scripted <- false
	scripted <- true
	close(scripted)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !<-scripted {
			io.WriteString(w, "hello")
			return
		}
		c, _, _ := http.NewResponseController(w).Hijack()
		defer c.Close()
		script(c)
		close(b.done)
		for in := bufio.NewReader(c); ; io.WriteString(c, hello) {
			if _, err := http.ReadRequest(in); err != nil {
				return
			}
		}
	}))
	server.TLS = &tls.Config{MaxVersion: version, DynamicRecordSizingDisabled: true}
	server.StartTLS()
	t.Cleanup(server.Close)
	config := server.Client().Transport.(*http.Transport).TLSClientConfig
	config.ServerName = "127.0.0.1"
	o.Dial = func(ctx context.Context) (net.Conn, error) {
		b.dials++
		c, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			return nil, err
		}
		secure := tls.Client(rawio.ForTLS(c), config)
		return secure, secure.HandshakeContext(ctx)
	}
	b.Transport = h1.New(o)
	t.Cleanup(b.CloseIdleConnections)
	mustGet(t, b)
	return b
}

// inParts returns a script that pauses between the parts of a response.
func inParts(parts ...string) func(net.Conn) {
	return func(c net.Conn) {
		for _, part := range parts {
			io.WriteString(c, part)
			<-time.After(partDelay)
		}
	}
}

func eachTLSVersion(t *testing.T, name string, test func(t *testing.T, version uint16)) {
	t.Helper()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(name+" "+tls.VersionName(version), func(t *testing.T) { test(t, version) })
	}
}

// TestTLSSocketReuse follows each kind of response with a request that cannot be repeated.
func TestTLSSocketReuse(t *testing.T) {
	const stray = "HTTP/1.1 418 Stray\r\nContent-Length: 0\r\n\r\n"
	// This response fills the read buffer exactly, so whatever follows it stays inside TLS.
	full := strings.Replace(hello, "OK", "OK"+strings.Repeat(".", 4096-len(hello)), 1)
	for name, c := range map[string]struct {
		script func(net.Conn)
		dials  int
	}{
		"prompt":                    {inParts(full), 1},
		"late head":                 {inParts("", hello), 1},
		"late body":                 {inParts(strings.TrimSuffix(hello, "llo"), "llo"), 1},
		"stray bytes inside TLS":    {inParts(full + stray), 2},
		"stray bytes in the socket": {inParts(hello, stray), 2},
		"closed while idle":         {func(c net.Conn) { inParts(hello)(c); c.Close(); inParts("")(c) }, 2},
	} {
		eachTLSVersion(t, name, func(t *testing.T, version uint16) {
			b := startTLSBackend(t, version, h1.Options{}, c.script)
			mustGet(t, b)
			<-b.done
			res, err := b.RoundTrip(httptest.NewRequest(http.MethodPost, "/", nil))
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if res.StatusCode != http.StatusOK || b.dials != c.dials {
				t.Errorf("got %s and %d connections, want 200 and %d", res.Status, b.dials, c.dials)
			}
		})
	}
}

func TestTLSSocketStopsWaiting(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for name, sent := range map[string]string{"silence": "", "half a head": hello[:20]} {
		eachTLSVersion(t, name, func(t *testing.T, version uint16) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			b := startTLSBackend(t, version, h1.Options{}, func(c net.Conn) { io.WriteString(c, sent); cancel() })
			if _, err := get(t, ctx, b); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want the cancellation", err)
			}
			b = startTLSBackend(t, version, h1.Options{ResponseHeaderTimeout: time.Second}, inParts(sent))
			if _, err := get(t, t.Context(), b); !errors.As(err, new(*h1.TimeoutError)) {
				t.Errorf("got %v, want a timeout", err)
			}
		})
	}
}
