package healthprobe

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The maximum number of addresses that are probed for one name. The lowest addresses are
// chosen.
const (
	MaxAddresses         = 8
	MaxSeparateAddresses = 64 // with Target.EachAddress
)

// Dialer opens connections; *net.Dialer is one.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// ProberOptions configures a NetProber.
type ProberOptions struct {
	Resolver Resolver       // looks up targets without an address; if nil, they get no_address
	Dialer   Dialer         // defaults to a net.Dialer
	Roots    *x509.CertPool // trusted CAs; defaults to the system's
	Agent    string         // User-Agent; defaults to "Meridian"

	// Allowed returns an error for an address that must not be probed. It may be nil.
	Allowed func(netip.Addr) error

	// Address returns where to connect in order to check an address that BGP can move. An error makes
	// the probe inconclusive. It may be nil.
	Address func(*Check, netip.Addr) (netip.Addr, error)

	// ClusterTime returns the range of the time by the clocks of all nodes. It may be nil.
	ClusterTime func(now time.Time) (earliest, latest time.Time)
}

// NetProber probes over the network. If a target's name has several addresses, they are
// probed concurrently within one timeout, and the target is up if any of them is. The first
// success ends the probe, unless the target has EachAddress.
type NetProber struct {
	opt ProberOptions
}

// NewNetProber returns a prober; it starts nothing.
func NewNetProber(o ProberOptions) *NetProber {
	if o.Dialer == nil {
		o.Dialer = &net.Dialer{KeepAlive: -1}
	}
	o.Agent = cmp.Or(o.Agent, "Meridian")
	return &NetProber{opt: o}
}

// Probe implements Prober.
func (p *NetProber) Probe(ctx context.Context, t Target) Result {
	start := time.Now()
	tries, res := p.look(ctx, t, false)
	if best := mostRelevant(tries); best != nil {
		lookup := res
		res = best.result()
		res.Phases.Resolve = lookup.Phases.Resolve
		if lookup.Detail != "" && res.Reason != ReasonOK {
			res.Detail = clip(lookup.Detail + "; " + res.Detail)
		}
	}
	res.At = start
	if !t.EachAddress || len(tries) == 0 {
		res.Phases.Total = time.Since(start)
		return res
	}
	res.Phases.Total += res.Phases.Resolve // the wait for slower addresses is not the target's latency
	for _, x := range tries {
		one := x.result()
		one.At = start
		res.Addresses = append(res.Addresses, one)
	}
	return res
}

// look resolves t and probes all its addresses. If there are none, the Result gives the
// reason. If full is set, every probe runs to completion and bodies are retained.
func (p *NetProber) look(ctx context.Context, t Target, full bool) ([]*exchange, Result) {
	if t.Certificate != nil && t.Certificate.PrivateKey == nil {
		return nil, Result{Reason: ReasonNoCertificate, Detail: "the secret with the client certificate is not available on this node"}
	}
	ctx, cancel := context.WithTimeout(ctx, t.Check.Timeout)
	defer cancel()
	start := time.Now()
	addrs, reason, detail := p.addresses(ctx, t)
	res := Result{Reason: reason, Answered: reason.Answered(), Detail: detail, Phases: Phases{Resolve: time.Since(start)}}
	tries := make([]*exchange, len(addrs))
	var wg sync.WaitGroup
	for i, a := range addrs {
		tries[i] = &exchange{target: t, addr: a, full: full}
		if len(addrs) == 1 { // a new goroutine would wake another thread, and have to grow its stack
			p.attempt(ctx, tries[i])
			break
		}
		wg.Go(func() {
			p.attempt(ctx, tries[i])
			if tries[i].reason == ReasonOK && !full && !t.EachAddress {
				cancel()
			}
		})
	}
	wg.Wait()
	return tries, res
}

// addresses returns where to connect: t's own address, or those of its name. If
// there is none, reason and detail are set. If some are left out, only detail is.
func (p *NetProber) addresses(ctx context.Context, t Target) ([]netip.Addr, Reason, string) {
	if t.Addr.IsValid() {
		return []netip.Addr{t.Addr}, "", ""
	}
	if a, err := netip.ParseAddr(t.Host); err == nil {
		return []netip.Addr{a}, "", ""
	}
	if p.opt.Resolver == nil {
		return nil, ReasonNoAddress, "no resolver"
	}
	found, err := p.opt.Resolver.LookupAddrs(ctx, t.Host)
	denial, denied := errors.AsType[*Denial](err)
	switch {
	case denied:
		return nil, denial.Reason, clip(err.Error())
	case err != nil && ctx.Err() != nil:
		return nil, ended(ctx, phaseResolve), clip(err.Error())
	case err != nil:
		return nil, ReasonDNSFailure, clip(err.Error())
	case len(found) == 0:
		return nil, ReasonNoAddress, fmt.Sprintf("%s has no address", t.Host)
	}
	addrs := slices.Clone(found)
	slices.SortFunc(addrs, netip.Addr.Compare)
	addrs = slices.Compact(addrs)
	limit := MaxAddresses
	if t.EachAddress {
		limit = MaxSeparateAddresses
	}
	if len(addrs) > limit {
		return addrs[:limit], "", fmt.Sprintf("only the first %d of %d addresses are probed", limit, len(addrs))
	}
	return addrs, "", ""
}

