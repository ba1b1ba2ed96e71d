package backend_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/internal/testing/clocktest"
)

// emptyMessage is a gRPC message of length 0.
const emptyMessage = "\x00\x00\x00\x00\x00"

// grpcBackend is a grpc-go server with default settings, in memory.
type grpcBackend struct {
	*backend.Target
	conns []*frozen
	first net.Conn // if set, it replaces the first connection
}

func startGRPCBackend(t *testing.T, r *breaker.Rule, handle func(grpc.ServerStream) error) *grpcBackend {
	t.Helper()
	l := bufconn.Listen(1 << 20)
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error { return handle(stream) }))
	go s.Serve(l)
	t.Cleanup(s.Stop)
	b := &grpcBackend{}
	b.Target = alone(t, backend.Options{Dial: func(ctx context.Context, _ string, _ netip.AddrPort) (net.Conn, error) {
		if c := b.first; c != nil {
			b.first = nil
			return c, nil
		}
		c, err := l.DialContext(ctx)
		b.conns = append(b.conns, &frozen{Conn: c, ice: make(chan struct{}), closed: make(chan struct{})})
		return b.conns[len(b.conns)-1], err
	}}, single(t, "a", "http://192.0.2.1", r))
	return b
}

func sendMessage(s grpc.ServerStream) error { return s.SendMsg(&grpc_health_v1.HealthCheckResponse{}) }

// grpcRequest returns a call as it arrives over a relay connection, with HTTP/1.1.
func grpcRequest(t *testing.T, body io.Reader) *http.Request {
	t.Helper()
	r := request(t, http.MethodPost, "/test.Service/Method", body)
	r.GetBody = nil
	r.Header.Set("Content-Type", "application/grpc")
	r.Header.Set("Te", "trailers")
	return r
}

// callStatus makes a call and returns its grpc-status.
func callStatus(target *backend.Target, r *http.Request, c *backend.Call) (string, error) {
	res, err := target.Do(r, c)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	_, err = io.Copy(io.Discard, res.Body)
	return res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status"), err
}

// callWithin makes a unary call with a deadline.
func callWithin(t *testing.T, target *backend.Target, d time.Duration) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return callStatus(target, grpcRequest(t, strings.NewReader(emptyMessage)).WithContext(ctx), &backend.Call{})
}

func isOpenError(err error) bool {
	_, open := errors.AsType[*backend.OpenError](err)
	return open
}

// TestQuietGRPCStream checks that our pings do not make a standard server close the
// connection of a stream on which nothing is sent for an hour.
func TestQuietGRPCStream(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := startGRPCBackend(t, nil, func(s grpc.ServerStream) error {
			sendMessage(s)
			select {
			case <-time.After(time.Hour):
			case <-s.Context().Done():
			}
			return nil
		})
		if got, err := callWithin(t, b.Target, 2*time.Hour); got != "0" || err != nil {
			t.Errorf("got status %q and error %v, want status 0", got, err)
		}
	})
}

// TestDeadGRPCConnection checks that new calls avoid a connection that has stopped
// responding, long before the next ping is due.
func TestDeadGRPCConnection(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := startGRPCBackend(t, nil, sendMessage)
		for range 30 {
			if got, err := callWithin(t, b.Target, time.Second); got != "0" || len(b.conns) != 1 {
				t.Fatalf("got status %q and error %v over %d connections, want status 0 over one", got, err, len(b.conns))
			}
			time.Sleep(time.Second)
		}
		close(b.conns[0].ice)
		for begin := time.Now(); ; {
			if got, _ := callWithin(t, b.Target, time.Second); got == "0" {
				break
			}
			if time.Since(begin) > 20*time.Second {
				t.Fatal("calls still fail after 20 s")
			}
		}
	})
}

func TestBreakerSeesGRPCStatus(t *testing.T) {
	for _, c := range []struct {
		code  codes.Code
		after time.Duration // the deadline is 10 s
		opens bool
	}{
		{codes.OK, 0, false},
		{codes.Unavailable, 0, true},
		{codes.Internal, 0, true},
		{codes.Unknown, 0, true},
		{codes.DataLoss, 0, true},
		{codes.DeadlineExceeded, time.Second, true},
		{codes.DeadlineExceeded, 9900 * time.Millisecond, false},
		{codes.Unimplemented, 0, false},
		{codes.NotFound, 0, false},
		{codes.ResourceExhausted, 0, false},
		{codes.Canceled, 0, false},
	} {
		for _, trailersOnly := range []bool{true, false} {
			clocktest.Bubble(t, func(t *testing.T) {
				b := startGRPCBackend(t, rule(2, time.Minute), func(s grpc.ServerStream) error {
					if !trailersOnly {
						sendMessage(s)
					}
					time.Sleep(c.after)
					return grpcstatus.Error(c.code, "test")
				})
				for i := range 3 {
					if _, err := callWithin(t, b.Target, 10*time.Second); isOpenError(err) != (c.opens && i == 2) {
						t.Errorf("%v after %v, trailers only %t: call %d got error %v", c.code, c.after, trailersOnly, i+1, err)
					}
				}
			})
		}
	}
}

