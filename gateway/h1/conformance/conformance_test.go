package conformance

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"
)

// patience bounds every wait of a test.
const patience = 10 * time.Second

// Factory makes a RoundTripper whose connections, to the backend of a test, dial
// opens; with these settings: no compression, at least 4 idle connections, heads of answers up to
// 64 KiB, expect for a 100 Continue, 3 s for the head of an answer.
type Factory func(dial func(ctx context.Context) (net.Conn, error), expect time.Duration) http.RoundTripper

// closer is what every RoundTripper here also has.
type closer interface{ CloseIdleConnections() }

// conform checks the RoundTrippers of a factory.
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

// scenario is one step of a test: its own backend and RoundTripper.
type scenario struct {
	name string
	play func(*world)
}

func play(t *testing.T, factory Factory, scenarios []scenario) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) { s.play(newWorld(t, factory)) })
	}
}
