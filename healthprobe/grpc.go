package healthprobe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// A gRPC probe is one call of the method Check of the health checking protocol
// (https://github.com/grpc/grpc/blob/master/doc/health-checking.md). Its request and its
// response each have a single field, so no generated code is needed.
const (
	grpcHealthPath  = "/grpc.health.v1.Health/Check"
	grpcContentType = "application/grpc"
	grpcPrefixSize  = 5 // a compression flag and a 32-bit length precede each message

	serviceField = 1 // HealthCheckRequest.service
	statusField  = 1 // HealthCheckResponse.status

	statusServing = 1 // HealthCheckResponse.ServingStatus.SERVING
)

func (c Check) validateGRPC() error {
	if len(c.Service) > maxService {
		return fmt.Errorf("gRPC service is %d bytes long; the limit is %d", len(c.Service), maxService)
	}
	return nil
}

// probeGRPC checks the gRPC health service. With TLS, the server must negotiate h2 with ALPN.
func (p *NetProber) probeGRPC(ctx context.Context, x *exchange) error {
	conn, err := p.open(ctx, x, "h2")
	if err != nil {
		return err
	}
	if err := p.callHealth(ctx, x, conn); err != nil {
		return err
	}
	if !x.judgeGateway() {
		x.reason, x.detail = x.judgeHealth()
	}
	return nil
}

// callHealth calls the health service on conn and reads the whole response. Each probe uses a new HTTP/2
// connection.
func (p *NetProber) callHealth(ctx context.Context, x *exchange, conn net.Conn) error {
	x.phase = phaseHeaders
	req := p.newHealthRequest(x).WithContext(ctx)
	start := time.Now()
	client, err := newHTTP2Client(ctx, conn, req.URL)
	if err != nil {
		return brokenAnswer(err)
	}
	defer client.Close()                    //nolint:errcheck // the result of the probe is already known
	x.response, err = client.RoundTrip(req) //nolint:bodyclose // closing the client ends the body
	x.phases.FirstByte = time.Since(start)
	if err != nil {
		return brokenAnswer(fmt.Errorf("no HTTP/2 response: %w", err))
	}
	if !isGRPC(x.response) {
		return nil
	}
	x.phase = phaseBody
	if x.body, err = io.ReadAll(io.LimitReader(x.response.Body, MaxBody)); err != nil {
		return brokenAnswer(err)
	}
	return nil
}

// newHTTP2Client starts HTTP/2 on conn, whose TLS handshake, if any, is complete.
func newHTTP2Client(ctx context.Context, conn net.Conn, u *url.URL) (*http.ClientConn, error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	t := &http.Transport{
		DialContext: dial, DialTLSContext: dial, Protocols: new(http.Protocols), DisableCompression: true, MaxResponseHeaderBytes: maxHeader,
	}
	t.Protocols.SetHTTP2(true)
	t.Protocols.SetUnencryptedHTTP2(true)
	return t.NewClientConn(ctx, u.Scheme, u.Host)
}

// newHealthRequest returns the request, and records it in x. Custom headers are sent as metadata, and a
// Host header sets the authority.
func (p *NetProber) newHealthRequest(x *exchange) *http.Request {
	check := &x.target.Check
	var message []byte
	if check.Service != "" {
		message = protowire.AppendString(protowire.AppendTag(nil, serviceField, protowire.BytesType), check.Service)
	}
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	req := &http.Request{
		Method: http.MethodPost, URL: &url.URL{Scheme: "http", Host: x.hostPort(), Path: grpcHealthPath}, Host: x.target.hostHeader(),
		Header: http.Header{"User-Agent": {p.opt.Agent}}, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
	}
	if check.Protocol.UsesTLS() {
		req.URL.Scheme = "https"
	}
	maps.Copy(req.Header, check.header())
	p.sign(x, req)
	req.Header.Set("Content-Type", grpcContentType)
	req.Header.Set("Te", "trailers")
	req.Header.Set("Grpc-Timeout", strconv.FormatInt(check.Timeout.Milliseconds(), 10)+"m")
	lines := append([]string{"POST " + grpcHealthPath + " HTTP/2.0", "Host: " + req.Host}, headerLines(req.Header)...)
	x.request = []byte(strings.Join(lines, "\r\n"))
	return req
}

// isGRPC reports whether r comes from a gRPC server, rather than from a web server or a
// proxy in front of one.
func isGRPC(r *http.Response) bool {
	return r.StatusCode == http.StatusOK && strings.HasPrefix(r.Header.Get("Content-Type"), grpcContentType)
}

// judgeHealth evaluates the response of the health service.
func (x *exchange) judgeHealth() (Reason, string) {
	r := x.response
	if r.StatusCode != http.StatusOK {
		return ReasonStatus, fmt.Sprintf("HTTP status %d instead of a gRPC response", r.StatusCode)
	}
	if !isGRPC(r) {
		return ReasonProtocol, fmt.Sprintf("content type %q instead of %s", r.Header.Get("Content-Type"), grpcContentType)
	}
	// A call that fails without a message has its status in the headers.
	field := func(name string) string { return cmp.Or(r.Trailer.Get(name), r.Header.Get(name)) }
	switch code := field("Grpc-Status"); code {
	case "0":
	case "":
		return ReasonProtocol, "the response has no grpc-status, or exceeds 64 KiB"
	default:
		return ReasonGRPCStatus, grpcFailure(code, field("Grpc-Message"), x.target.Check.Service)
	}
	status, err := parseServingStatus(x.body)
	switch {
	case err != nil:
		return ReasonProtocol, "invalid health check response: " + err.Error()
	case status != statusServing:
		return ReasonNotServing, "serving status " + servingStatusName(status)
	}
	return ReasonOK, "serving status SERVING"
}

// grpcFailure describes a failed call. It explains the two status codes that have a
// special meaning for health checks.
func grpcFailure(code, message, service string) string {
	switch code {
	case "5":
		return fmt.Sprintf("grpc-status 5 (NOT_FOUND): the health service does not know the service %q", service)
	case "12":
		return "grpc-status 12 (UNIMPLEMENTED): the server does not implement grpc.health.v1.Health"
	}
	if decoded, err := url.PathUnescape(message); err == nil {
		message = decoded
	}
	return strings.TrimSuffix("grpc-status "+code+": "+message, ": ")
}

func servingStatusName(status uint64) string {
	names := []string{"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"}
	if status < uint64(len(names)) {
		return names[status]
	}
	return strconv.FormatUint(status, 10)
}

// parseServingStatus returns the status in a body that holds one HealthCheckResponse. It
// skips unknown fields.
func parseServingStatus(body []byte) (status uint64, err error) {
	switch {
	case len(body) < grpcPrefixSize || uint64(binary.BigEndian.Uint32(body[1:])) != uint64(len(body)-grpcPrefixSize):
		return 0, errors.New("the body must hold exactly one message")
	case body[0] != 0:
		return 0, errors.New("the message is compressed")
	}
	for rest := body[grpcPrefixSize:]; len(rest) > 0; {
		number, kind, size := protowire.ConsumeField(rest)
		if size < 0 {
			return 0, protowire.ParseError(size)
		}
		if number == statusField && kind == protowire.VarintType {
			_, _, tagSize := protowire.ConsumeTag(rest)
			status, _ = protowire.ConsumeVarint(rest[tagSize:])
		}
		rest = rest[size:]
	}
	return status, nil
}
