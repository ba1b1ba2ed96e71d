package healthprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/routing"
)

// If many services each have their own HTTPS check of a gateway, nearly all of the cost is in the handshakes. So
// these checks share connections, as browsers do. A gateway responds with 421 if a host needs another certificate,
// so any failure but a timeout is repeated on a new connection. Each check still gets its own handshake within
// recheckHost, and until it passes again after a failure.

const (
	manyChecks   = 32          // checks of one gateway, above which they share connections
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
	state   *tls.ConnectionState
	expired bool // guarded by keptConns.mu
}

// mayShareConn excludes the gateways' own checks, and those that share whole probes.
func (x *exchange) mayShareConn() bool {
	t := &x.target
	isOwnCheck := t.Node == "" && t.Shared == "" && t.HostGroup == ""
	isPlain := !t.Check.StatusOnly && t.Certificate == nil && !x.full
	return isOwnCheck && isPlain && t.Check.Gateway && t.Check.Protocol == HTTPS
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
	try := &exchange{target: x.target, addr: x.addr, via: x.via, secrets: x.secrets, shared: x.shared, answered: true}
	try.own(ctx, conn.NetConn())
	defer try.close()
	if err := p.exchangeHTTP(try, conn); err != nil {
		p.fail(ctx, try, err)
	}
	p.kept.put(try, conn)
	if r := try.result(); !r.OK() && r.mayDependOnHost() {
		return false
	}
	x.phases, x.response, x.body, x.tls, x.answered = try.phases, try.response, try.body, conn.state, true
	x.reason, x.detail, x.signature = try.reason, try.detail, try.signature
	return true
}

// take returns an idle connection for x, or nil. It sets x.shared if the gateway has many checks.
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
	x.shared = c
	for i, conn := range slices.Backward(g.idle) {
		leaf := conn.state.PeerCertificates[0]
		isFirst := c.leaf == nil && (t.Check.Verify != VerifyFull || leaf.VerifyHostname(t.serverName()) == nil)
		if now.Before(c.until) && (isFirst || leaf.Equal(c.leaf)) {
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
	key, check := gatewayKey{x.hostPort(), t.Roots, t.Check.Verify, t.Check.AllowLegacy}, checkKey{t.ID, t.Check.Host, t.serverName()}
	if k.gateways[key] == nil {
		k.gateways[key] = &keptGateway{checks: map[checkKey]*keptCheck{}}
	}
	g := k.gateways[key]
	if g.checks[check] == nil { // the handshakes of new checks are spread evenly
		g.checks[check] = &keptCheck{gateway: g, until: now.Add(time.Duration(routing.Mix(TargetHash(t.ID)) % uint64(recheckHost)))}
	}
	g.checks[check].probed = now
	return g.checks[check]
}

// put keeps the connection of a finished exchange if it can be used again.
func (k *keptConns) put(x *exchange, conn *keptConn) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if g := x.shared.gateway; x.reason != ReasonOK {
		x.shared.until = time.Time{}
	} else if x.complete && !x.response.Close && !conn.expired && x.disown() {
		g.idle = append(g.idle, conn)
	}
}

// add records that a check has passed on a new connection, and offers that to other checks.
func (k *keptConns) add(x *exchange, secure *tls.Conn) {
	c, conn := x.shared, &keptConn{Conn: secure, state: x.tls}
	spread := time.Duration(routing.Mix(TargetHash(x.target.ID)) % uint64(recheckHost/2))
	k.mu.Lock()
	c.leaf, c.until = x.tls.PeerCertificates[0], time.Now().Add(recheckHost-spread)
	k.mu.Unlock()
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
