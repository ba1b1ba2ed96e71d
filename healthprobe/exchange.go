package healthprobe

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// exchange is one request to one address of a target and its response. One
// goroutine fills it.
type exchange struct {
	target Target
	addr   netip.Addr
	via    netip.Addr // if valid, the connection is made to this address instead
	full   bool       // read a body even if the status is bad, and keep it

	kept     *keptCheck // nil unless its connections are shared; see reuse.go
	complete bool       // the whole response has been read

	phase    phase
	phases   Phases
	sockets  []ownedSocket
	answered bool // the target has sent a packet
	silent   bool // it has not, although the reason suggests that, because the connection was already open
	request  []byte
	tls      *tls.ConnectionState
	response *http.Response
	body     []byte

	certificateVersion   string      // see hostgroup.go
	certificateRequested atomic.Bool // a renegotiation may set it from the HTTP/2 client
	unavailable          string      // see Result.Unavailable
	clockDisputed        bool        // whether the certificate is valid depends on whose clock is used

	reason Reason
	detail string

	secrets    []string    // of all checks of the target
	signature  string      // see headerSignature
	additional []*exchange // for Target.Additional
}

// attemptHosts runs one check of one address, and repeats it with Check.OtherHosts while the server rejects
// the name. It returns the first exchange that is not rejected, or else x.
func (p *NetProber) attemptHosts(ctx context.Context, x *exchange) *exchange {
	if p.attempt(ctx, x); !x.hostRejected() {
		return x
	}
	for _, host := range x.target.Check.OtherHosts {
		next := &exchange{
			target: x.target, addr: x.addr, full: x.full, answered: true, secrets: x.secrets, additional: x.additional,
		}
		next.target.Check.Host = host
		if p.attempt(ctx, next); !next.hostRejected() {
			return next
		}
	}
	return x
}

// hostRejected reports whether the check has failed in a way that an unknown Host header can cause.
// An expected 403 or 404 is final, because some working proxies respond to the other names with 503.
func (x *exchange) hostRejected() bool {
	if x.response == nil {
		return x.phase == phaseHeaders && (x.reason == ReasonClosed || x.reason == ReasonReset)
	}
	status := x.response.StatusCode
	unexpected := x.reason == ReasonStatus || x.reason == ReasonBody
	return unexpected && status >= 300 && status < 500 && status != http.StatusTooManyRequests
}

// attempt runs one check of one address.
func (p *NetProber) attempt(ctx context.Context, x *exchange) {
	start := time.Now()
	defer x.close()
	if err := x.target.Check.Protocol.spec().probe(p, ctx, x); err != nil {
		p.fail(ctx, x, err)
	}
	if x.reason == ReasonOK && x.clockDisputed {
		x.reason, x.detail = ReasonLocal, detailClockDisputed
	}
	x.phases.Total = time.Since(start)
	x.detail = clip(x.mask(x.detail))
}

// socket is a net.Conn or a net.PacketConn.
type socket interface {
	SetDeadline(time.Time) error
	Close() error
}

type ownedSocket struct {
	socket
	stop func() bool // of context.AfterFunc
}

// own interrupts a socket when ctx ends, and closes it when the exchange ends. Code that sets
// another deadline must check ctx afterwards.
func (x *exchange) own(ctx context.Context, s socket) {
	stop := context.AfterFunc(ctx, func() { _ = s.SetDeadline(time.Unix(1, 0)) })
	x.sockets = append(x.sockets, ownedSocket{s, stop})
}

// disown leaves the only socket of x open. It returns false if the socket has been interrupted.
func (x *exchange) disown() bool {
	if !x.sockets[0].stop() {
		return false
	}
	x.sockets = nil
	return true
}

func (x *exchange) close() {
	for _, s := range x.sockets {
		s.stop()
		_ = s.Close()
	}
}

// open returns a TCP connection, with TLS if the protocol uses it.
func (p *NetProber) open(ctx context.Context, x *exchange, alpn ...string) (net.Conn, error) {
	conn, err := p.dial(ctx, x, "tcp")
	if err != nil {
		return nil, err
	}
	x.answered = true
	if x.target.Check.Protocol.UsesTLS() {
		return p.secure(ctx, x, conn, alpn)
	}
	return conn, nil
}

// route sets x.via, and returns an error if this node must not connect to the target.
func (p *NetProber) route(x *exchange) (err error) {
	if p.opt.Address != nil {
		if x.via, err = p.opt.Address(&x.target.Check, x.addr); err != nil {
			return err
		}
	}
	if to := cmp.Or(x.via, x.addr); p.opt.Allowed != nil {
		if err := p.opt.Allowed(to); err != nil {
			return fmt.Errorf("%s is refused: %w", to, err)
		}
	}
	return nil
}

// dial connects to the target, if this node allows its address. The exchange owns the connection.
func (p *NetProber) dial(ctx context.Context, x *exchange, network string) (net.Conn, error) {
	x.phase = phaseConnect
	if err := p.route(x); err != nil {
		return nil, err
	}
	start := time.Now()
	conn, err := p.opt.Dialer.DialContext(ctx, network, x.hostPort())
	x.phases.Connect = time.Since(start)
	if err == nil {
		x.own(ctx, conn)
	}
	return conn, err
}

func (x *exchange) hostPort() string {
	return net.JoinHostPort(cmp.Or(x.via, x.addr).String(), strconv.Itoa(int(x.target.Check.Port)))
}

// skip records that this node cannot run the check.
func (x *exchange) skip(why string) { x.reason, x.detail, x.unavailable = ReasonLocal, why, clip(why) }

// fail records why x was interrupted.
func (p *NetProber) fail(ctx context.Context, x *exchange, err error) {
	x.reason = classify(ctx, x.phase, err)
	x.detail = err.Error()
	if x.addr.Is6() && errors.Is(err, syscall.EACCES) { // "administratively prohibited", which is EHOSTUNREACH in IPv4
		x.reason = ReasonUnreachable
	}
	if x.reason == ReasonUnreachable && !p.hasRoute(ctx, x) {
		x.reason = ReasonNoRoute
	}
}

// hasRoute reports whether this machine has a route to x's network at all: it
// connects a datagram socket, which sends nothing.
func (p *NetProber) hasRoute(ctx context.Context, x *exchange) bool {
	conn, err := p.opt.Dialer.DialContext(ctx, "udp", x.hostPort())
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// result summarizes x and its additional checks.
func (x *exchange) result() Result {
	r := Result{
		Phases: x.phases, Addr: x.addr, Reason: x.reason, Detail: x.detail,
		Answered: x.gotPacket(), Unavailable: x.unavailable,
	}
	if x.response != nil {
		r.Status, r.Leaving, r.unhealthy = x.response.StatusCode, x.says("leaving"), x.unhealthyServices()
		r.maintenance = x.inMaintenance()
		r.Load = x.loadHeader()
	}
	if x.tls != nil {
		r.certificates, r.certificateVersion = x.tls.PeerCertificates, x.certificateVersion
	}
	x.addAdditional(&r)
	r.onlyICMP = r.Answered && !x.reachedPort() && !slices.ContainsFunc(x.additional, (*exchange).reachedPort)
	return r
}

func (x *exchange) gotPacket() bool { return x.answered || x.reason.Answered() && !x.silent }

// reachedPort reports whether a TCP or UDP port of the target has responded.
func (x *exchange) reachedPort() bool {
	return x.target.Check.Protocol.Takes(SettingPort) && x.gotPacket()
}