// TestGRPCStreamClosesBreaker checks that a half-open breaker closes with the first
// message of a stream that does not end.
func TestGRPCStreamClosesBreaker(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		recovered := time.Now().Add(time.Second)
		b := startGRPCBackend(t, halfOpen(time.Second, time.Minute), func(s grpc.ServerStream) error {
			if time.Now().Before(recovered) {
				return grpcstatus.Error(codes.Unavailable, "test")
			}
			sendMessage(s)
			<-s.Context().Done()
			return nil
		})
		callWithin(t, b.Target, time.Second)
		time.Sleep(2 * time.Second)
		for i := range 3 {
			res, err := b.Do(grpcRequest(t, strings.NewReader(emptyMessage)), &backend.Call{})
			if err != nil {
				t.Fatalf("stream %d: %v", i+1, err)
			}
			defer res.Body.Close()
			io.ReadFull(res.Body, make([]byte, len(emptyMessage)))
		}
	})
}

// TestGRPCCallTimeout checks that Call.Timeout counts only the time that a client stream
// waits for the backend.
func TestGRPCCallTimeout(t *testing.T) {
	for delay, want := range map[time.Duration]string{time.Second: "0", 3 * time.Second: ""} {
		clocktest.Bubble(t, func(t *testing.T) {
			b := startGRPCBackend(t, nil, func(s grpc.ServerStream) error {
				for s.RecvMsg(&grpc_health_v1.HealthCheckRequest{}) == nil {
				}
				time.Sleep(delay)
				return sendMessage(s)
			})
			in, out := io.Pipe()
			go func() {
				io.WriteString(out, emptyMessage)
				time.Sleep(time.Minute)
				out.Close()
			}()
			if got, err := callStatus(b.Target, grpcRequest(t, in), &backend.Call{Timeout: 2 * time.Second}); got != want {
				t.Errorf("backend takes %v: got status %q and error %v, want status %q", delay, got, err, want)
			}
			time.Sleep(time.Minute)
		})
	}
}

// TestUnprocessedGRPCCall has the backend's first connection send GOAWAY after it has
// received a call. The call is sent again if that is possible, and never opens the breaker.
func TestUnprocessedGRPCCall(t *testing.T) {
	for _, clientIsSilent := range []bool{false, true} {
		clocktest.Bubble(t, func(t *testing.T) {
			b := startGRPCBackend(t, rule(1, time.Hour), func(s grpc.ServerStream) error {
				if err := s.RecvMsg(&grpc_health_v1.HealthCheckRequest{}); err != nil {
					return err
				}
				return sendMessage(s)
			})
			here, there := net.Pipe()
			b.first = here
			go io.Copy(io.Discard, there)
			go func() {
				defer there.Close()
				frames := http2.NewFramer(there, nil)
				frames.WriteSettings()
				time.Sleep(time.Second)
				frames.WriteGoAway(0, http2.ErrCodeNo, nil)
				time.Sleep(time.Second)
			}()
			in, out := io.Pipe()
			go func() {
				if io.WriteString(out, emptyMessage); !clientIsSilent {
					out.Close()
				}
			}()
			if got, err := callStatus(b.Target, grpcRequest(t, in), &backend.Call{}); (got == "0") == clientIsSilent {
				t.Errorf("client is silent %t: got status %q and error %v", clientIsSilent, got, err)
			}
			if got, err := callWithin(t, b.Target, time.Second); got != "0" {
				t.Errorf("client is silent %t: the next call got status %q and error %v", clientIsSilent, got, err)
			}
			time.Sleep(time.Minute)
		})
	}
}

// TestWrongProtocolIsNoFailure checks that clients cannot open a breaker by sending gRPC
// calls to an HTTP/1.1 server, or other requests to a gRPC server.
func TestWrongProtocolIsNoFailure(t *testing.T) {
	web := alone(t, backend.Options{}, single(t, "a", serve(t, http.NotFoundHandler()).URL, rule(1, time.Hour)))
	rpc := startGRPCBackend(t, rule(1, time.Hour), sendMessage)
	for range 2 {
		if code, err := ask(t, web, &backend.Call{}); code != http.StatusNotFound {
			t.Errorf("HTTP/1.1 server: got %d %v, want 404", code, err)
		}
		if _, err := callWithin(t, web, time.Minute); err == nil || isOpenError(err) {
			t.Errorf("gRPC call to an HTTP/1.1 server: got error %v, want a failed attempt", err)
		}
		if got, err := callWithin(t, rpc.Target, time.Minute); got != "0" {
			t.Errorf("gRPC server: got status %q and error %v, want status 0", got, err)
		}
		if _, err := ask(t, rpc.Target, &backend.Call{}); err == nil || isOpenError(err) {
			t.Errorf("GET to a gRPC server: got error %v, want a failed attempt", err)
		}
	}
}
