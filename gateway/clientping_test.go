package gateway

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"meridian/gateway/clientconn"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/simnet"
)

// startSimulated starts a gateway on an in-memory network, and opens an HTTP/2 connection to it.
func startSimulated(t *testing.T, o Options) (*Gateway, *h2raw) {
	network := simnet.New(1)
	o.Bind = func(string, func() (net.Listener, error)) (net.Listener, error) {
		return network.Host("10.0.0.1").Listen("10.0.0.1:80")
	}
	g := start(t, o)
	c, err := network.Host("10.0.0.2").Dial(t.Context(), "10.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	fmt.Fprint(c, http2.ClientPreface)
	h := &h2raw{t: t, c: c, framer: http2.NewFramer(c, c), stream: 1}
	h.enc = hpack.NewEncoder(&h.block)
	_ = h.framer.WriteSettings()
	_ = h.framer.WriteSettingsAck()
	return g, h
}

// ping sends a ping and waits for its acknowledgement. No stream or connection may end meanwhile.
func (h *h2raw) ping() error {
	if err := h.framer.WritePing(false, [8]byte{}); err != nil {
		return err
	}
	for {
		f, err := h.framer.ReadFrame()
		switch f := f.(type) {
		case nil:
			return err
		case *http2.GoAwayFrame, *http2.RSTStreamFrame:
			return fmt.Errorf("got %v", f)
		case *http2.PingFrame:
			if f.IsAck() {
				return nil
			}
		}
	}
}

// TestClientPings sends the pings that docs/dns/clients.md recommends, and much faster ones. Each
// case sends more bytes of them than the connection's budget for control frames.
func TestClientPings(t *testing.T) {
	const pingSize = 17
	count := 5 * (clientconn.MaxOverheadNoBody + 2*Limits{}.WithDefaults().HeaderBytes) / pingSize / 4
	silent := localFunc(func(r *http.Request) (*http.Response, error) {
		body, writer := io.Pipe()
		context.AfterFunc(r.Context(), func() { writer.Close() })
		return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, ContentLength: -1, Body: body}, nil
	})
	for _, interval := range []time.Duration{5 * time.Second, 10 * time.Millisecond} {
		for _, streaming := range []bool{false, true} {
			t.Run(fmt.Sprintf("every %v, streaming %t", interval, streaming), func(t *testing.T) {
				clocktest.Bubble(t, func(t *testing.T) {
					limits := Limits{Idle: 1000 * time.Hour} // pings do not keep an idle connection open
					g, client := startSimulated(t, Options{Limits: limits, Router: routeFunc(here), Local: silent})
					if streaming {
						client.ask(plainFields(), "")
					}
					for i := range count {
						if err := client.ping(); err != nil {
							t.Fatalf("after %v: %v", time.Duration(i)*interval, err)
						}
						time.Sleep(interval)
					}
					if open := g.inFlight.Load() == 1; open != streaming {
						t.Errorf("got an open stream %t, want %t", open, streaming)
					}
				})
			})
		}
	}
}
