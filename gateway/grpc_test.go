package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"meridian/gateway/clientconn"
)

// emptyMessage is a gRPC message of length 0.
const emptyMessage = "\x00\x00\x00\x00\x00"

// grpcBackend starts a grpc-go server that passes every call to handle, and returns an
// Options.Local that sends requests to it.
func grpcBackend(t *testing.T, handle func(grpc.ServerStream) error) (http.RoundTripper, *grpc.Server) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error { return handle(stream) }))
	go s.Serve(l)
	t.Cleanup(s.Stop)
	transport := h2c(t).Transport.(*http.Transport)
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
	}
	return plainly{transport}, s
}

// grpcRoute is a gateway with a grpc-go client.
type grpcRoute struct {
	*relayPair
	client *grpc.ClientConn
	log    logged // of the gateway that the client is connected to
}

// connectGRPC returns a gateway that relays calls to another one, which serves them with
// local.
func connectGRPC(t *testing.T, local http.RoundTripper, limits Limits) *grpcRoute {
	t.Helper()
	r := &grpcRoute{}
	r.relayPair = newRelayPair(t, local, local, func(off, on *Options) { off.AccessLog, off.Limits, on.Limits = &r.log, limits, limits })
	var err error
	if r.client, err = grpc.NewClient(r.off.Addrs()[0].String(), grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.client.Close() })
	return r
}

// directAndRelayed runs test with a gateway that serves calls, and with one that relays
// them.
func directAndRelayed(t *testing.T, test func(t *testing.T, connect func(local http.RoundTripper, limits Limits) *grpcRoute)) {
	t.Parallel()
	for _, name := range []string{"direct", "relayed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, func(local http.RoundTripper, limits Limits) *grpcRoute {
				r := connectGRPC(t, local, limits)
				if name == "direct" {
					r.route.set(Route{})
				}
				return r
			})
		})
	}
}

// open starts a bidirectional stream. It fails after 30 s, but sends no grpc-timeout.
func (r *grpcRoute) open(t *testing.T) (grpc.ClientStream, context.CancelFunc) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	timer := time.AfterFunc(30*time.Second, cancel)
	t.Cleanup(func() { timer.Stop() })
	s, err := r.client.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/test.Service/Method")
	if err != nil {
		t.Fatal(err)
	}
	return s, cancel
}

// post makes a call with net/http, and returns its gRPC status.
func (r *grpcRoute) post(t *testing.T, body io.Reader, timeout string) string {
	t.Helper()
	req, _ := http.NewRequest(http.MethodPost, r.url()+"/test.Service/Method", body)
	req.Header.Set("Content-Type", "application/grpc")
	if timeout != "" {
		req.Header.Set("Grpc-Timeout", timeout)
	}
	res, _ := do(t, h2c(t), req)
	return res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status")
}

// logLine waits for the first line of the access log and returns the given fields.
func (r *grpcRoute) logLine(t *testing.T, fields ...string) string {
	t.Helper()
	eventually(t, "an access log line", func() bool { return len(r.log.lines(t)) > 0 })
	var values []string
	for _, field := range fields {
		values = append(values, fmt.Sprint(r.log.lines(t)[0][field]))
	}
	return strings.Join(values, " ")
}

type messageStream interface {
	SendMsg(any) error
	RecvMsg(any) error
}

func sendEmpty(s messageStream) error    { return s.SendMsg(&grpc_testing.Empty{}) }
func receiveEmpty(s messageStream) error { return s.RecvMsg(&grpc_testing.Empty{}) }

// openPipe returns a request body that begins with data and does not end.
func openPipe(t *testing.T, data string) io.Reader {
	in, out := io.Pipe()
	go io.WriteString(out, data)
	t.Cleanup(func() { out.Close() })
	return in
}

