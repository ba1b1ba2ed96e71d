package healthprobe

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/network/tlsclient"
)

// StatusRange is an inclusive range of HTTP statuses.
type StatusRange struct{ Min, Max int }

func (c Check) validateHTTP() error {
	if c.Body.isSet() && (c.Head || c.StatusOnly) {
		return errors.New("the response body cannot be matched with method HEAD or statusOnly")
	}
	return errors.Join(c.validatePath(), c.Body.validate(), validateEach("status ranges", c.Ranges, MaxRanges))
}

func (c Check) validatePath() error {
	if !strings.HasPrefix(c.Path, "/") || strings.HasPrefix(c.Path, "//") {
		return fmt.Errorf("path %.80q: must begin with exactly one slash", c.Path)
	}
	if len(c.Path) > maxPath {
		return fmt.Errorf("path is %d bytes long; the limit is %d", len(c.Path), maxPath)
	}
	if strings.ContainsAny(c.Path, " #") {
		return fmt.Errorf("path %.80q: must not contain a space or a fragment", c.Path)
	}
	if _, err := url.ParseRequestURI(c.Path); err != nil {
		return fmt.Errorf("path %.80q: must be a valid URL path, with special characters percent-encoded", c.Path)
	}
	return nil
}

func (r StatusRange) validate() error {
	if r.Min < 100 || r.Max > 999 || r.Min > r.Max {
		return fmt.Errorf("status range %d-%d: must be within 100 to 999, and min must not exceed max", r.Min, r.Max)
	}
	return nil
}

// Accepts reports whether status counts as success.
func (c Check) Accepts(status int) bool {
	if len(c.Ranges) == 0 {
		return status == 200
	}
	return slices.ContainsFunc(c.Ranges, func(r StatusRange) bool { return r.Min <= status && status <= r.Max })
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

// probeHTTP sends one request, on a new connection except as reuse.go describes. It neither follows redirects nor
// decompresses. The probe fails if a header is malformed, or if the body is cut short or hangs, unless
// Check.StatusOnly is set.
func (p *NetProber) probeHTTP(ctx context.Context, x *exchange) error {
	if p.probeKept(ctx, x) {
		return nil
	}
	conn, err := p.open(ctx, x, "http/1.1")
	if err != nil {
		return err
	}
	if err := p.exchangeHTTP(x, conn); err != nil {
		return err
	}
	switch secure, ok := conn.(*tls.Conn); {
	case !ok || x.clockDisputed:
	case x.target.HostGroup != "":
		x.certificateVersion = tlsclient.CertificateVersion(x.response.Header, new(secure.ConnectionState()))
	case x.reason == ReasonOK && x.kept != nil:
		p.kept.add(x, secure)
	}
	return nil
}

// exchangeHTTP runs the check on a connection, and sets the outcome unless it returns an error.
func (p *NetProber) exchangeHTTP(x *exchange, conn net.Conn) error {
	if err := p.roundTrip(x, conn); err != nil {
		return err
	}
	if !x.judgeGateway() {
		x.reason, x.detail = x.judgeResponse()
	}
	return nil
}

// roundTrip sends the request and reads the response.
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
	x.response, err = x.readFinal(limited, req) //nolint:bodyclose // closing would read on; the connection is closed instead
	x.phases.FirstByte = time.Since(start)
	if err != nil {
		return err
	}
	if !x.full && !x.target.Check.Accepts(x.response.StatusCode) {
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
		Method: http.MethodGet, URL: u, Host: x.target.hostHeader(), Close: x.kept == nil,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{"User-Agent": {p.opt.Agent}, "Accept": {"*/*"}},
	}
	if x.target.Check.Head {
		req.Method = http.MethodHead
	}
	maps.Copy(req.Header, x.target.Check.header())
	p.sign(x, req)
	var wire bytes.Buffer
	if err := req.Write(&wire); err != nil {
		return nil, malformed{err}
	}
	x.request = wire.Bytes()
	return req, nil
}

// readFinal reads answers until one is not interim.
func (x *exchange) readFinal(limited *io.LimitedReader, req *http.Request) (*http.Response, error) {
	r := bufio.NewReaderSize(limited, readBuffer)
	read := http.ReadResponse
	if x.target.Check.StatusOnly {
		read = readLenient
	}
	for range maxInterim {
		resp, err := read(r, req)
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

// readLenient reads a response without its body. The status line must be valid and the headers must
// end, but they may be malformed.
func readLenient(r *bufio.Reader, req *http.Request) (*http.Response, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(bufio.NewReader(strings.NewReader(line+"\r\n")), req)
	if err != nil {
		return nil, err
	}
	for {
		if line, err = r.ReadString('\n'); err != nil {
			return nil, err
		}
		if strings.TrimRight(line, "\r\n") == "" {
			return resp, nil
		}
		if name, value, ok := strings.Cut(line, ":"); ok {
			resp.Header.Add(name, strings.TrimSpace(value))
		}
	}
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
	body := &io.LimitedReader{R: x.response.Body, N: MaxBody}
	if x.full || x.target.Check.Body.isSet() {
		x.body, err = io.ReadAll(body)
	} else {
		_, err = io.Copy(io.Discard, body)
	}
	x.complete = err == nil && body.N > 0
	if err == nil || limited.N <= 0 {
		return nil
	}
	return brokenAnswer(err)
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
	if !x.target.Check.Accepts(x.response.StatusCode) || x.says("no-plan") {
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
