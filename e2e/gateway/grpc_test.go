//go:build linux

package gateway

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/interop"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	grpcstatus "google.golang.org/grpc/status"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	grpcTLSPort = 8443
	grpcTLSHost = "secure.example.com" // its API has a policy, and a backend with TLS
)

// grpcPolicy rejects calls that ask for it in their metadata.
const grpcPolicy = `<policies>
  <inbound>
    <choose>
      <when condition="@(context.Request.Headers.GetValueOrDefault("reject") == "key")">
        <check-header name="key" failed-check-httpcode="401" failed-check-error-message="The key is missing" ignore-case="false" />
      </when>
      <when condition="@(context.Request.Headers.GetValueOrDefault("reject") == "rate")">
        <rate-limit-by-key calls="1" renewal-period="300" counter-key="all" />
      </when>
      <when condition="@(context.Request.Headers.GetValueOrDefault("reject") == "status")">
        <return-response>
          <set-header name="grpc-status"><value>9</value></set-header>
          <set-header name="grpc-message"><value>Closed for maintenance</value></set-header>
        </return-response>
      </when>
    </choose>
  </inbound>
  <backend><forward-request timeout="60" /></backend>
</policies>
`

// startInteropServer starts grpc-go's test server and returns its address.
func startInteropServer(t *testing.T, options ...grpc.ServerOption) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(options...)
	testpb.RegisterTestServiceServer(s, interop.NewTestServer())
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return l.Addr().String()
}

// startGRPCCluster starts two regions whose circuit breakers open at the first failure.
func startGRPCCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	cert, key := harness.Certificate(t, time.Now().Add(365*24*time.Hour), grpcTLSHost)
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`backends:
  - {name: plain, url: "http://%[1]s", circuitBreaker: %[3]s}
  - {name: secure, url: "https://%[2]s", circuitBreaker: %[3]s, tls: {validateCertificateChain: false, validateCertificateName: false}}
  - {name: down, url: "http://127.0.0.1:1"}
apis:
  - {name: plain, path: /, backend: plain}
  - {name: secure, path: /, hosts: [%[4]s], backend: secure, policies: {file: grpc.xml}}
  - {name: down, path: /test.Down, backend: down}
`, startInteropServer(t), startInteropServer(t, grpc.Creds(credentials.NewServerTLSFromCert(&pair))),
		"{rules: [{name: r, failureCondition: {count: 1, interval: PT10M, statusCodeRanges: [{min: 502, max: 599}]}, tripDuration: PT10M}]}", grpcTLSHost)})
	for _, r := range c.Regions {
		listen := fmt.Sprintf(`gateway: {listen: [{address: "%s:%d", tls: true, certificate: cert.pem, key: key.pem}, `, r.Address, grpcTLSPort)
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(hosttest.Read(t, r.Path("node.yaml")), "gateway: {listen: [",
			listen, 1), "grpc.xml", grpcPolicy, "cert.pem", string(cert))
		harness.WritePrivate(t, r.Path("key.pem"), string(key))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	return c
}

// dialGRPC returns a client that uses the first of the regions that accepts connections.
func dialGRPC(t *testing.T, secure bool, regions ...*harness.Region) *grpc.ClientConn {
	t.Helper()
	port, host, transport := uint16(harness.HTTPPort), "contoso.gtm.test", insecure.NewCredentials()
	if secure {
		port, host, transport = grpcTLSPort, grpcTLSHost, credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})
	}
	var state resolver.State
	for _, r := range regions {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: netip.AddrPortFrom(r.Address, port).String()})
	}
	addresses := manual.NewBuilderWithScheme("test")
	addresses.InitialState(state)
	cc, err := grpc.NewClient("test:///"+host, grpc.WithResolvers(addresses), grpc.WithTransportCredentials(transport))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cc.Close() })
	return cc
}

// fatalPanics is a logger that panics on fatal errors. The interoperability cases report
// failures that way, which would otherwise end the process.
type fatalPanics struct{ grpclog.LoggerV2 }

func (fatalPanics) Fatalln(args ...any) { panic(fmt.Sprint(args...)) }

// catchInteropFailures must be called before any test uses gRPC.
func catchInteropFailures() {
	grpclog.SetLoggerV2(fatalPanics{grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard)})
}

// cancelAfterBegin is like grpc-go's case, but does not end the request after cancelling it. The
// client cancels in the background, so a complete request can succeed first, even without a proxy.
func cancelAfterBegin(ctx context.Context, client testpb.TestServiceClient, _ ...grpc.CallOption) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := client.StreamingInputCall(ctx)
	cancel()
	if err == nil {
		err = stream.RecvMsg(&testpb.StreamingInputCallResponse{})
	}
	if grpcstatus.Code(err) != codes.Canceled {
		panic(fmt.Sprintf("got error %v, want status Canceled", err))
	}
}

