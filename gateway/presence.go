package gateway

import (
	"hash/maphash"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// State is the state of a gateway's location.
type State struct {
	Off   bool          // disabled, by disableGateway or a drill
	Bare  bool          // Off: there is no plan to serve, so that no clients should be sent here
	Since time.Time     // Off: since when; identifies the period
	TTL   time.Duration // Off: the largest TTL of the names that resolved to the location
}

// presence is the state of the gateway as clients see it: on its status paths,
// and by the closing of connections. Its zero value is a gateway in service.
type presence struct {
	mu  sync.Mutex // held by writers
	now atomic.Pointer[standing]
}

// standing is one state of a presence.
type standing struct {
	State
	leaving bool
	changed time.Time // connections opened before this time are closed
	after   time.Duration
	spread  time.Duration
	seed    maphash.Seed
}

// Apply sets whether the location of the gateway is disabled. It may be called
// repeatedly with the same state. Connections that were open when the location
// was disabled are closed with a response after the TTL, spread over another
// TTL; those that are left when it is enabled again stay open.
func (g *Gateway) Apply(s State) {
	g.presence.apply(s, time.Now())
	if s.Off {
		g.account.late.begin(s.Since)
	}
}

func (p *presence) apply(s State, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.now.Load()
	if old != nil && old.leaving {
		return
	}
	if !s.Off {
		p.now.Store(nil)
		return
	}
	next := &standing{State: s, changed: now, after: s.TTL, spread: s.TTL, seed: maphash.MakeSeed()}
	if old != nil && old.Since.Equal(s.Since) {
		next.changed, next.seed = old.changed, old.seed
	}
	p.now.Store(next)
}

// leave is final. Without a spread, every connection is closed with its next
// response, also one that was opened after an earlier call.
func (p *presence) leave(now time.Time, spread time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.now.Load(); old != nil && old.leaving && spread > 0 {
		return
	}
	p.now.Store(&standing{leaving: true, changed: now, spread: spread, seed: maphash.MakeSeed()})
}

// headerValue returns the value of the Meridian-Gateway field; "" if the
// gateway is in service.
func (p *presence) headerValue() string {
	s := p.now.Load()
	switch {
	case s == nil:
		return ""
	case s.leaving:
		return "leaving"
	case s.Bare:
		return "no-plan"
	}
	return "disabled"
}

// due reports that a connection must be closed now. It does so once per
// connection.
func (p *presence) due(c *conn, now time.Time) bool {
	s := p.now.Load()
	if s == nil || c.askedToClose.Load() || !c.opened.Before(s.changed) {
		return false
	}
	share := float64(maphash.Comparable(s.seed, c.client)>>11) / (1 << 53) // in [0, 1), constant per client
	wait := s.after + time.Duration(share*float64(s.spread))
	return now.Sub(s.changed) >= wait && !c.askedToClose.Swap(true)
}

// Status paths: the first is reserved, the second is available as long as no
// API uses it.
const (
	StatusPath      = "/status-0123456789abcdef"
	StatusPathShort = "/status"
)

// status responds to the status paths, for every client and without a key. The
// response is about this gateway only, and the request is never relayed.
func (x *exchange) status() bool {
	switch o := x.g.o; {
	case x.r.URL.Path == StatusPath:
	case x.r.URL.Path != StatusPathShort || o.Claims != nil && o.Claims(x.r):
		return false
	}
	x.outcome = OutcomeStatus
	h := x.w.Header()
	h.Set("Cache-Control", "no-store")
	if !x.requireGet() {
		return true
	}
	switch word := x.g.presence.headerValue(); {
	case word != "":
		h.Set(headerGateway, word)
		x.w.plain(http.StatusServiceUnavailable, word+"\n")
	case x.g.o.Deep != nil && x.r.URL.RawQuery == "deep=1" && !x.g.o.Deep(): // the request asks for the state of the pools too
		h.Set(headerReason, string(ReasonPools))
		x.w.plain(http.StatusServiceUnavailable, "too few backends take requests\n")
	default:
		x.w.plain(http.StatusOK, "Service Operational\n")
	}
	return true
}

// requireGet reports whether the method is GET or HEAD, and responds with 405 if not.
func (x *exchange) requireGet() bool {
	if x.r.Method == http.MethodGet || x.r.Method == http.MethodHead {
		return true
	}
	x.w.Header().Set("Allow", "GET, HEAD")
	x.w.plain(http.StatusMethodNotAllowed, "GET and HEAD are allowed\n")
	return false
}