// TestGRPCServerEndsFirst checks that the status reaches a client that has not closed its
// side, and that the calls after it are unaffected.
func TestGRPCServerEndsFirst(t *testing.T) {
	for _, messages := range []int{0, 1} {
		t.Run(fmt.Sprint(messages, " messages"), func(t *testing.T) {
			directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
				local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
					for range messages {
						sendEmpty(s)
					}
					s.SetTrailer(metadata.Pairs("detail-bin", "\x00\xff"))
					return status.Error(codes.Aborted, "100 % ☺")
				})
				r := connect(local, Limits{})
				for i := range 20 {
					s, _ := r.open(t)
					if sendEmpty(s); i%4 != 0 {
						s.CloseSend()
					}
					for range messages {
						receiveEmpty(s)
					}
					got := status.Convert(receiveEmpty(s))
					if got.Code() != codes.Aborted || got.Message() != "100 % ☺" || fmt.Sprint(s.Trailer()["detail-bin"]) != "[\x00\xff]" {
						t.Fatalf("call %d: got %v with trailers %q", i, got, s.Trailer())
					}
				}
				if got := r.logLine(t, "status", "grpc_status", "aborted"); got != "200 10 <nil>" {
					t.Errorf("got log fields %q", got)
				}
			})
		})
	}
}

func TestGRPCTrailingMetadata(t *testing.T) {
	directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
		want := metadata.Pairs("x-request-id", "r-1", "traceparent", "t", "set-cookie", "a=1", "set-cookie", "b=2")
		local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
			s.SetTrailer(metadata.Join(want, metadata.Pairs("meridian-reason", "from the backend")))
			return sendEmpty(s)
		})
		var got metadata.MD
		err := connect(local, Limits{}).client.Invoke(t.Context(), "/test.Service/Method", &grpc_testing.Empty{}, &grpc_testing.Empty{}, grpc.Trailer(&got))
		if err != nil || fmt.Sprint(map[string][]string(got)) != fmt.Sprint(map[string][]string(want)) {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	})
}

func TestGRPCErrors(t *testing.T) {
	respond := func(code int, body string, header ...string) roundTrip {
		return func(*http.Request) (*http.Response, error) {
			res := &http.Response{StatusCode: code, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), ContentLength: int64(len(body))}
			for i := 0; i < len(header); i += 2 {
				res.Header.Set(header[i], header[i+1])
			}
			return res, nil
		}
	}
	directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
		for _, c := range []struct {
			local   roundTrip
			code    codes.Code
			message string
			errors  uint64
		}{
			{respond(401, `{"statusCode":401,"message":"Clé manquante"}`), codes.Unauthenticated, "Clé manquante", 0},
			{respond(403, "not\r\nyou", "Content-Type", "text/plain"), codes.PermissionDenied, "not\r\nyou", 0},
			{respond(404, ""), codes.Unimplemented, "HTTP status 404 Not Found", 0},
			{respond(429, strings.Repeat("long", 1000)), codes.ResourceExhausted, "HTTP status 429 Too Many Requests", 0},
			{respond(503, "<html>", "Content-Type", "text/html"), codes.Unavailable, "HTTP status 503 Service Unavailable", 1},
			{respond(504, "", headerReason, "backend_timeout"), codes.DeadlineExceeded, "HTTP status 504 Gateway Timeout (backend_timeout)", 1},
			{respond(200, "{}", "Content-Type", "application/json"), codes.Unknown, "HTTP status 200 OK, but not a gRPC response", 1},
			{respond(400, "ignored", "Grpc-Status", "3", "Grpc-Message", "set by a policy"), codes.InvalidArgument, "set by a policy", 0},
			{respond(200, emptyMessage, "Content-Type", "application/grpc", "Grpc-Status", "5"), codes.NotFound, "", 0},
			{respond(200, emptyMessage, "Content-Type", "application/grpc"), codes.Internal, "The backend ended the call without a gRPC status", 1},
			{func(*http.Request) (*http.Response, error) { return nil, errors.New("test") }, codes.Unavailable, "502 Bad Gateway: local_failed", 1},
		} {
			r := connect(c.local, Limits{})
			var trailer metadata.MD
			empty := &grpc_testing.Empty{}
			got := status.Convert(r.client.Invoke(t.Context(), "/test.Service/Method", empty, empty, grpc.Trailer(&trailer)))
			if got.Code() != c.code || got.Message() != c.message {
				t.Errorf("got %v, want %v %q", got, c.code, c.message)
			}
			wantID := r.logLine(t, "request_id")
			if c.code == codes.InvalidArgument || c.code == codes.NotFound { // Options.Local has set the status
				wantID = ""
			}
			if id := strings.Join(trailer["x-request-id"], ","); id != wantID {
				t.Errorf("%v: got the request ID %q, want %q", c.code, id, wantID)
			}
			if got, want := r.logLine(t, "grpc_status"), fmt.Sprint(int(c.code)); got != want {
				t.Errorf("%v: got grpc_status %s in the log, want %s", c.code, got, want)
			}
			counted := uint64(0)
			for _, o := range r.off.Counts().Outcomes {
				counted += o.Errors
			}
			if counted != c.errors {
				t.Errorf("%v: got %d errors counted, want %d", c.code, counted, c.errors)
			}
		}
	})
}

