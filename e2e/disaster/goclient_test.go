//go:build linux

package disaster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

// goClientEnv turns the test binary into the real client that it names.
const goClientEnv = "MERIDIAN_DISASTER_CLIENT"

// Names of the real clients that are written in Go.
const (
	goHTTP1        = "Go, HTTP/1.1"
	goDefault      = "Go, HTTP/2"
	goDocumented   = "Go, HTTP/2, configured"
	grpcDefault    = "grpc-go"
	grpcDocumented = "grpc-go, configured"
)

// requestFunc sends one request, and returns the region of the application that responded.
type requestFunc func(context.Context) (region string, err error)

// runGoClient sends one request a second until the process is killed.
func runGoClient(name, address string) error {
	request, err := newGoClient(name, address)
	if err != nil {
		return err
	}
	for ; ; <-time.After(time.Second) {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
			defer cancel()
			sent := time.Now()
			region, err := request(ctx)
			outcome := "ok " + region
			if err != nil {
				outcome = "error " + strings.ReplaceAll(err.Error(), `"`, "'")
			}
			fmt.Println("result", sent.UnixMilli(), time.Now().UnixMilli(), outcome)
		}()
	}
}

func newGoClient(name, address string) (requestFunc, error) {
	service, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	switch name {
	case goHTTP1:
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(true)
		return postWith(&http.Client{Transport: transport}, address), nil
	case goDefault:
		return postWith(&http.Client{}, address), nil
	case goDocumented:
		return postWith(documentedHTTPClient(), address), nil
	case grpcDefault:
		conn, err := grpc.NewClient(service.Host+":443", grpc.WithTransportCredentials(credentials.NewTLS(nil)))
		return callWith(conn), err
	case grpcDocumented:
		conn, err := documentedGRPCClient(service.Host)
		return callWith(conn), err
	}
	return nil, fmt.Errorf("unknown client %q", name)
}

// documentedHTTPClient has the settings of docs/dns/clients.md. Over HTTP/1.1, a client notices a dead
// connection only when its timeout expires, so a longer timeout can delay a failover.
func documentedHTTPClient() *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.HTTP2 = &http.HTTP2Config{
		SendPingTimeout: 5 * time.Second,
		PingTimeout:     5 * time.Second,
	}
	client := &http.Client{Transport: transport, Timeout: 5 * time.Second}
	return client
}

// documentedGRPCClient has the settings of docs/dns/clients.md. The shortest keepalive interval that
// grpc-go allows is 10 s. Keepalive alone is not enough, because the first new connection may get the dead
// address from a cache. By default, grpc-go would try it for 20 s, and not look the name up again for 30
// s.
func documentedGRPCClient(host string) (*grpc.ClientConn, error) {
	retry := backoff.DefaultConfig
	retry.MaxDelay = time.Second
	conn, err := grpc.NewClient("passthrough:///"+host+":443",
		grpc.WithTransportCredentials(credentials.NewTLS(nil)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 3 * time.Second, Backoff: retry}),
	)
	return conn, err
}

// postWith uses POST, because a library could hide a broken connection by repeating a GET.
func postWith(client *http.Client, address string) requestFunc {
	return func(ctx context.Context) (string, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader("order"))
		if err != nil {
			return "", err
		}
		response, err := client.Do(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return "", fmt.Errorf("status %d", response.StatusCode)
		}
		return string(body), err
	}
}

func callWith(conn *grpc.ClientConn) requestFunc {
	return func(ctx context.Context) (string, error) {
		var header metadata.MD
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Header(&header))
		return strings.Join(header.Get("region"), ","), err
	}
}
