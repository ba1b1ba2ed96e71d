package backend_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"meridian/gateway/backend"
)

// serveBackend serves h over HTTP/1.1, with or without TLS, and counts the connections.
func serveBackend(t *testing.T, name string, secure bool, conns *atomic.Int64, h http.HandlerFunc) backend.Backend {
	s := httptest.NewUnstartedServer(h)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			conns.Add(1)
		}
	}
	if secure {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	b := single(t, name, s.URL, nil)
	if secure {
		b.TLS = backend.TLS{SkipChain: true, SkipName: true}
	}
	return b
}

// TestResendsCountAsAttempts sends a request that makes every backend drop the connection,
// while all of them have pooled connections.
func TestResendsCountAsAttempts(t *testing.T) {
	for _, secure := range []bool{false, true} {
		var arrivals, conns atomic.Int64
		config := backend.Config{Pools: []backend.Pool{pool("p", "a", "b", "c")}}
		for _, name := range []string{"a", "b", "c"} {
			config.Backends = append(config.Backends, serveBackend(t, name, secure, &conns, func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/crash" {
					arrivals.Add(1)
					panic(http.ErrAbortHandler)
				}
			}))
		}
		target := find(t, build(t, start(t, backend.Options{}), config), "p")
		load(t, target, 30, 6, backend.Call{})
		c := backend.Call{Retry: true}
		if _, err := send(target, get(t, "/crash"), &c); err == nil || arrivals.Load() != 3 || len(c.Attempts) != 3 {
			t.Errorf("TLS %t: got %d arrivals, %d attempts and error %v; want 3, 3 and an error", secure, arrivals.Load(), len(c.Attempts), err)
		}
	}
}

// TestKeepAliveHintsWithTLS checks that hints also apply when HTTP/1.1 was negotiated, and
// that negotiating costs no extra connection.
func TestKeepAliveHintsWithTLS(t *testing.T) {
	var conns atomic.Int64
	b := serveBackend(t, "a", true, &conns, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Keep-Alive", "timeout=60, max=3") })
	target := find(t, build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{b}}), "a")
	if got := load(t, target, 6, 1, backend.Call{}); got["200"] != 6 || conns.Load() != 2 {
		t.Errorf("got %v over %d connections, want 6 responses over 2", got, conns.Load())
	}
}

// TestHTTP2ResendsCountAsAttempts uses a backend that answers every request with GOAWAY,
// which net/http takes as permission to send it again.
func TestHTTP2ResendsCountAsAttempts(t *testing.T) {
	listeners, port := listen(t, "127.0.0.1")
	var arrivals atomic.Int64
	go func() {
		for {
			c, err := listeners["127.0.0.1"].Accept()
			if err != nil {
				return
			}
			go refuseStreams(c, &arrivals)
		}
	}()
	b := single(t, "a", "http://127.0.0.1:"+port, nil)
	b.HTTPVersion = "2"
	target := find(t, build(t, start(t, backend.Options{}), backend.Config{Backends: []backend.Backend{b}}), "a")
	c := backend.Call{Retry: true}
	if _, err := ask(t, target, &c); err == nil || arrivals.Load() != 3 || len(c.Attempts) != 3 {
		t.Errorf("got %d arrivals, %d attempts and error %v; want 3, 3 and an error", arrivals.Load(), len(c.Attempts), err)
	}
}

// refuseStreams speaks just enough HTTP/2 to send GOAWAY after each HEADERS frame.
func refuseStreams(c net.Conn, arrivals *atomic.Int64) {
	const preface, headersFrame = 24, 1
	defer c.Close()
	io.CopyN(io.Discard, c, preface)
	io.WriteString(c, "\x00\x00\x00\x04\x00\x00\x00\x00\x00") // SETTINGS
	for {
		var frame [9]byte
		if _, err := io.ReadFull(c, frame[:]); err != nil {
			return
		}
		io.CopyN(io.Discard, c, int64(frame[1])<<8|int64(frame[2]))
		if frame[3] == headersFrame {
			arrivals.Add(1)
			io.WriteString(c, "\x00\x00\x08\x07\x00\x00\x00\x00\x00"+"\x00\x00\x00\x00\x00\x00\x00\x00")
		}
	}
}

func TestFinalDotIsKeptForLookups(t *testing.T) {
	hosts := &names{}
	hosts.set("a.test.", nil, "192.0.2.1")
	b := start(t, backend.Options{Names: hosts, Transport: byHost(map[string]func(*http.Request) (*http.Response, error){"a.test.": status(200)})})
	target := find(t, build(t, b, backend.Config{Backends: []backend.Backend{single(t, "a", "http://a.test./", nil)}}), "a")
	if code, err := ask(t, target, &backend.Call{}); code != 200 {
		t.Errorf("got %d and %v, want 200", code, err)
	}
}