// mostRelevant returns the exchange to report. That is the fastest success, or else the
// first of the most informative failures.
func mostRelevant(tries []*exchange) *exchange {
	var best *exchange
	for _, x := range tries {
		if best == nil || x.reason.severity() > best.reason.severity() || x.reason == ReasonOK && x.phases.Total < best.phases.Total {
			best = x
		}
	}
	return best
}

// exchange is one request to one address of a target and its response. One
// goroutine fills it.
type exchange struct {
	target Target
	addr   netip.Addr
	via    netip.Addr // if valid, the connection is made to this address instead
	full   bool       // read a body even if the status is bad, and keep it

	phase     phase
	phases    Phases
	connected bool
	request   []byte
	tls       *tls.ConnectionState
	response  *http.Response
	body      []byte

	clockDisputed bool // whether the certificate is valid depends on whose clock is used

	reason Reason
	detail string
}

// attempt connects, performs the TLS handshake, sends the request and reads the
// response.
func (p *NetProber) attempt(ctx context.Context, x *exchange) {
	start := time.Now()
	defer func() { x.phases.Total = time.Since(start) }()
	conn, err := p.connect(ctx, x)
	if err != nil {
		p.fail(ctx, x, err)
		return
	}
	defer conn.Close() //nolint:errcheck // nothing is left to lose
	unblock := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	defer unblock()
	if err := p.converse(ctx, x, conn); err != nil {
		p.fail(ctx, x, err)
		return
	}
	x.judge()
}

// connect opens the TCP connection.
func (p *NetProber) connect(ctx context.Context, x *exchange) (net.Conn, error) {
	x.phase = phaseConnect
	if p.opt.Address != nil {
		var err error
		if x.via, err = p.opt.Address(&x.target.Check, x.addr); err != nil {
			return nil, err
		}
	}
	if to := cmp.Or(x.via, x.addr); p.opt.Allowed != nil {
		if err := p.opt.Allowed(to); err != nil {
			return nil, fmt.Errorf("%s is refused: %w", to, err)
		}
	}
	start := time.Now()
	conn, err := p.opt.Dialer.DialContext(ctx, "tcp", x.hostPort())
	x.phases.Connect = time.Since(start)
	x.connected = err == nil
	return conn, err
}

func (x *exchange) hostPort() string {
	return net.JoinHostPort(cmp.Or(x.via, x.addr).String(), strconv.Itoa(int(x.target.Check.Port)))
}

// converse does what the protocol requires after the connection: nothing for
// TCP.
func (p *NetProber) converse(ctx context.Context, x *exchange, conn net.Conn) error {
	protocol := x.target.Check.Protocol
	if protocol == TCP {
		return nil
	}
	if protocol.UsesTLS() {
		secure, err := p.secure(ctx, x, conn)
		if err != nil {
			return err
		}
		conn = secure
	}
	if protocol.IsGRPC() {
		return p.callHealth(ctx, x, conn)
	}
	return p.roundTrip(x, conn)
}

// judge evaluates a completed exchange.
func (x *exchange) judge() {
	switch {
	case x.response == nil:
		x.reason = ReasonOK
	case x.backup() != "":
		x.reason, x.detail = ReasonUnreachable, fmt.Sprintf("the address is served by its backup in %.64s", x.backup())
	case x.says("disabled"):
		x.reason, x.detail = ReasonOK, fmt.Sprintf("the gateway is healthy, and returns status %d because it is disabled", x.response.StatusCode)
	case x.target.Check.Gateway && x.response.Header.Get("Meridian-Balancer") == "serving":
		x.reason, x.detail = ReasonOK, fmt.Sprintf("status %d, but other gateways behind the load balancer are in service", x.response.StatusCode)
	case x.target.Check.Protocol.IsGRPC():
		x.reason, x.detail = x.judgeHealth()
	default:
		x.reason, x.detail = x.judgeResponse()
	}
	if x.reason == ReasonOK && x.clockDisputed {
		x.reason, x.detail = ReasonLocal, detailClockDisputed
	}
	x.detail = clip(x.detail)
}