// runInterop runs those of grpc-go's interoperability cases that need no cloud account.
func runInterop(t *testing.T, cc *grpc.ClientConn) {
	t.Helper()
	type interopCase = func(context.Context, testpb.TestServiceClient, ...grpc.CallOption)
	for name, run := range map[string]interopCase{
		"empty_unary":                 interop.DoEmptyUnaryCall,
		"large_unary":                 interop.DoLargeUnaryCall,
		"client_streaming":            interop.DoClientStreaming,
		"server_streaming":            interop.DoServerStreaming,
		"ping_pong":                   interop.DoPingPong,
		"empty_stream":                interop.DoEmptyStream,
		"timeout_on_sleeping_server":  interop.DoTimeoutOnSleepingServer,
		"cancel_after_begin":          cancelAfterBegin,
		"cancel_after_first_response": interop.DoCancelAfterFirstResponse,
		"custom_metadata":             interop.DoCustomMetadata,
		"status_code_and_message":     interop.DoStatusCodeAndMessage,
		"special_status_message":      interop.DoSpecialStatusMessage,
		"unimplemented_method": func(ctx context.Context, _ testpb.TestServiceClient, _ ...grpc.CallOption) {
			interop.DoUnimplementedMethod(ctx, cc)
		},
		"unimplemented_service": func(ctx context.Context, _ testpb.TestServiceClient, _ ...grpc.CallOption) {
			interop.DoUnimplementedService(ctx, testpb.NewUnimplementedServiceClient(cc))
		},
	} {
		func() {
			ctx, cancel := context.WithTimeout(t.Context(), hosttest.CommandTime)
			defer cancel()
			defer func() {
				if failure := recover(); failure != nil {
					t.Fatalf("%s through %s: %.500s", name, cc.Target(), failure)
				}
			}()
			run(ctx, testpb.NewTestServiceClient(cc))
		}()
	}
}

// TestGRPC uses grpc-go's client and server on both sides of a cluster, with and without
// TLS.
func TestGRPC(t *testing.T) {
	harness.Parallel(t)
	c := startGRPCCluster(t)
	first := c.Regions[0]
	plain, secure := dialGRPC(t, false, first), dialGRPC(t, true, first)
	all := func(t *testing.T) {
		runInterop(t, plain)
		runInterop(t, secure)
		checkGRPCErrors(t, plain, secure)
	}
	t.Run("direct", all)
	first.MustSetDisabled(t, first.ID, true)
	harness.AwaitDisabled(t, harness.StartTime, first.ID, true, c.Regions...)
	t.Run("relayed", all)
	if text, err := c.Regions[1].API.Metrics(t.Context()); err != nil || !strings.Contains(text, `meridian_gateway_grpc_calls_total{code="UNAUTHENTICATED"} 2`) {
		t.Errorf("the metrics of the second region do not count the relayed calls (error %v):\n%s", err,
			hosttest.Tail(text))
	}
	first.MustSetDisabled(t, first.ID, false)
	harness.AwaitDisabled(t, harness.StartTime, first.ID, false, c.Regions...)
	t.Run("rolling restart", func(t *testing.T) {
		plain, secure := dialGRPC(t, false, c.Regions...), dialGRPC(t, true, c.Regions...)
		for _, r := range c.Regions {
			restartUnderGRPC(t, r, plain, secure)
			c.Settled(t, c.Regions...)
		}
	})
}

// checkGRPCErrors checks the statuses of calls that do not reach a backend.
func checkGRPCErrors(t *testing.T, plain, secure *grpc.ClientConn) {
	t.Helper()
	const method = "/grpc.testing.TestService/EmptyCall"
	for _, c := range []struct {
		cc             *grpc.ClientConn
		method, reject string
		code           codes.Code
		message        string
	}{
		{plain, "/test.Down/Method", "", codes.Unavailable, "The gateway could not connect to the backend (backend_connect)"},
		{secure, method, "key", codes.Unauthenticated, "The key is missing"},
		{secure, method, "rate", codes.ResourceExhausted, "Rate limit is exceeded"},
		{secure, method, "status", codes.FailedPrecondition, "Closed for maintenance"},
	} {
		var got *grpcstatus.Status
		for range 2 { // the rate limit allows one call
			got = grpcstatus.Convert(c.cc.Invoke(metadata.AppendToOutgoingContext(t.Context(), "reject", c.reject), c.method, &testpb.Empty{}, &testpb.Empty{}))
		}
		if got.Code() != c.code || !strings.HasPrefix(got.Message(), c.message) {
			t.Errorf("got %v, want %v %q", got, c.code, c.message)
		}
	}
}

// restartUnderGRPC restarts a node while clients keep running the interoperability cases.
// A stream that was opened before must stay usable for as long as the node drains.
func restartUnderGRPC(t *testing.T, r *harness.Region, clients ...*grpc.ClientConn) {
	t.Helper()
	stream, err := testpb.NewTestServiceClient(dialGRPC(t, false, r)).FullDuplexCall(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	pingPong := func() {
		stream.Send(&testpb.StreamingOutputCallRequest{ResponseParameters: []*testpb.ResponseParameters{{Size: 1}}})
		if _, err := stream.Recv(); err != nil {
			t.Fatalf("the stream through %s: %v", r.Name, err)
		}
	}
	callUntil := func(what string, done func() bool) {
		hosttest.Eventually(t, 2*harness.StartTime, r.Name+" "+what, func() (bool, string) {
			finished := done()
			for _, cc := range clients {
				runInterop(t, cc)
			}
			return finished, hosttest.Tail(r.Log.String())
		})
	}
	pingPong()
	r.Signal(t, syscall.SIGTERM)
	callUntil("draining", func() bool {
		pingPong()
		return strings.Contains(r.Log.String(), "gateway draining")
	})
	pingPong()
	stream.CloseSend()
	if _, err := stream.Recv(); err != io.EOF { //nolint:errorlint // Recv returns it unwrapped
		t.Errorf("the stream through %s ended with %v, want status OK", r.Name, err)
	}
	callUntil("exiting", func() bool { return !r.Alive() })
	r.Start(t)
	callUntil("being ready", func() bool {
		state, err := r.API.Ready(t.Context())
		return err == nil && state.Ready
	})
}
