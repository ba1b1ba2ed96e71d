//go:build linux

package gateway

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// steadyClient sends requests at a fixed rate, without waiting for earlier responses.
type steadyClient struct {
	client *http.Client
	url    string
	quit   chan struct{}
	once   sync.Once
	all    sync.WaitGroup
	sent   atomic.Int64
	failed atomic.Int64
	first  atomic.Pointer[string] // failure
}

// steadyTimeout is the request timeout of a steadyClient, which allows for a busy machine.
const steadyTimeout = 20 * time.Second

// startSteadyClient sends perSecond requests a second until it is stopped. If keep is set, it reuses
// connections.
func startSteadyClient(t *testing.T, url string, perSecond int, keep bool) *steadyClient {
	t.Helper()
	return startSteadyClientWithTimeout(t, url, perSecond, keep, steadyTimeout)
}

// startSteadyClientWithTimeout is like startSteadyClient, with a custom request timeout.
func startSteadyClientWithTimeout(t *testing.T, url string, perSecond int, keep bool, patience time.Duration) *steadyClient {
	t.Helper()
	h := &steadyClient{url: url, quit: make(chan struct{}), client: &http.Client{
		Timeout:   patience,
		Transport: &http.Transport{DisableKeepAlives: !keep, MaxIdleConnsPerHost: 100},
	}}
	t.Cleanup(func() { h.stop() })
	h.all.Go(func() { h.pace(perSecond) })
	return h
}

// pace sends requests on schedule, and catches up in a burst after a delay.
func (h *steadyClient) pace(perSecond int) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); ; {
		select {
		case <-h.quit:
			return
		case <-tick.C:
		}
		due := int64(time.Since(begin).Seconds() * float64(perSecond))
		for h.sent.Load() < due {
			h.sent.Add(1)
			h.all.Go(h.ask)
		}
	}
}

func (h *steadyClient) ask() {
	if err := h.try(); err != nil {
		h.failed.Add(1)
		text := err.Error()
		h.first.CompareAndSwap(nil, &text)
	}
}

// try sends one request.
func (h *steadyClient) try() error {
	res, err := h.client.Get(h.url)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(res.Body)
	if err = errors.Join(err, res.Body.Close()); err != nil {
		return fmt.Errorf("%s %v %q: %w", res.Status, res.Header, body, err)
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s", res.Status, body)
	}
	return nil
}

// stop waits until every request has ended, and returns how many there were.
func (h *steadyClient) stop() (sent, failed int64, first string) {
	h.once.Do(func() { close(h.quit) })
	h.all.Wait()
	h.client.CloseIdleConnections()
	if f := h.first.Load(); f != nil {
		first = *f
	}
	return h.sent.Load(), h.failed.Load(), first
}

// served stops the client, and checks that at least the given share of its requests got 200.
func (h *steadyClient) served(t *testing.T, what string, share float64) {
	t.Helper()
	sent, failed, first := h.stop()
	t.Logf("%s: %d of %d honest requests failed", what, failed, sent)
	if sent == 0 || float64(sent-failed) < share*float64(sent) {
		t.Errorf("%s: %d of %d honest requests failed, want at most %.0f %%; the first: %s", what, failed, sent, 100-100*share, first)
	}
}

// startOrigin serves h on loopback and returns its URL.
func startOrigin(t *testing.T, h http.Handler) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveOn(t, l, h)
	return "http://" + l.Addr().String()
}

// serveOn serves h on a listener until the test ends.
func serveOn(t *testing.T, l net.Listener, h http.Handler) {
	t.Helper()
	s := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Serve(l) // until Close
	}()
	t.Cleanup(func() {
		_ = s.Close()
		<-done
	})
}