// judgeResponse evaluates the status and the body of an HTTP response.
func (x *exchange) judgeResponse() (Reason, string) {
	detail := "status " + strconv.Itoa(x.response.StatusCode)
	switch unhealthy := x.unhealthyServices(); {
	case listsService(unhealthy, x.target.Service):
		return ReasonStatus, detailUnhealthy
	case unhealthy != "" && x.response.StatusCode == http.StatusServiceUnavailable:
		return ReasonOK, detail + ", but only for the backends of some services"
	}
	if !x.target.Check.accepts(x.response.StatusCode) || x.says("no-plan") {
		if to := x.response.Header.Get("Location"); to != "" {
			detail += ", redirect not followed: " + strconv.Quote(to)
		}
		return ReasonStatus, detail + x.gatewayCause()
	}
	if mismatch := x.target.Check.Body.mismatch(x.body); mismatch != "" {
		return ReasonBody, detail + ", but " + mismatch
	}
	return ReasonOK, detail
}

// gatewayCause returns a suffix that explains the error status of a Meridian gateway, or "".
func (x *exchange) gatewayCause() string {
	switch reason := x.response.Header.Get("Meridian-Reason"); {
	case reason == "pool_share":
		return ", because too few of the gateway's backends are healthy"
	case reason == "starting":
		return ", because the gateway is starting"
	case reason == "not-ready", x.says("not-ready"):
		return ", because the gateway is not ready"
	case x.says("leaving"):
		return ", because the gateway is shutting down"
	case x.says("no-plan"):
		return ", because the gateway has no plan"
	case reason != "":
		return fmt.Sprintf(", with the reason %.40q", reason)
	}
	return ""
}

// says reports whether a Meridian gateway declared itself disabled or leaving. A
// gateway that an operator has disabled is still healthy. The header needs no
// authentication, because anyone who can forge it could also forge a 200.
func (x *exchange) says(word string) bool {
	return x.target.Check.Gateway && (x.response.StatusCode == http.StatusServiceUnavailable || x.response.StatusCode == http.StatusOK) &&
		x.response.Header.Get("Meridian-Gateway") == word
}

// backup returns the location of the gateway that has responded in place of the target, or "".
func (x *exchange) backup() string {
	if !x.target.Check.NoticesBackup() {
		return ""
	}
	return x.response.Header.Get("Meridian-Backup")
}

// fail records why x was interrupted.
func (p *NetProber) fail(ctx context.Context, x *exchange, err error) {
	x.reason = classify(ctx, x.phase, err)
	x.detail = clip(err.Error())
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

// result summarizes x as a Result.
func (x *exchange) result() Result {
	r := Result{
		Phases: x.phases, Addr: x.addr, Reason: x.reason, Detail: x.detail,
		Answered: x.connected || x.reason.Answered(),
	}
	if x.response != nil {
		r.Status, r.Leaving, r.unhealthy = x.response.StatusCode, x.says("leaving"), x.unhealthyServices()
		r.Load = x.loadHeader()
	}
	return r
}

// secure does the TLS handshake and checks the certificate as far as the check
// requires. The state is kept even if the certificate is refused, so that it
// can be shown.
func (p *NetProber) secure(ctx context.Context, x *exchange, conn net.Conn) (net.Conn, error) {
	x.phase = phaseTLS
	start := time.Now()
	defer func() { x.phases.TLS = time.Since(start) }()
	alpn := "http/1.1"
	if x.target.Check.Protocol.IsGRPC() {
		alpn = "h2"
	}
	secure := tls.Client(conn, &tls.Config{
		ServerName: x.target.serverName(),
		NextProtos: []string{alpn},
		// Unlike Certificates, this sends the certificate even if the server names other CAs.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return cmp.Or(x.target.Certificate, &tls.Certificate{}), nil
		},
		// The certificate is checked in VerifyConnection, by the check's rules.
		InsecureSkipVerify: true, //nolint:gosec // see above
		VerifyConnection: func(state tls.ConnectionState) error {
			x.tls = &state
			return p.verifyDated(x, state)
		},
	})
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	if alpn == "h2" && secure.ConnectionState().NegotiatedProtocol != alpn {
		return nil, errors.New("the server did not select HTTP/2 (ALPN h2), which gRPC requires")
	}
	return secure, nil
}

