//go:build linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/websocket"

	"meridian/e2e/harness"
)

// clientPace is the time between two requests of one client.
const clientPace = 20 * time.Millisecond

// tunnelEnd is how long a gateway may take to notice that a WebSocket's client
// has gone.
const tunnelEnd = 500 * time.Millisecond

// observation is a result that a client saw between from and to.
type observation struct {
	from, to time.Time
	status   int        // HTTP status, 101 for a WebSocket, or 0 without a response
	address  netip.Addr // that DNS answered
}

// drillClients are sticky HTTP clients and DNS clients that record each result, independently of
// the drill's report.
type drillClients struct {
	harness.StickyClients
	regions []*harness.Region

	notes    sync.Mutex
	requests map[*harness.Region][]observation // by the gateway they went to
	answers  map[*harness.Region][]observation // by the name server that gave them
}

// sources returns the source addresses of a region's HTTP clients. The last is for WebSockets, and
// the others keep their connections.
func sources() []netip.Addr {
	return []netip.Addr{
		netip.MustParseAddr("127.9.1.1"), netip.MustParseAddr("127.9.2.1"), netip.MustParseAddr("127.9.3.1"), netip.MustParseAddr("127.0.0.1"),
	}
}

// groups returns the networks of the DNS clients.
func groups() []string {
	return []string{"8.8.8.0/24", "81.2.69.0/24", "133.11.0.0/24", "141.20.1.0/24"}
}

// startDrillClients has four clients at each region's gateway, and four at its name
// server, until stop.
func startDrillClients(regions []*harness.Region) *drillClients {
	w := &drillClients{
		Quit: make(chan struct{}), regions: regions,
		requests: map[*harness.Region][]observation{}, answers: map[*harness.Region][]observation{},
	}
	all := sources()
	for _, r := range regions {
		for i, source := range all[:len(all)-1] {
			h := clientFrom(source, i == 0)
			w.paced(func() { w.get(h, r) })
		}
		w.paced(func() { w.tunnel(r) })
		w.Done.Go(func() { w.remain(r) })
		for _, g := range groups() {
			w.paced(func() { w.resolve(r, g) })
		}
	}
	return w
}

// clientFrom returns a client with a source address. If single is set, each request uses a new
// connection.
func clientFrom(source netip.Addr, single bool) *http.Client {
	dialer := &net.Dialer{Timeout: 5 * time.Second, LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(source, 0))}
	return &http.Client{
		Timeout:   5 * time.Second,
		Transport: &http.Transport{DialContext: dialer.DialContext, MaxIdleConnsPerHost: 1, DisableKeepAlives: single},
	}
}

// paced repeats something at the clients' pace.
func (w *drillClients) paced(do func()) {
	w.Done.Go(func() {
		tick := time.NewTicker(clientPace)
		defer tick.Stop()
		for {
			select {
			case <-w.Quit:
				return
			case <-tick.C:
				do()
			}
		}
	})
}

func (w *drillClients) note(in map[*harness.Region][]observation, r *harness.Region, s observation) {
	w.notes.Lock()
	defer w.notes.Unlock()
	in[r] = append(in[r], s)
}

// get sends a request to a region's gateway. Any result other than success or a clean refusal is a
// failure.
func (w *drillClients) get(h *http.Client, r *harness.Region) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	s := observation{from: time.Now()}
	defer func() {
		s.to = time.Now()
		w.note(w.requests, r, s)
	}()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL(), strings.NewReader("body"))
	if err != nil {
		w.Fail("%v", err)
		return
	}
	req.Host = "contoso.gtm.test"
	resp, err := h.Do(req)
	if err != nil {
		w.Fail("%s: %v", r.Name, err)
		return
	}
	body, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close() // the body was only read
	s.status = resp.StatusCode
	if err != nil || s.status == http.StatusOK && string(body) != "body" {
		s.status = 0
		w.Fail("%s: %q %v", r.Name, body, err)
	}
}

// tunnel opens a WebSocket, echoes once, and leaves.
func (w *drillClients) tunnel(r *harness.Region) {
	s := observation{from: time.Now()}
	ws, err := r.DialEcho()
	switch {
	case err == nil:
		s.status = http.StatusSwitchingProtocols
		if !w.Echo(ws, r, "visiting") {
			s.status = 0
		}
		_ = ws.Close()
	case errors.Is(err, websocket.ErrBadStatus):
		s.status = http.StatusServiceUnavailable // assumed, because the error does not include the status
	default:
		w.Fail("%s: opening a WebSocket: %v", r.Name, err)
	}
	s.to = time.Now().Add(tunnelEnd)
	w.note(w.requests, r, s)
}

// remain keeps one WebSocket until the clients are stopped; a gateway counts it
// when it ends.
func (w *drillClients) remain(r *harness.Region) {
	w.Stay(r)
	now := time.Now()
	w.note(w.requests, r, observation{from: now.Add(-5 * time.Second), to: now.Add(tunnelEnd), status: http.StatusSwitchingProtocols})
}

// resolve asks a region's name server for the service, as a resolver of
// clients in a network does.
func (w *drillClients) resolve(r *harness.Region, network string) {
	s := observation{from: time.Now()}
	got, err := harness.AskWithin(r.At(), "A contoso.gtm.test +subnet="+network, 2*time.Second)
	s.to = time.Now()
	all := got.Answers()
	if err != nil || len(all) != 1 {
		w.Fail("%s: asking for clients in %s: %v, %v", r.Name, network, all, err)
		return
	}
	if s.address, err = netip.ParseAddr(all[0]); err != nil {
		w.Fail("%s: %v", r.Name, err)
		return
	}
	w.note(w.answers, r, s)
}

// span is a time interval.
type span struct{ from, to time.Time }

// countRange bounds the number of events in a span.
type countRange struct{ least, most uint64 }

func (c countRange) holds(n uint64) bool { return c.least <= n && n <= c.most }

func (c countRange) plus(o countRange) countRange {
	return countRange{c.least + o.least, c.most + o.most}
}

func (c countRange) String() string { return fmt.Sprintf("%d to %d", c.least, c.most) }

// timeTolerance is the permitted difference between reported and observed times. Reports have millisecond
// resolution, and a busy machine may delay a timestamp.
const timeTolerance = 250 * time.Millisecond

// countObservations counts the matching observations in a span.
func countObservations(list []observation, in span, of func(observation) bool) (c countRange) {
	for _, s := range list {
		switch {
		case !of(s) || s.to.Before(in.from.Add(-timeTolerance)) || s.from.After(in.to.Add(timeTolerance)):
		case s.from.After(in.from.Add(timeTolerance)) && s.to.Before(in.to.Add(-timeTolerance)):
			c.least++
			c.most++
		default:
			c.most++
		}
	}
	return c
}

func anything(observation) bool { return true }

func refused(s observation) bool { return s.status == http.StatusServiceUnavailable }

func leads(to *harness.Region) func(observation) bool {
	return func(s observation) bool { return s.address == to.Address }
}
