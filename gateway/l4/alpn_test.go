package l4_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/url"
	"testing"

	"github.com/pires/go-proxyproto"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"meridian/gateway/backend"
	"meridian/gateway/l4"
)

// startTerminating returns a proxy that presents cert, with one listener named "l" for
// the backend b.
func startTerminating(t *testing.T, cert *tls.Certificate, b backend.Backend, l l4.Listener) *world {
	b.Name, b.TLS = "b", backend.TLS{SkipChain: true, SkipName: true}
	l.Name, l.Target, l.TLS = "l", "b", l4.TLSTerminate
	target, _ := configure(t, backend.Config{Backends: []backend.Backend{b}}).Find("b")
	return start(t, nil, func(o *l4.Options) {
		o.Certificates = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil }
		o.Dial = func(ctx context.Context, _ string, c backend.Client) (*backend.Conn, error) {
			return target.Dial(ctx, c)
		}
	}, l)
}

// TestGRPCThroughListener uses grpc-go, whose clients and TLS servers require ALPN.
func TestGRPCThroughListener(t *testing.T) {
	t.Parallel()
	cert := certificate(t, "rpc.example.com")
	for scheme, options := range map[string][]grpc.ServerOption{"tcp": nil, "tls": {grpc.Creds(credentials.NewServerTLSFromCert(cert))}} {
		socket, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer(options...)
		healthpb.RegisterHealthServer(server, health.NewServer())
		go server.Serve(socket)
		defer server.Stop()
		w := startTerminating(t, cert, backend.Backend{URL: &url.URL{Scheme: scheme, Host: socket.Addr().String()}}, l4.Listener{ALPN: []string{"h2"}})
		client, err := grpc.NewClient("passthrough:///"+w.address("l"), grpc.WithTransportCredentials(credentials.NewTLS(trusting(cert, "rpc.example.com"))))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if r, err := healthpb.NewHealthClient(client).Check(t.Context(), &healthpb.HealthCheckRequest{}); r.GetStatus() != healthpb.HealthCheckResponse_SERVING {
			t.Errorf("%s backend: got %v, %v; want SERVING", scheme, r, err)
		}
	}
}

// TestALPN checks which protocol the client negotiates, and that the backend gets it in
// the PROXY protocol header.
func TestALPN(t *testing.T) {
	t.Parallel()
	cert := certificate(t, "*.example.com")
	address := serve(t, func(c *net.TCPConn) {
		h, err := proxyproto.Read(bufio.NewReader(c))
		if err != nil {
			t.Error(err)
			return
		}
		tlvs, _ := h.TLVs()
		for _, tlv := range tlvs {
			if tlv.Type == proxyproto.PP2_TYPE_ALPN {
				c.Write(tlv.Value)
			}
		}
	})
	b := backend.Backend{URL: &url.URL{Scheme: "tcp", Host: address}, ProxyProtocol: 2}
	none := startTerminating(t, cert, b, l4.Listener{})
	some := startTerminating(t, cert, b, l4.Listener{ALPN: []string{"h2", "http/1.1"}, Routes: []l4.Route{
		{ServerNames: []string{"db.example.com"}, Target: "b", ALPN: []string{"postgresql"}}, {ServerNames: []string{"www.example.com"}, Target: "b"},
	}})
	for _, tc := range []struct {
		w       *world
		name    string
		offered []string
		want    string
	}{
		{none, "a", []string{"h2"}, "/"},
		{some, "a", []string{"http/1.1", "h2"}, "h2/h2"},
		{some, "www", []string{"http/1.1"}, "http/1.1/http/1.1"},
		{some, "DB", []string{"h2", "postgresql"}, "postgresql/postgresql"},
		{some, "a", nil, "/"},
		{some, "a", []string{"mqtt"}, "remote error: tls: no application protocol"},
	} {
		config := trusting(cert, tc.name+".example.com")
		config.NextProtos = tc.offered
		c := tls.Client(tc.w.connect("l"), config)
		passed, err := io.ReadAll(c)
		got := fmt.Sprintf("%s/%s", c.ConnectionState().NegotiatedProtocol, passed)
		if err != nil {
			got = err.Error()
		}
		if got != tc.want {
			t.Errorf("%s offering %v: got %q, want %q", tc.name, tc.offered, got, tc.want)
		}
	}
}