func TestGRPCWebIsLeftAlone(t *testing.T) {
	g := start(t, Options{Router: routeFunc(here), Local: backend(t, http.NotFoundHandler())})
	req, _ := http.NewRequest(http.MethodPost, "http://"+g.Addrs()[0].String(), strings.NewReader(emptyMessage))
	req.Header.Set("Content-Type", "application/grpc-web+proto")
	if res, _ := do(t, h2c(t), req); res.StatusCode != http.StatusNotFound || res.Header.Get("Grpc-Status") != "" {
		t.Errorf("got status %d with headers %v, want a plain 404", res.StatusCode, res.Header)
	}
}

// TestGRPCPause checks that a stream may be silent between messages for longer than the
// stall timeout, but not within a message.
func TestGRPCPause(t *testing.T) {
	directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
		local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
			for receiveEmpty(s) == nil {
				sendEmpty(s)
			}
			return nil
		})
		r := connect(local, Limits{Stall: time.Second})
		quiet, _ := r.open(t)
		if err := errors.Join(sendEmpty(quiet), receiveEmpty(quiet)); err != nil {
			t.Fatal(err)
		}
		if got := r.post(t, openPipe(t, emptyMessage+emptyMessage[:2]), ""); got != "4" {
			t.Errorf("incomplete message: got status %q, want 4", got)
		}
		if err := errors.Join(sendEmpty(quiet), receiveEmpty(quiet)); err != nil {
			t.Errorf("after the pause: %v", err)
		}
	})
}

// TestResponseKeepsRequestAlive checks that a request body is not stalled while the
// response is making progress, and that the log says why it was cut afterwards.
func TestResponseKeepsRequestAlive(t *testing.T) {
	t.Parallel()
	const ticks = 30
	var log logged
	g := start(t, Options{Router: routeFunc(here), AccessLog: &log, Limits: Limits{Stall: time.Second}, Local: roundTrip(func(r *http.Request) (*http.Response, error) {
		in, out := io.Pipe()
		go func() {
			_, err := io.Copy(io.Discard, r.Body)
			out.CloseWithError(err)
		}()
		go func() {
			for range ticks {
				<-time.After(50 * time.Millisecond)
				io.WriteString(out, ".")
			}
		}()
		return &http.Response{StatusCode: http.StatusOK, Body: in, ContentLength: -1}, nil
	})})
	res, err := h2c(t).Post("http://"+g.Addrs()[0].String(), "text/plain", openPipe(t, "hello"))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); len(body) != ticks || err == nil {
		t.Errorf("got %d bytes and error %v, want %d and then a reset", len(body), err, ticks)
	}
	eventually(t, "an access log line", func() bool { return len(log.lines(t)) > 0 })
	if line := log.lines(t)[0]; line["reason"] != "slow_body" || line["aborted"] != true {
		t.Errorf("got %v, want an aborted request with the reason slow_body", line)
	}
}

