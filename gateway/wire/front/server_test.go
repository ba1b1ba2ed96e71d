package front

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/internal/await"
)

// startTLS runs a Server with TLS, and returns a configuration for its clients.
func startTLS(t *testing.T, config *http.Server) (s *Server, address string, trust *tls.Config) {
	t.Helper()
	donor := httptest.NewTLSServer(nil)
	defer donor.Close()
	config.TLSConfig = &tls.Config{Certificates: donor.TLS.Certificates, NextProtos: []string{"h2", "http/1.1"}}
	s, address = start(t, config)
	return s, address, &tls.Config{RootCAs: donor.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "example.com"}
}

// plainAndTLS runs a test twice. connect opens a connection to the server.
func plainAndTLS(t *testing.T, config func() *http.Server, test func(t *testing.T, s *Server, connect func() *client)) {
	t.Helper()
	t.Run("plain", func(t *testing.T) {
		s, address := start(t, config())
		test(t, s, func() *client { return dial(t, address) })
	})
	t.Run("TLS", func(t *testing.T) {
		s, address, trust := startTLS(t, config())
		test(t, s, func() *client { return newClient(t, tls.Client(dial(t, address).Conn, trust)) })
	})
}

func echo(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }

func (s *Server) parkedConns() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		c.mu.Lock()
		if c.parked != nil && c.in == nil {
			n++
		}
		c.mu.Unlock()
	}
	return n
}

func TestWhichServer(t *testing.T) {
	t.Parallel()
	_, address := start(t, configFor(tellServer))
	for request, want := range map[string]string{
		get: "front",
		"POST /a%20b?c HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nConnection: close\r\n\r\na": "front",
		"GET / HTTP/1.1\r\nHost: x\r\nCookie: " + strings.Repeat("a", 10<<10) + "\r\n\r\n":     "front",
		"GET / HTTP/1.1\r\nHost: x\r\nCookie: " + strings.Repeat("a", 20<<10) + "\r\n\r\n":     "net/http",
		"GET / HTTP/1.0\r\n\r\n": "net/http",
		"GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n": "net/http",
		"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n":      "net/http",
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\na":  "net/http",
	} {
		c := dial(t, address)
		c.send(get + request)
		c.expect("front")
		c.expect(want)
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	_, address, trust := startTLS(t, configFor(tellServer))
	c := newClient(t, tls.Client(dial(t, address).Conn, trust))
	c.send(get + "GET / HTTP/1.0\r\n\r\n")
	c.expect("front example.com")
	c.expect("net/http example.com")

	transport := &http.Transport{TLSClientConfig: trust, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	res, err := (&http.Client{Transport: transport}).Get("https://" + address)
	if err != nil || res.ProtoMajor != 2 {
		t.Fatalf("got %+v, %v, want HTTP/2", res, err)
	}
	res.Body.Close()

	c = dial(t, address)
	c.send(get)
	c.expect("Client sent an HTTP request to an HTTPS server.\n")
}

// TestParking checks that idle connections give up their buffers and goroutines, and
// that they still serve requests, notice a disconnect and close on Shutdown.
func TestParking(t *testing.T) {
	t.Parallel()
	plainAndTLS(t, func() *http.Server { return configFor(echo) }, func(t *testing.T, s *Server, connect func() *client) {
		clients := []*client{connect(), connect(), connect()}
		for round := range 3 {
			for _, c := range clients {
				c.send(fmt.Sprintf("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n%d", round))
				c.expect(fmt.Sprint(round))
			}
			eventually(t, "all connections are parked", func() bool { return s.parkedConns() == len(clients) })
			s.warm.Store(maxWarm) // from now on, connections are parked without waiting
		}
		clients[0].Close()
		eventually(t, "the closed connection is gone", func() bool { return s.parkedConns() == 2 })
		if err := s.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		clients[1].expectClosed()
		clients[2].expectClosed()
	})
}

func TestTimeouts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		idle, header time.Duration
		input        string
	}{
		"idle and warm":   {50 * time.Millisecond, time.Minute, ""},
		"idle and parked": {warmTime + 100*time.Millisecond, time.Minute, ""},
		"ordinary head":   {time.Minute, 2 * time.Second, "GET / HTTP/1.1\r\n"},
		"unusual head":    {time.Minute, 2 * time.Second, "GET / HTTP/1.0\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := configFor(tellServer)
			config.IdleTimeout, config.ReadHeaderTimeout = c.idle, c.header
			_, address := start(t, config)
			client := dial(t, address)
			client.send(get + c.input)
			client.expect("front")
			client.expectClosed()
		})
	}
}

