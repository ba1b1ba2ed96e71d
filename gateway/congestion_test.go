package gateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// congestedListener accepts connections whose writes wait for resume once congested is set.
type congestedListener struct {
	net.Listener
	congested atomic.Bool
	resume    chan struct{}
}

func (l *congestedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return congestedConn{c, l}, err
}

type congestedConn struct {
	net.Conn
	listener *congestedListener
}

func (c congestedConn) Write(p []byte) (int, error) {
	if c.listener.congested.Load() {
		<-c.listener.resume
	}
	return c.Conn.Write(p)
}

// The process exits after Shutdown, so frames that the kernel does not have by then are lost.
func TestShutdownWaitsForPendingFrames(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]error{"slow client": nil, "stalled client": context.Canceled} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, asked := &congestedListener{resume: make(chan struct{})}, make(chan struct{})
			g := start(t, Options{
				Router: routeFunc(here),
				Bind: func(_ string, bind func() (net.Listener, error)) (_ net.Listener, err error) {
					l.Listener, err = bind()
					return l, err
				},
				Local: localFunc(func(*http.Request) (*http.Response, error) {
					l.congested.Store(true)
					close(asked)
					return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}, nil
				}),
			})
			client, result := h2c(t), make(chan error, 1)
			go func() {
				res, err := client.Get("http://" + g.Addrs()[0].String())
				if err == nil {
					res.Body.Close()
				}
				result <- err
			}()
			<-asked
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			end := func() { close(l.resume) }
			if want != nil {
				defer end()
				end = cancel
			}
			time.AfterFunc(3*time.Second, end) // net/http closes the connection one second after GOAWAY
			if err := g.Shutdown(ctx); !errors.Is(err, want) || g.conns.Open.Load() > 0 {
				t.Fatalf("got error %v with %d open connections, want %v with none", err, g.conns.Open.Load(), want)
			}
			if err := <-result; (err == nil) != (want == nil) {
				t.Errorf("the client got error %v", err)
			}
		})
	}
}
