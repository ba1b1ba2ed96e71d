package healthprobe

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// serveGRPC starts a grpc-go server. It has the health service unless h is nil.
func serveGRPC(t *testing.T, h *health.Server, options ...grpc.ServerOption) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(options...)
	if h != nil {
		healthpb.RegisterHealthServer(s, h)
	}
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return netip.MustParseAddrPort(l.Addr().String())
}

func grpcTarget(at netip.AddrPort, protocol Protocol, service string) Target {
	t := httpTarget(at)
	t.Check.Protocol, t.Check.Path, t.Check.Service = protocol, "", service
	return t
}

func TestGRPC(t *testing.T) {
	h := health.NewServer()
	h.SetServingStatus("shop.Orders", healthpb.HealthCheckResponse_SERVING)
	h.SetServingStatus("shop.Stock", healthpb.HealthCheckResponse_NOT_SERVING)
	h.SetServingStatus("shop.New", healthpb.HealthCheckResponse_UNKNOWN)
	ca := newAuthority(t)
	config := ca.issue(t, "www.example.com", -time.Hour, time.Hour)
	plain, secure := serveGRPC(t, h), serveGRPC(t, h, grpc.Creds(credentials.NewTLS(config)))
	guarded := serveGRPC(t, h, grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		md, _ := metadata.FromIncomingContext(ctx)
		if len(md["x-key"]) == 0 || md[":authority"][0] != "shop.example.com" {
			return nil, status.Error(codes.Unauthenticated, "100% wrong key")
		}
		return next(ctx, req)
	}))
	withKey := grpcTarget(guarded, GRPC, "")
	withKey.Check.Host, withKey.Check.Headers = "shop.example.com", []Header{{"X-Key", "1"}}
	stuck := serveGRPC(t, h, grpc.UnaryInterceptor(func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) {
		<-t.Context().Done()
		return nil, t.Context().Err()
	}))
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.Config.Protocols = new(http.Protocols)
	web.Config.Protocols.SetUnencryptedHTTP2(true)
	web.Start()
	defer web.Close()
	for _, tc := range []struct {
		name   string
		target Target
		want   Reason
		detail string
	}{
		{"whole server", grpcTarget(plain, GRPC, ""), ReasonOK, "SERVING"},
		{"service", grpcTarget(plain, GRPC, "shop.Orders"), ReasonOK, "SERVING"},
		{"not serving", grpcTarget(plain, GRPC, "shop.Stock"), ReasonNotServing, "NOT_SERVING"},
		{"empty message", grpcTarget(plain, GRPC, "shop.New"), ReasonNotServing, "UNKNOWN"},
		{"unknown service", grpcTarget(plain, GRPC, "shop.Other"), ReasonGRPCStatus, `does not know the service "shop.Other"`},
		{"no health service", grpcTarget(serveGRPC(t, nil), GRPC, ""), ReasonGRPCStatus, "UNIMPLEMENTED"},
		{"TLS", grpcTarget(secure, GRPCS, "shop.Orders"), ReasonOK, "SERVING"},
		{"TLS, not serving", grpcTarget(secure, GRPCS, "shop.Stock"), ReasonNotServing, "NOT_SERVING"},
		{"TLS without ALPN", grpcTarget(serveTLS(t, config), GRPCS, ""), ReasonTLSFailed, "ALPN h2"},
		{"metadata", withKey, ReasonOK, "SERVING"},
		{"no metadata", grpcTarget(guarded, GRPC, ""), ReasonGRPCStatus, "grpc-status 16: 100% wrong key"},
		{"web server", grpcTarget(netip.MustParseAddrPort(web.Listener.Addr().String()), GRPC, ""), ReasonStatus, "404"},
	} {
		if err := tc.target.Validate(); err != nil {
			t.Errorf("%s: %v", tc.name, err)
		}
		got := NewNetProber(ProberOptions{Roots: ca.pool}).Probe(t.Context(), tc.target)
		if got.Reason != tc.want || !strings.Contains(got.Detail, tc.detail) {
			t.Errorf("%s: got %s (%s), want %s (%s)", tc.name, got.Reason, got.Detail, tc.want, tc.detail)
		}
	}
	// The reasons of these depend on who closes the connection first.
	for name, target := range map[string]Target{
		"HTTP/1.1 server":  grpcTarget(serveRaw(t, respond("HTTP/1.1 200 OK\r\n\r\n")), GRPC, ""),
		"plaintext to TLS": grpcTarget(secure, GRPC, ""),
		"TLS to plaintext": grpcTarget(plain, GRPCS, ""),
		"no response":      short(grpcTarget(stuck, GRPC, "")),
		"closed":           grpcTarget(serveConns(t, "tcp", "127.0.0.1:0", func(net.Conn, <-chan struct{}) {}), GRPC, ""),
	} {
		if got := NewNetProber(ProberOptions{Roots: ca.pool}).Probe(t.Context(), target); !got.Reason.Failure() {
			t.Errorf("%s: got %s (%s), want a failure", name, got.Reason, got.Detail)
		} else {
			t.Log(name, got.Reason, got.Detail)
		}
	}
	report := NewNetProber(ProberOptions{}).Describe(t.Context(), grpcTarget(plain, GRPC, "")).String()
	if !strings.Contains(report, "> POST "+grpcHealthPath) || !strings.Contains(report, "< Grpc-Status: 0") {
		t.Errorf("got the report %s, want the request and the trailers in it", report)
	}
}