// deadlineRecorder is a connection that reports the deadline of each read.
type deadlineRecorder struct {
	net.Conn
	deadline time.Time
	reads    chan time.Time
}

func (d *deadlineRecorder) SetReadDeadline(t time.Time) error {
	d.deadline = t
	return nil
}

func (d *deadlineRecorder) Read(p []byte) (int, error) {
	d.reads <- d.deadline
	return d.Conn.Read(p)
}

func TestHandOverKeepsHeadDeadline(t *testing.T) {
	t.Parallel()
	for _, secure := range []bool{false, true} {
		near, far := net.Pipe()
		inner, original := &deadlineRecorder{Conn: near, reads: make(chan time.Time, 8)}, time.Now().Add(time.Second)
		replay := &replayConn{Conn: inner, unread: []byte("GET / HTTP/1.1\r\n"), headDeadline: original}
		handed := net.Conn(replay)
		if secure {
			handed = replayTLSConn{replay, &tls.ConnectionState{}}
		}
		f := New(configFor(func(http.ResponseWriter, *http.Request) {})).http1
		go f.serve(near.LocalAddr())
		f.take(handed)
		if got := <-inner.reads; !got.Equal(original) {
			t.Errorf("TLS %t: the rest of the head has the deadline %v, want %v", secure, got, original)
		}
		_ = far.Close()
		_ = f.server.Close()
	}
}

func TestDisconnectCancelsRequest(t *testing.T) {
	t.Parallel()
	waiting, ended := make(chan struct{}), make(chan error)
	handler := func(_ http.ResponseWriter, r *http.Request) {
		child, cancel := context.WithCancel(r.Context())
		defer cancel()
		_, _ = io.Copy(io.Discard, r.Body)
		waiting <- struct{}{}
		<-child.Done()
		ended <- context.Cause(r.Context())
	}
	plainAndTLS(t, func() *http.Server { return configFor(handler) }, func(t *testing.T, s *Server, connect func() *client) {
		for _, request := range []string{get, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\na", "server"} {
			c := connect()
			end := c.Close
			if request == "server" {
				request, end = get, s.Close
			}
			c.send(request)
			<-waiting
			_ = end()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want the request to be cancelled", err)
			}
		}
	})
}

// TestDisconnectAfterEarlierRequests closes a connection that the poller has watched for another request, and
// then for the next one while it was parked.
func TestDisconnectAfterEarlierRequests(t *testing.T) {
	t.Parallel()
	waiting, ended := make(chan *requestContext), make(chan struct{})
	handler := func(w http.ResponseWriter, r *http.Request) {
		var h await.Hook
		h.Start(r.Context(), func() { close(ended) })
		if r.URL.Path == "/wait" {
			waiting <- r.Context().(*requestContext)
			<-ended
		}
		h.Stop()
		tellServer(w, r)
	}
	s, address := start(t, configFor(handler))
	c := dial(t, address)
	c.send(get)
	c.expect("front")
	eventually(t, "the connection is parked", func() bool { return s.warm.Load() == 0 })
	c.send("GET /wait HTTP/1.1\r\nHost: x\r\n\r\n")
	ctx := <-waiting
	ctx.mu.Lock()
	if ctx.watcher != nil || ctx.standard.Load() != nil {
		t.Error("a waiting request has a timer or a channel")
	}
	ctx.mu.Unlock()
	_ = c.Close()
	<-ended
}

// TestWatchKeepsNextRequest checks that the byte that the background read takes from a
// pipelined request is not lost.
func TestWatchKeepsNextRequest(t *testing.T) {
	t.Parallel()
	contexts, proceed := make(chan *requestContext), make(chan struct{})
	handler := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			r.Context().Done()
			contexts <- r.Context().(*requestContext)
			<-proceed
		}
		fmt.Fprint(w, r.Method, r.URL.Path, r.Context().Err())
	}
	plainAndTLS(t, func() *http.Server { return configFor(handler) }, func(t *testing.T, _ *Server, connect func() *client) {
		c := connect()
		for _, early := range []int{0, 5} { // bytes of the next request that arrive with the first
			c.send("GET /wait HTTP/1.1\r\nHost: x\r\n\r\n" + get[:early])
			ctx := <-contexts
			c.send(get[early:])
			ctx.hungUp()
			var stopped chan struct{}
			eventually(t, "the connection is watched", func() bool {
				ctx.mu.Lock()
				defer ctx.mu.Unlock()
				stopped = ctx.watcher.stopped
				return stopped != nil
			})
			<-stopped
			proceed <- struct{}{}
			c.expect("GET/wait<nil>")
			c.expect("GET/<nil>")
		}
	})
}

