//go:build linux

package harness

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/websocket"
)

// StickyClients are HTTP clients that stay at one gateway because they never resolve its name again.
type StickyClients struct {
	Quit   chan struct{}
	Done   sync.WaitGroup
	Served atomic.Int64 // requests and echoes answered
	Closed atomic.Int64 // connections that the gateways asked to close

	mu       sync.Mutex
	failures []string
}

func (c *StickyClients) Fail(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = append(c.failures, fmt.Sprintf(format, args...))
}

// Failed returns how many requests failed, and some of them.
func (c *StickyClients) Failed() (int, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.failures), strings.Join(c.failures[:min(len(c.failures), 10)], "\n")
}

// each calls do repeatedly until the clients are stopped.
func (c *StickyClients) each(do func()) {
	c.Done.Go(func() {
		for {
			select {
			case <-c.Quit:
				return
			default:
				do()
			}
		}
	})
}

// Stop stops the clients and returns when all have ended.
func (c *StickyClients) Stop() {
	close(c.Quit)
	c.Done.Wait()
}

// StartStickyClients starts four clients per region. For both HTTP and WebSocket, one keeps its connection
// and one reconnects for each request.
func StartStickyClients(t *testing.T, regions []*Region) *StickyClients {
	t.Helper()
	c := &StickyClients{Quit: make(chan struct{})}
	for _, r := range regions {
		kept := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1}, Timeout: 5 * time.Second}
		single := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
		c.each(func() { c.request(kept, r) })
		c.each(func() { c.request(single, r) })
		c.Done.Go(func() { c.Stay(r) })
		c.each(func() { c.visit(r, 1) })
	}
	return c
}

// request sends a body to a region's gateway and expects it to be echoed.
func (c *StickyClients) request(h *http.Client, r *Region) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	want := fmt.Sprintf("%s %d", r.Name, c.Served.Load())
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL(), strings.NewReader(want))
	if err != nil {
		c.Fail("%v", err)
		return
	}
	req.Host = "contoso.gtm.test"
	resp, err := h.Do(req)
	if err != nil {
		c.Fail("%s: %v", r.Name, err)
		return
	}
	got, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close() // the body was only read
	if err != nil || resp.StatusCode != http.StatusOK || string(got) != want {
		c.Fail("%s: %d %q %v", r.Name, resp.StatusCode, got, err)
		return
	}
	if resp.Close && !req.Close && !h.Transport.(*http.Transport).DisableKeepAlives {
		c.Closed.Add(1)
	}
	c.Served.Add(1)
}

// visit opens a WebSocket, echoes some messages, and leaves.
func (c *StickyClients) visit(r *Region, messages int) {
	ws, err := r.DialEcho()
	if err != nil {
		c.Fail("%s: opening a WebSocket: %v", r.Name, err)
		return
	}
	defer func() { _ = ws.Close() }()
	for i := range messages {
		c.Echo(ws, r, fmt.Sprint(i))
	}
}

// Stay keeps one WebSocket busy until the clients are stopped.
func (c *StickyClients) Stay(r *Region) {
	ws, err := r.DialEcho()
	if err != nil {
		c.Fail("%s: opening a WebSocket to stay: %v", r.Name, err)
		return
	}
	defer func() { _ = ws.Close() }()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-c.Quit:
			return
		case <-tick.C:
			if !c.Echo(ws, r, fmt.Sprint("staying ", i)) {
				return
			}
		}
	}
}

// Echo sends a message and expects it to be echoed.
func (c *StickyClients) Echo(ws *websocket.Conn, r *Region, text string) bool {
	_ = ws.SetDeadline(time.Now().Add(5 * time.Second)) // an error shows up in the next read
	_, err := ws.Write([]byte(text))
	got := make([]byte, len(text))
	if err == nil {
		_, err = io.ReadFull(ws, got)
	}
	if err != nil || !bytes.Equal(got, []byte(text)) {
		c.Fail("%s: echo of %q: %q, %v", r.Name, text, got, err)
		return false
	}
	c.Served.Add(1)
	return true
}

func (r *Region) DialEcho() (*websocket.Conn, error) {
	config, err := websocket.NewConfig("ws://contoso.gtm.test/echo", "http://contoso.gtm.test")
	if err != nil {
		return nil, err
	}
	config.Dialer = &net.Dialer{Timeout: 5 * time.Second}
	conn, err := config.Dialer.Dial("tcp", netip.AddrPortFrom(r.Address, HTTPPort).String())
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second)) // an error shows up in the next read
	ws, err := websocket.NewClient(config, conn)
	if err != nil {
		_ = conn.Close()
	}
	return ws, err
}

// SendSteadily sends ten requests a second to each gateway until the test ends.
func (c *Cluster) SendSteadily(t *testing.T) {
	var senders sync.WaitGroup
	t.Cleanup(senders.Wait)
	for _, r := range c.Regions {
		senders.Go(func() {
			for tick := time.Tick(100 * time.Millisecond); t.Context().Err() == nil; <-tick {
				if resp, err := http.Get(r.URL()); err == nil {
					_ = resp.Body.Close()
				}
			}
		})
	}
}
