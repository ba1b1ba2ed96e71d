package conformance

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"
)

// patience is the timeout for anything that a test waits for.
const patience = 10 * time.Second

// Factory creates a RoundTripper that connects with dial. It must disable compression,
// keep at least 4 idle connections, accept response headers of up to 64 KiB, and wait
// up to expect for 100 Continue and 3 s for the response headers.
type Factory func(dial func(ctx context.Context) (net.Conn, error), expect time.Duration) http.RoundTripper

// closer is an additional interface that every RoundTripper under test implements.
type closer interface{ CloseIdleConnections() }

// conform runs all tests on the RoundTrippers from a factory.
func conform(t *testing.T, factory Factory) {
	for _, part := range []struct {
		name string
		run  func(*testing.T, Factory)
	}{
		{"answers", testAnswers},
		{"requests", testRequests},
		{"refusals", testRefusals},
		{"bodies", testBodies},
		{"reuse", testReuse},
		{"stale", testStale},
		{"continue", testContinue},
		{"informational", testInformational},
		{"switching", testSwitching},
		{"trailers", testTrailers},
		{"endings", testEndings},
		{"hooks", testHooks},
		{"load", testLoad},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, factory) })
	}
}

// scenario runs one test case with a new backend and RoundTripper.
type scenario struct {
	name string
	play func(*world)
}

func play(t *testing.T, factory Factory, scenarios []scenario) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) { s.play(newWorld(t, factory)) })
	}
}