func TestUnreadBody(t *testing.T) {
	t.Parallel()
	_, address := start(t, configFor(tellServer))
	c := dial(t, address)
	c.send(fmt.Sprintf("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", 1000*len(get)))
	c.expect("front")
	c.send(strings.Repeat(get, 1000) + "GET / HTTP/1.0\r\n\r\n")
	c.expect("net/http")

	c = dial(t, address)
	c.send(fmt.Sprintf("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", maxDiscard+1, get))
	if res := c.expect("front"); !res.Close {
		t.Error("the response does not announce that the connection is closed")
	}
	c.expectClosed()
}

func TestPanicClosesConnection(t *testing.T) {
	t.Parallel()
	_, address := start(t, configFor(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "partial")
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	c := dial(t, address)
	c.send(get + get)
	if got, err := io.ReadAll(c); !strings.HasSuffix(string(got), "\r\n\r\n7\r\npartial\r\n") || err != nil {
		t.Errorf("got %q, %v, want a response without its last chunk", got, err)
	}
}

func TestShutdownWaitsForRequests(t *testing.T) {
	t.Parallel()
	waiting, proceed := make(chan struct{}), make(chan struct{})
	s, address := start(t, configFor(func(w http.ResponseWriter, r *http.Request) {
		waiting <- struct{}{}
		<-proceed
		tellServer(w, r)
	}))
	c := dial(t, address)
	c.send(get)
	<-waiting
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Shutdown(expired); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v while a request is running, want the context's error", err)
	}
	close(proceed)
	if res := c.expect("front"); !res.Close {
		t.Error("the response does not announce that the connection is closed")
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestLineBreakAfterPostIsIdle checks that the line break that some clients send after
// a POST does not count as the start of a request, which Shutdown would wait for.
func TestLineBreakAfterPostIsIdle(t *testing.T) {
	t.Parallel()
	const post = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\na\r\n"
	plainAndTLS(t, func() *http.Server { return configFor(echo) }, func(t *testing.T, s *Server, connect func() *client) {
		s.warm.Store(maxWarm)
		c := connect()
		for range 2 {
			c.send(post)
			c.expect("a")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); err != nil {
			t.Fatal(err)
		}
		c.expectClosed()
	})
}

// TestUnusedConnectionDoesNotFailShutdown checks that a connection without a request is not
// reported as aborted if the context ends while Shutdown is still waiting for its first request.
func TestUnusedConnectionDoesNotFailShutdown(t *testing.T) {
	t.Parallel()
	plainAndTLS(t, func() *http.Server { return configFor(echo) }, func(t *testing.T, s *Server, connect func() *client) {
		unused, used := connect(), connect()
		used.send(get)
		used.expect("") // so the earlier connection has been accepted too
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- s.Shutdown(ctx) }()
		used.expectClosed()
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("got %v, want no error", err)
		}
		unused.expectClosed()
	})
}

// TestFirstRequestDuringShutdown checks that a connection that was accepted before Shutdown may
// send its first request, whichever server handles it.
func TestFirstRequestDuringShutdown(t *testing.T) {
	t.Parallel()
	plainAndTLS(t, func() *http.Server { return configFor(echo) }, func(t *testing.T, s *Server, connect func() *client) {
		const chunked = "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n"
		waiting := map[string]*client{
			chunked: connect(),
			"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi": connect(),
			"POST / HTTP/1.0\r\nContent-Length: 2\r\n\r\nhi":            connect(),
		}
		idle := connect()
		idle.send(chunked)
		idle.expect("hi") // so the earlier connections have been accepted too
		ended := make(chan error, 1)
		go func() { ended <- s.Shutdown(t.Context()) }()
		idle.expectClosed()
		for request, c := range waiting {
			c.send(request)
			c.expect("hi")
			c.expectClosed()
		}
		if err := <-ended; err != nil {
			t.Errorf("got %v, want no error", err)
		}
	})
}