// TestGRPCBackendLost checks that a silent client learns that its stream was cut.
func TestGRPCBackendLost(t *testing.T) {
	for _, responded := range []bool{false, true} {
		t.Run(fmt.Sprint("responded ", responded), func(t *testing.T) {
			directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
				called := make(chan struct{})
				local, server := grpcBackend(t, func(s grpc.ServerStream) error {
					if responded {
						sendEmpty(s)
					}
					close(called)
					<-s.Context().Done()
					return nil
				})
				r := connect(local, Limits{})
				s, _ := r.open(t)
				if <-called; responded {
					receiveEmpty(s)
				}
				server.Stop()
				if err := receiveEmpty(s); status.Code(err) != codes.Unavailable {
					t.Errorf("got %v, want UNAVAILABLE", err)
				}
				if got := s.Trailer().Get(headerReason); len(got) != 1 || responded && got[0] != string(ReasonBackendBroken) {
					t.Errorf("got the reason %q in the trailers", got)
				}
				if got := r.logLine(t, "outcome", "grpc_status", "reason", "aborted"); responded && got != "here 14 backend_broken true" && got != "relayed 14 <nil> <nil>" {
					t.Errorf("got log fields %q", got)
				}
			})
		})
	}
}

// TestGRPCRelayLost checks that a silent client learns that the relay connection was lost.
func TestGRPCRelayLost(t *testing.T) {
	for _, responded := range []bool{false, true} {
		called := make(chan struct{})
		local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
			if responded {
				sendEmpty(s)
			}
			close(called)
			<-s.Context().Done()
			return nil
		})
		r := connectGRPC(t, local, Limits{})
		s, _ := r.open(t)
		if <-called; responded {
			receiveEmpty(s)
		}
		over, cancel := context.WithCancel(t.Context())
		cancel()
		r.on.Shutdown(over)
		if err := receiveEmpty(s); status.Code(err) != codes.Unavailable {
			t.Errorf("responded %t: got %v, want UNAVAILABLE", responded, err)
		}
		if got := r.logLine(t, "grpc_status", "reason"); got != "14 relay_failed" {
			t.Errorf("responded %t: got log fields %q", responded, got)
		}
	}
}

// TestGRPCDeadline checks that the gateway enforces grpc-timeout even if neither the client
// nor the backend does.
func TestGRPCDeadline(t *testing.T) {
	directAndRelayed(t, func(t *testing.T, connect func(http.RoundTripper, Limits) *grpcRoute) {
		for _, responded := range []bool{false, true} {
			local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
				if responded {
					sendEmpty(s)
				}
				<-s.Context().Done()
				return nil
			})
			r := connect(roundTrip(func(r *http.Request) (*http.Response, error) {
				r.Header.Del("Grpc-Timeout")
				return local.RoundTrip(r)
			}), Limits{})
			if got := r.post(t, openPipe(t, emptyMessage), "100m"); got != "4" {
				t.Errorf("responded %t: got status %q, want 4", responded, got)
			}
		}
	})
}

// TestGRPCClientsAreNotAbusive checks that the limits on resets and control frames allow
// what ordinary clients do: cancel streams, and send a ping after each message.
func TestGRPCClientsAreNotAbusive(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup
	local, _ := grpcBackend(t, func(s grpc.ServerStream) error {
		defer running.Done()
		for sendEmpty(s) == nil && receiveEmpty(s) == nil {
		}
		return nil
	})
	r := connectGRPC(t, local, Limits{})
	r.route.set(Route{})
	for i := range clientconn.FreeResets + 50 {
		running.Add(1)
		s, cancel := r.open(t)
		if err := receiveEmpty(s); err != nil {
			t.Fatalf("stream %d: %v", i, err)
		}
		cancel()
	}
	running.Wait() // the cancellations have reached the backend
	if c := r.off.Counts(); c.ResetsClosed > 0 {
		t.Error("the connection was closed for cancelling streams")
	}

	proceed := make(chan struct{})
	local, _ = grpcBackend(t, func(s grpc.ServerStream) error {
		for range proceed {
			sendEmpty(s)
		}
		return nil
	})
	defer close(proceed)
	r = connectGRPC(t, local, Limits{HeaderBytes: 1024})
	r.route.set(Route{})
	s, _ := r.open(t)
	s.CloseSend()
	for i := range 10000 {
		proceed <- struct{}{}
		if err := receiveEmpty(s); err != nil {
			t.Fatalf("message %d: %v", i, err)
		}
	}
}
