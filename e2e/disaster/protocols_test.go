//go:build linux

package disaster

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"
)

type httpSession struct {
	user      *user
	transport *http.Transport
}

func (s *httpSession) request(ctx context.Context) (string, error) {
	if s.transport == nil {
		protocols, h2 := new(http.Protocols), s.user.kind == overHTTP2
		protocols.SetHTTP1(!h2)
		protocols.SetHTTP2(h2)
		protocols.SetUnencryptedHTTP2(h2)
		s.transport = &http.Transport{
			Protocols: protocols, TLSClientConfig: s.user.tlsConfig(), TLSHandshakeTimeout: requestTimeout,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.user.connect(ctx) },
		}
	}
	// The transport would hide a broken connection by repeating a GET.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.user.url("http")+s.user.cluster.path, strings.NewReader("order"))
	if err != nil {
		return "", err
	}
	response, err := s.transport.RoundTrip(request)
	if err != nil {
		s.close()
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %.200q", response.Status, body)
	}
	return string(body), err
}

func (s *httpSession) close() {
	if s.transport != nil {
		s.transport.CloseIdleConnections()
		s.transport = nil
	}
}

type grpcSession struct {
	user *user
	conn *grpc.ClientConn
}

func (s *grpcSession) request(ctx context.Context) (_ string, err error) {
	if s.conn == nil {
		security := credentials.NewTLS(s.user.tlsConfig())
		if s.user.cluster.dnsOnly {
			security = insecure.NewCredentials()
		}
		s.conn, err = grpc.NewClient("passthrough:///"+s.user.cluster.host, grpc.WithTransportCredentials(security),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.user.connect(ctx) }))
		if err != nil {
			return "", err
		}
	}
	var header metadata.MD
	_, err = healthpb.NewHealthClient(s.conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Header(&header))
	// After a failed dial, a new channel keeps gRPC's backoff out of the measurement.
	if grpcstatus.Code(err) == codes.DeadlineExceeded || s.conn.GetState() == connectivity.TransientFailure {
		s.close()
	}
	return strings.Join(header.Get("region"), ","), err
}

func (s *grpcSession) close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

type socketSession struct {
	user   *user
	conn   net.Conn
	socket *websocket.Conn
}

func (s *socketSession) request(ctx context.Context) (region string, err error) {
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	deadline, _ := ctx.Deadline()
	if s.conn == nil {
		if err := s.open(ctx, deadline); err != nil {
			return "", err
		}
	}
	s.conn.SetDeadline(deadline)
	if err := websocket.Message.Send(s.socket, "order"); err != nil {
		return "", err
	}
	err = websocket.Message.Receive(s.socket, &region)
	return region, err
}

func (s *socketSession) open(ctx context.Context, deadline time.Time) error {
	config, err := websocket.NewConfig(s.user.url("ws")+"/socket", s.user.url("http"))
	if err != nil {
		return err
	}
	if s.conn, err = s.user.connect(ctx); err != nil {
		return err
	}
	conn := s.conn
	conn.SetDeadline(deadline)
	if !s.user.cluster.dnsOnly {
		conn = tls.Client(conn, s.user.tlsConfig())
	}
	s.socket, err = websocket.NewClient(config, conn)
	return err
}

func (s *socketSession) close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}