// verify checks the certificate the peer showed, at the given time.
func (p *NetProber) verify(t Target, state tls.ConnectionState, at time.Time) error {
	if t.Check.Verify == VerifyNone {
		return nil
	}
	opts := x509.VerifyOptions{Roots: p.roots(t), Intermediates: x509.NewCertPool(), CurrentTime: at}
	if t.Check.Verify == VerifyFull {
		opts.DNSName = t.serverName()
	}
	for _, c := range state.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(opts)
	return err
}

// roots returns the authorities that are trusted for t; nil: the system's.
func (p *NetProber) roots(t Target) *x509.CertPool {
	if t.Roots == "" {
		return p.opt.Roots
	}
	pool, err := p.opt.Roots, error(nil)
	if pool == nil {
		pool, err = x509.SystemCertPool()
	}
	if err != nil {
		pool = x509.NewCertPool()
	}
	pool = pool.Clone()
	pool.AppendCertsFromPEM([]byte(t.Roots))
	return pool
}

// Limits of what is read of a response. A longer header is a failure, a longer
// body is cut off.
const (
	maxHeader     = 64 << 10    // bytes of status lines and header fields
	maxFramedBody = 8 * MaxBody // bytes of body including chunk headers
	maxInterim    = 5           // 1xx answers before the final one
	maxBodyShown  = 512         // bytes of body kept for people
	readBuffer    = 4 << 10
)

var errHeadersTooLarge = errors.New("response headers exceed 64 KiB")

// malformed wraps an error of a response that is not HTTP/1.x or gRPC.
type malformed struct{ err error }

func (m malformed) Error() string { return m.err.Error() }

// roundTrip sends the request and reads the answer: one GET on a fresh connection,
// no redirect followed, nothing decompressed.
func (p *NetProber) roundTrip(x *exchange, conn net.Conn) error {
	req, err := p.newRequest(x)
	if err != nil {
		return err
	}
	x.phase = phaseHeaders
	start := time.Now()
	if _, err := conn.Write(x.request); err != nil {
		return err
	}
	limited := &io.LimitedReader{R: conn, N: maxHeader}
	x.response, err = readFinal(limited, req) //nolint:bodyclose // closing would read on; the connection is closed instead
	x.phases.FirstByte = time.Since(start)
	if err != nil {
		return err
	}
	if !x.full && !x.target.Check.accepts(x.response.StatusCode) {
		return nil
	}
	x.phase = phaseBody
	return x.readBody(limited)
}

// newRequest makes the request and its bytes.
func (p *NetProber) newRequest(x *exchange) (*http.Request, error) {
	u, err := url.ParseRequestURI(x.target.Check.Path)
	if err != nil {
		return nil, malformed{err}
	}
	req := &http.Request{
		Method: http.MethodGet, URL: u, Host: x.target.hostHeader(), Close: true,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"User-Agent": {p.opt.Agent}, "Accept": {"*/*"}},
	}
	maps.Copy(req.Header, x.target.Check.header())
	var wire bytes.Buffer
	if err := req.Write(&wire); err != nil {
		return nil, malformed{err}
	}
	x.request = wire.Bytes()
	return req, nil
}

// readFinal reads answers until one is not interim.
func readFinal(limited *io.LimitedReader, req *http.Request) (*http.Response, error) {
	r := bufio.NewReaderSize(limited, readBuffer)
	for range maxInterim {
		resp, err := http.ReadResponse(r, req)
		switch {
		case err != nil && limited.N <= 0:
			return nil, errHeadersTooLarge
		case err != nil:
			return nil, brokenAnswer(err)
		case resp.StatusCode >= 200 || resp.StatusCode == http.StatusSwitchingProtocols:
			return resp, nil
		}
	}
	return nil, malformed{errors.New("too many 1xx responses")}
}

// brokenAnswer distinguishes network errors from malformed responses.
func brokenAnswer(err error) error {
	if _, network := errors.AsType[net.Error](err); network || closedEarly(err) {
		return err
	}
	return malformed{err}
}

// readBody reads at most MaxBody bytes, and keeps them if they are to be matched or shown.
// A longer body counts as complete.
func (x *exchange) readBody(limited *io.LimitedReader) (err error) {
	limited.N = maxFramedBody
	body := io.LimitReader(x.response.Body, MaxBody)
	if x.full || x.target.Check.Body.isSet() {
		x.body, err = io.ReadAll(body)
	} else {
		_, err = io.Copy(io.Discard, body)
	}
	if err == nil || limited.N <= 0 {
		return nil
	}
	return brokenAnswer(err)
}
