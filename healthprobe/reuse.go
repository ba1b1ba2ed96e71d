package healthprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"meridian/routing"
)

// If many services each have their own HTTPS check of a gateway, nearly all of the cost is in the handshakes. So
// these checks share connections, as browsers do. A gateway responds with 421 if a host needs another certificate,
// and proxies refuse such a request in other ways, so a probe that fails quickly is retried on a new connection.
// A check that has failed uses new connections until it passes. Every check gets one within recheckHost.

const (
	manyChecks   = 32          // checks of one gateway, above which they share connections
	maxKept      = 64          // idle connections to one gateway
	keptLifetime = time.Second // so that a gateway which accepts no connections is still noticed
)

// keptConns holds the connections that checks share.
type keptConns struct {
	mu       sync.Mutex
	gateways map[gatewayKey]*keptGateway
	pruned   time.Time
}

// gatewayKey holds the settings of a connection, except for the server name.
type gatewayKey struct {
	address, roots string
	verify         Verify
	legacy         bool
}

type keptGateway struct {
	checks map[checkKey]*keptCheck
	idle   []*keptConn
}

type checkKey struct {
	target     TargetID
	host, name string
}

type keptCheck struct {
	gateway *keptGateway
	probed  time.Time
	until   time.Time         // when it needs its own handshake
	leaf    *x509.Certificate // of its latest handshake; nil before the first
}

type keptConn struct {
	*tls.Conn
	state     *tls.ConnectionState
	isDefault bool // the gateway presents this certificate for names that it has none for
	expired   bool // guarded by keptConns.mu
}

// suits reports whether the gateway would probably present the same certificate on a new connection.
func (conn *keptConn) suits(c *keptCheck, t *Target) bool {
	leaf := conn.state.PeerCertificates[0]
	if c.leaf != nil {
		return leaf.Equal(c.leaf)
	}
	return conn.isDefault || leaf.VerifyHostname(t.serverName()) == nil
}

// isSeparateCheck reports whether t is a service's check of a gateway that shares no probes with other targets.
func (t *Target) isSeparateCheck() bool {
	return t.Check.Gateway && t.Node == "" && t.Shared == "" && t.HostGroup == ""
}

func (x *exchange) mayShareConn() bool {
	t := &x.target
	return t.isSeparateCheck() && t.Check.Protocol == HTTPS && !t.Check.StatusOnly && t.Certificate == nil && !x.full
}

// probeKept probes on the connection of another check, and reports whether that has decided the outcome.
func (p *NetProber) probeKept(ctx context.Context, x *exchange) (decided bool) {
	if !x.mayShareConn() || p.route(x) != nil {
		return false
	}
	conn := p.kept.take(x)
	if conn == nil {
		return false
	}
	start := time.Now()
	try := &exchange{target: x.target, addr: x.addr, via: x.via, secrets: x.secrets, kept: x.kept}
	try.own(ctx, conn.NetConn())
	defer try.close()
	if err := p.exchangeHTTP(try, conn); err != nil {
		p.fail(ctx, try, err)
	}
	misdirected := try.response != nil && try.response.StatusCode == http.StatusMisdirectedRequest
	if misdirected { // even if the check accepts that status
		try.reason = ReasonStatus
	}
	p.kept.put(try, conn)
	if misdirected || try.reason != ReasonOK && ctx.Err() == nil && time.Since(start) < x.target.Check.Timeout/4 {
		return false
	}
	x.phases, x.response, x.body, x.signature = try.phases, try.response, try.body, try.signature
	x.reason, x.detail, x.tls = try.reason, try.detail, conn.state
	x.answered, x.silent = try.response != nil, try.reason == ReasonTimeoutHeaders
	return true
}

// take returns an idle connection for x, or nil. It sets x.kept if the gateway has many checks.
func (k *keptConns) take(x *exchange) *keptConn {
	now, t := time.Now(), &x.target
	k.mu.Lock()
	defer k.mu.Unlock()
	c := k.find(x, now)
	g := c.gateway
	if len(g.checks) <= manyChecks {
		c.until = time.Time{}
		return nil
	}
	x.kept = c
	for i, conn := range slices.Backward(g.idle) {
		if now.Before(c.until) && conn.suits(c, t) {
			g.idle = slices.Delete(g.idle, i, i+1)
			return conn
		}
	}
	c.until = time.Time{}
	return nil
}

// find returns the entry for the check of x, and forgets those that are no longer probed. The lock is held.
func (k *keptConns) find(x *exchange, now time.Time) *keptCheck {
	if k.gateways == nil {
		k.gateways = map[gatewayKey]*keptGateway{}
	}
	if now.Sub(k.pruned) > recheckHost {
		k.pruned = now
		maps.DeleteFunc(k.gateways, func(_ gatewayKey, g *keptGateway) bool {
			maps.DeleteFunc(g.checks, func(_ checkKey, c *keptCheck) bool { return now.Sub(c.probed) > 2*MaxInterval })
			return len(g.checks) == 0
		})
	}
	t := &x.target
	key := gatewayKey{x.hostPort(), t.Roots, t.Check.Verify, t.Check.AllowLegacy}
	check := checkKey{t.ID, t.Check.Host, t.serverName()}
	if k.gateways[key] == nil {
		k.gateways[key] = &keptGateway{checks: map[checkKey]*keptCheck{}}
	}
	g := k.gateways[key]
	if g.checks[check] == nil { // the handshakes of new checks are spread evenly
		g.checks[check] = &keptCheck{gateway: g, until: now.Add(t.ID.spreadOver(recheckHost))}
	}
	g.checks[check].probed = now
	return g.checks[check]
}

func (id TargetID) spreadOver(d time.Duration) time.Duration {
	return time.Duration(routing.Mix(TargetHash(id)) % uint64(d))
}

// put keeps the connection of a finished exchange if it can be used again.
func (k *keptConns) put(x *exchange, conn *keptConn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if g := x.kept.gateway; x.reason != ReasonOK {
		x.kept.until = time.Time{}
	} else if x.complete && !x.response.Close && !conn.expired && len(g.idle) < maxKept && x.disown() {
		g.idle = append(g.idle, conn)
	}
}

// add records that a check has passed on a new connection, and offers that to other checks.
func (k *keptConns) add(x *exchange, secure *tls.Conn) {
	c, leaf := x.kept, x.tls.PeerCertificates[0]
	k.mu.Lock()
	c.leaf, c.until = leaf, time.Now().Add(recheckHost-x.target.ID.spreadOver(recheckHost/2))
	k.mu.Unlock()
	if x.tls.ServerName == "" { // a gateway accepts every host on such a connection
		return
	}
	conn := &keptConn{Conn: secure, state: x.tls, isDefault: leaf.VerifyHostname(x.tls.ServerName) != nil}
	k.put(x, conn)
	time.AfterFunc(keptLifetime, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		conn.expired = true
		if i := slices.Index(c.gateway.idle, conn); i >= 0 {
			c.gateway.idle = slices.Delete(c.gateway.idle, i, i+1)
			_ = conn.NetConn().Close()
		}
	})
}