func FuzzServingStatus(f *testing.F) {
	for body, want := range map[string]bool{
		"\x00\x00\x00\x00\x02\x08\x01":             true,
		"\x00\x00\x00\x00\x05\x12\x01x\x08\x01":    true, // an unknown field comes first
		"\x00\x00\x00\x00\x04\x08\x01\x08\x02":     false,
		"\x01\x00\x00\x00\x02\x08\x01":             false,
		"\x00\x00\x00\x00\x03\x08\x01\x08":         false,
		"\x00\xff\xff\xff\xff\x08\x01":             false,
		"\x00\x00\x00\x00\x02\x08\x01\x00\x00\x00": false,
		"": false,
	} {
		if got, err := parseServingStatus([]byte(body)); (got == statusServing) != want {
			f.Errorf("%q: got status %d and error %v, want serving %t", body, got, err, want)
		}
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if got, err := parseServingStatus(body); err != nil && got != 0 {
			t.Errorf("got status %d together with the error %v", got, err)
		}
	})
}

// TestClientCertificate probes servers that have a private CA and require a certificate.
func TestClientCertificate(t *testing.T) {
	ca := newAuthority(t)
	config := ca.issue(t, "www.example.com", -time.Hour, time.Hour)
	config.ClientAuth = tls.RequireAnyClientCert
	client := &ca.issue(t, "prober", -time.Hour, time.Hour).Certificates[0]
	roots := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.cert.Raw}))
	for _, target := range []Target{
		secureTarget(serveTLS(t, config)),
		grpcTarget(serveGRPC(t, health.NewServer(), grpc.Creds(credentials.NewTLS(config))), GRPCS, ""),
	} {
		probe := func(roots string, c *tls.Certificate) Reason {
			target.Roots, target.Certificate = roots, c
			return NewNetProber(ProberOptions{}).Probe(t.Context(), target).Reason
		}
		if got := probe(roots, client); got != ReasonOK {
			t.Errorf("%s: got %s, want ok", target.Check.Protocol, got)
		}
		if got := probe("", client); got != ReasonTLSUnknownAuthority {
			t.Errorf("%s without the CA: got %s, want tls_unknown_authority", target.Check.Protocol, got)
		}
		if got := probe(roots, nil); !got.Failure() {
			t.Errorf("%s without a certificate: got %s, want a failure", target.Check.Protocol, got)
		}
		if got := probe(roots, &tls.Certificate{}); got != ReasonNoCertificate || !got.Unknown() {
			t.Errorf("%s with a missing secret: got %s, want the inconclusive no_certificate", target.Check.Protocol, got)
		}
	}
}
